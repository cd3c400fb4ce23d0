---
# Installs Prometheus unless the host has one, and adds the rules and targets, and the dashboards if Grafana is
# installed. The configuration of an existing Prometheus is never changed.

- name: Read the configuration of an existing Prometheus
  ansible.builtin.command: cat {{ monitoring_dir }}/prometheus.yml
  register: monitoring_config
  changed_when: false
  failed_when: false
  # The configuration can contain passwords.
  no_log: true

- name: Look for a running Prometheus
  ansible.builtin.command: ss --no-header --listening --tcp --numeric sport = :9090
  register: monitoring_listener
  changed_when: false

- name: Check that there are packages for this system
  ansible.builtin.assert:
    that: ansible_facts.os_family == 'Debian'
    fail_msg: >-
      {{ ansible_facts.distribution }} has no Prometheus package. Use a Debian or Ubuntu host in [monitoring], or
      install Prometheus manually and run this playbook again.
    quiet: true
  when: monitoring_is_own | bool

- name: Create the directories for rules, targets and dashboards
  ansible.builtin.file:
    path: "{{ monitoring_home }}/{{ item }}"
    state: directory
    mode: "0755"
  loop: [rules, targets, hosts, grafana]

- name: Copy the rules
  ansible.builtin.copy:
    src: "{{ monitoring_files }}/rules/"
    dest: "{{ monitoring_home }}/rules/"
    mode: "0644"
  notify: Reload Prometheus

- name: Write the scrape targets
  ansible.builtin.template:
    src: "{{ item }}.yml.j2"
    dest: "{{ monitoring_home }}/{{ item }}/{{ cluster_name }}.yml"
    mode: "0644"
  loop: [targets, hosts]

- name: Install Prometheus
  ansible.builtin.include_tasks: prometheus.yml
  when: monitoring_is_own | bool

- name: Write the entries for the configuration of the existing Prometheus
  ansible.builtin.template:
    src: additions.yml.j2
    dest: "{{ monitoring_home }}/additions.yml"
    mode: "0644"
  when: not monitoring_is_own | bool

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
      - >-
        Prometheus: {{ 'http://' ~ advertised_host ~ ':9090' if monitoring_is_own | bool
          else 'the existing installation was not changed. Reload it to apply the current alert rules.'
          if monitoring_home ~ '/targets' in monitoring_config.stdout
          else 'the existing installation was not changed and does NOT monitor the cluster yet. Add the entries in '
            ~ monitoring_home ~ '/additions.yml to its configuration, and reload it.' }}
      - >-
        {{ 'Grafana: the dashboards are in the folder Naru' if monitoring_grafana.stat.exists
           else 'Grafana: not installed. Install it, then run this playbook again for the dashboards.' }}
      - >-
        node_exporter: on {{ monitoring_exporters | join(', ') or 'no host' }}{{
        '' if monitoring_exporters | length == naru_hosts | length
        else '. The other hosts have no package for it. Install it manually for their CPU and disk metrics.' }}
