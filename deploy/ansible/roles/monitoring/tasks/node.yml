---
# Prepares the cluster's hosts for Prometheus.

- name: Install node_exporter
  ansible.builtin.apt:
    name: prometheus-node-exporter
    update_cache: true
    cache_valid_time: 86400
    install_recommends: false
  when: ansible_os_family == 'Debian'

- name: Start node_exporter
  ansible.builtin.systemd:
    name: prometheus-node-exporter.service
    state: started
    enabled: true
  when: ansible_os_family == 'Debian'

- name: Read the HTTP ports of the nodes
  ansible.builtin.shell:
    cmd: |
      for file in /etc/naru/broker-*.properties /etc/naru/coordinator.properties; do
        [ ! -f "$file" ] || awk -F= -v name="$(basename "$file" .properties)" '
          $1 == "node.id" { name = name "-" $2 }
          $1 == "metrics.port" { port = $2 }
          $1 == "metrics.host" { host = $2 }
          END { if (port > 0) print name, port, host }' "$file"
      done
  register: monitoring_ports
  changed_when: false

- name: Check that Prometheus can reach the nodes
  ansible.builtin.assert:
    that: monitoring_ports.stdout is not search(' 127\.0\.0\.1$', multiline=true)
    fail_msg: >-
      The nodes on {{ inventory_hostname }} serve metrics only on 127.0.0.1. Run site.yml first: when [monitoring] has a
      host, it makes the port reachable through a rolling restart.
    quiet: true
  when: inventory_hostname not in groups.monitoring
