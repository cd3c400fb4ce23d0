---
# Installs and starts a Prometheus with the bundled configuration.

- name: Look for a packaged Prometheus that no release archive has replaced
  ansible.builtin.shell:
    cmd: test -e /etc/default/prometheus && test ! -e /etc/systemd/system/prometheus.service
  register: monitoring_packaged
  changed_when: false
  check_mode: false
  failed_when: false

- name: Check that Prometheus keeps its data
  ansible.builtin.assert:
    that: monitoring_uses_packages | bool or monitoring_packaged.rc != 0
    fail_msg: >-
      The packaged Prometheus on {{ inventory_hostname }} has its data in /var/lib/prometheus/metrics2, but a release
      archive would use /var/lib/prometheus. Restore monitoring_uses_packages=true, or purge the package.
    quiet: true

# The package keeps a configuration that already exists. Writing the configuration first also lets a repeated run
# recognize this Prometheus after an interruption. The operator's later changes to the file are kept.
- name: Copy the configuration
  ansible.builtin.copy:
    src: "{{ monitoring_files }}/prometheus.yml"
    dest: "{{ monitoring_dir }}/prometheus.yml"
    mode: "0644"
    force: false

- name: Send the alerts to Alertmanager
  ansible.builtin.blockinfile:
    path: "{{ monitoring_dir }}/prometheus.yml"
    block: "{{ monitoring_alerting }}"
  when: monitoring_config.stdout is not search('(?m)^alerting:')
  notify: Reload Prometheus

- name: Install Prometheus
  ansible.builtin.include_tasks: "{{ 'package.yml' if monitoring_uses_packages | bool else 'program.yml' }}"
  vars:
    monitoring_name: prometheus

# Arguments that the operator has set are kept.
- name: Set the address of the packaged Prometheus
  ansible.builtin.replace:
    path: /etc/default/prometheus
    regexp: ^ARGS="(?:--web.listen-address=\S*:9090 )?(?!.*--web.listen-address)
    replace: ARGS="{{ '--web.listen-address=' ~ prometheus_host ~ ':9090 ' if prometheus_host else '' }}
  when: monitoring_uses_packages | bool
  notify: Restart Prometheus

- name: Check the configuration
  ansible.builtin.command: >-
    {{ '' if monitoring_uses_packages | bool else monitoring_release ~ '/' }}promtool check config
    {{ monitoring_dir }}/prometheus.yml
  changed_when: false
  check_mode: false
  vars:
    monitoring_name: prometheus
