---
# Installs Prometheus, Alertmanager and Grafana unless the host has them, and adds the rules, targets and dashboards.
# The configuration of an existing Prometheus is never changed.

- name: Check the address of the webhook
  ansible.builtin.assert:
    that: alert_webhook_url is match('(https?://[^ /]+[^ ]*)?$')
    fail_msg: alert_webhook_url must be a URL that starts with https:// or http://.
    quiet: true

- name: Prepare for temporary files
  ansible.builtin.import_tasks: remote-tmp.yml

- name: Read the configuration of an existing Prometheus
  ansible.builtin.command: cat {{ monitoring_dir }}/prometheus.yml
  register: monitoring_config
  changed_when: false
  check_mode: false
  failed_when: false
  # The configuration can contain passwords.
  no_log: true

- name: Look for a running Prometheus
  ansible.builtin.command: ss --no-header --listening --tcp --numeric sport = :9090
  register: monitoring_listener
  changed_when: false
  check_mode: false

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
    force: "{{ item == 'hosts' or monitoring_knows_all_ports | bool }}"
  loop: [targets, hosts]

- name: Report that the targets are not updated
  ansible.builtin.debug:
    msg: The list of nodes that Prometheus scrapes may be INCOMPLETE. Run monitoring.yml without --limit to update it.
  when: not monitoring_knows_all_ports | bool

- name: Install Prometheus
  ansible.builtin.include_tasks: prometheus.yml
  when: monitoring_is_own | bool

- name: Install the token for the metrics
  ansible.builtin.include_tasks: token.yml
  when: monitoring_needs_token | bool

- name: Write the entries for the configuration of the existing Prometheus
  ansible.builtin.template:
    src: additions.yml.j2
    dest: "{{ monitoring_home }}/additions.yml"
    mode: "0644"
  when: not monitoring_is_own | bool

- name: Install Alertmanager
  ansible.builtin.include_tasks: program.yml
  when: monitoring_has_alertmanager | bool
  vars:
    monitoring_name: alertmanager

- name: Set up Grafana
  ansible.builtin.import_tasks: grafana.yml

- name: Report the installed components
  ansible.builtin.debug:
    msg:
      - >-
        Prometheus: {{ 'http://' ~ (prometheus_host or advertised_host) ~ ':9090' if monitoring_is_own | bool
          else 'the existing installation was not changed. Reload it to apply the current alert rules.'
          if monitoring_home ~ '/targets' in monitoring_config.stdout
          else 'the existing installation was not changed and does NOT monitor the cluster yet. Add the entries in '
            ~ monitoring_home ~ '/additions.yml to its configuration, and reload it.' }}
      - >-
        Grafana: {{ 'http://' ~ ('127.0.0.1' if monitoring_has_token | bool else advertised_host)
          ~ ':3000, user admin, initial password in ' ~ security_dir ~ '/grafana-password'
          if monitoring_owns_grafana | bool
          else 'not installed by this playbook. The dashboards are provisioned in /etc/grafana/provisioning.' }}
      - >-
        Alerts: {{ 'sent to your own Alertmanager. For alert_webhook_url, add ' ~ monitoring_alertmanager
          ~ ' to the section alerting of prometheus.yml.' if monitoring_has_other_alerting | bool
          else 'posted to ' ~ alert_webhook_url | urlsplit('hostname') if alert_webhook_url
          else 'NOT delivered. Set alert_webhook_url and run this playbook again.' }}
