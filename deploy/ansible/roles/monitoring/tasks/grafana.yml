---
# Provisions the dashboards, and installs Grafana unless the host has one from another source.

- name: List the programs that earlier runs have installed
  ansible.builtin.import_tasks: installed.yml

- name: Look for the settings or the port of Grafana
  ansible.builtin.shell:
    cmd: >-
      find /etc/grafana -type f ! -name naru.yml 2> /dev/null; ss --no-header --listening --tcp --numeric sport = :3000
  register: monitoring_grafana
  changed_when: false
  check_mode: false

- name: Decide whether to install Grafana
  ansible.builtin.set_fact:
    monitoring_owns_grafana: >-
      {{ monitoring_installs_grafana | bool
         and (monitoring_grafana.stdout == '' or 'grafana-' in monitoring_installed.stdout) }}

- name: Copy the dashboards
  ansible.builtin.copy:
    src: "{{ monitoring_files }}/grafana/"
    dest: "{{ monitoring_home }}/grafana/"
    mode: "0644"

- name: Create the directories for provisioning
  ansible.builtin.command:
    cmd: install -d /etc/grafana/provisioning/{{ item }}
    creates: /etc/grafana/provisioning/{{ item }}
  loop: [dashboards, datasources]

- name: Provision the dashboards and the data source
  ansible.builtin.copy:
    content: "{{ lookup('ansible.builtin.file', item.from) | replace('$NARU_MONITORING', monitoring_home) }}\n"
    dest: /etc/grafana/provisioning/{{ item.to }}
    mode: "0644"
  loop:
    - from: "{{ monitoring_files }}/provisioning/dashboards/naru.yml"
      to: dashboards/naru.yml
    - from: "{{ monitoring_files }}/provisioning/datasources/prometheus.yml"
      to: datasources/naru.yml
  loop_control:
    label: "{{ item.to }}"
  notify: Restart Grafana

- name: Restart a running Grafana, and reload Prometheus
  ansible.builtin.meta: flush_handlers

- name: Install Grafana
  ansible.builtin.include_tasks: program.yml
  when: monitoring_owns_grafana | bool
  vars:
    monitoring_name: grafana
