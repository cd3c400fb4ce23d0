---
# Installs Prometheus with the bundled configuration, and the dashboards if Grafana is installed.

- name: Check that there are packages for this system
  ansible.builtin.assert:
    that: ansible_os_family == 'Debian'
    fail_msg: >-
      {{ ansible_distribution }} has no Prometheus package. Use a Debian or Ubuntu host in [monitoring], or install
      Prometheus manually with the files in deploy/monitoring.
    quiet: true

- name: Install Prometheus
  ansible.builtin.apt:
    name: prometheus
    update_cache: true
    cache_valid_time: 86400
    install_recommends: false

- name: Create the directories for rules, targets and dashboards
  ansible.builtin.file:
    path: "{{ monitoring_dir }}/{{ item }}"
    state: directory
    mode: "0755"
  loop: [rules, targets, hosts, grafana]

- name: Copy the rules
  ansible.builtin.copy:
    src: "{{ monitoring_files }}/rules/"
    dest: "{{ monitoring_dir }}/rules/"
    mode: "0644"
  notify: Reload Prometheus

- name: Write the scrape targets
  ansible.builtin.template:
    src: "{{ item }}.yml.j2"
    dest: "{{ monitoring_dir }}/{{ item }}/{{ cluster_name }}.yml"
    mode: "0644"
  loop: [targets, hosts]

# An existing configuration is kept as a backup.
- name: Copy the configuration
  ansible.builtin.copy:
    src: "{{ monitoring_files }}/prometheus.yml"
    dest: "{{ monitoring_dir }}/prometheus.yml"
    mode: "0644"
    backup: true
  notify: Reload Prometheus

- name: Check the configuration
  ansible.builtin.command: promtool check config {{ monitoring_dir }}/prometheus.yml
  changed_when: false

- name: Start Prometheus
  ansible.builtin.systemd:
    name: prometheus.service
    state: started
    enabled: true

- name: Check whether Grafana is installed
  ansible.builtin.stat:
    path: /etc/grafana/provisioning
  register: monitoring_grafana

- name: Add the dashboards to Grafana
  ansible.builtin.include_tasks: grafana.yml
  when: monitoring_grafana.stat.exists

- name: Report the installed components
  ansible.builtin.debug:
    msg:
      - "Prometheus: http://{{ advertised_host }}:9090"
      - >-
        {{ 'Grafana: the dashboards are in the folder Naru' if monitoring_grafana.stat.exists
           else 'Grafana: not installed. Install it, then run this playbook again for the dashboards.' }}
      - >-
        node_exporter: on {{ monitoring_exporters | join(', ') or 'no host' }}{{
        '' if monitoring_exporters | length == naru_hosts | length
        else '. The other hosts have no package for it. Install it manually for their CPU and disk metrics.' }}
