---
- name: Reload Prometheus
  ansible.builtin.systemd:
    name: prometheus.service
    state: reloaded
  when: monitoring_is_own | bool

- name: Restart Prometheus
  ansible.builtin.systemd:
    name: prometheus.service
    state: restarted

# A stopped Grafana stays stopped. Status 5 means that there is no such unit, as with Grafana in a container.
- name: Restart Grafana # noqa: command-instead-of-module
  ansible.builtin.command: systemctl try-restart grafana-server.service
  register: monitoring_restart
  changed_when: monitoring_restart.rc == 0
  failed_when: monitoring_restart.rc not in [0, 5]
