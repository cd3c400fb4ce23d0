---
# Prepares the cluster's hosts for Prometheus.

# On Ubuntu, apt runs needrestart after it has installed a package.
- name: Configure needrestart
  ansible.builtin.import_role:
    name: common
    tasks_from: needrestart

- name: Prepare for temporary files
  ansible.builtin.import_tasks: remote-tmp.yml

- name: Look for a running node_exporter
  ansible.builtin.command: ss --no-header --listening --tcp --numeric sport = :9100
  register: monitoring_exporter
  changed_when: false
  check_mode: false

- name: List the programs that earlier runs have installed
  ansible.builtin.import_tasks: installed.yml

- name: Install node_exporter
  ansible.builtin.include_tasks: "{{ 'package.yml' if monitoring_uses_packages | bool else 'program.yml' }}"
  when: monitoring_exporter.stdout == '' or 'node_exporter-' in monitoring_installed.stdout
  vars:
    monitoring_name: node_exporter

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
  check_mode: false

- name: Check that Prometheus can reach the nodes
  ansible.builtin.assert:
    that: monitoring_ports.stdout is not search(' 127[.]0[.]0[.]1$', multiline=true)
    fail_msg: >-
      The nodes on {{ inventory_hostname }} serve metrics only on 127.0.0.1. Run site.yml first: when [monitoring] has a
      host, it makes the port reachable through a rolling restart.
    quiet: true
  when: inventory_hostname not in groups.monitoring

- name: Determine whether the metrics of the brokers need a token
  ansible.builtin.command: grep -rqs --include=broker-*.properties ^metrics.token.file= /etc/naru
  register: monitoring_token
  changed_when: false
  check_mode: false
  failed_when: false
