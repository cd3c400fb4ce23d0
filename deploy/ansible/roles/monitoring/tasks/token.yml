---
# Gives Prometheus the token for the metrics that name topics, groups, users and connectors.

- name: Read the hash of the token of the other clusters that this Prometheus monitors
  ansible.builtin.shell:
    cmd: |
      [ "$(cat naru.token.cluster)" = {{ cluster_name | quote }} ] || sha256sum naru.token
    chdir: "{{ monitoring_home }}"
  register: monitoring_other_token
  changed_when: false
  check_mode: false
  failed_when: false

- name: Check that all clusters have the same token
  ansible.builtin.assert:
    that: monitoring_other_token.stdout[:64] in ['', metrics_token | hash('sha256')]
    fail_msg: >-
      This Prometheus sends the token of another cluster. Copy the file metrics-token of that cluster to
      {{ security_dir }}, and run site.yml, connect.yml if you use it, and this playbook again.
    quiet: true

- name: Create the group that may read the token
  ansible.builtin.group:
    name: prometheus
    system: true

- name: Write the token and the name of its cluster
  ansible.builtin.copy:
    content: "{{ metrics_token if item == 'naru.token' else cluster_name }}"
    dest: "{{ monitoring_home }}/{{ item }}"
    group: prometheus
    mode: "0640"
  loop: [naru.token.cluster, naru.token]
  diff: false
  when: monitoring_other_token.stdout == ''

- name: Send the token with each scrape
  ansible.builtin.lineinfile:
    path: "{{ monitoring_dir }}/prometheus.yml"
    insertafter: "^  - job_name: naru$"
    line: "    {{ monitoring_authorization }}"
  when: >-
    monitoring_is_own | bool and (monitoring_config.rc != 0 or '  - job_name: naru' in monitoring_config.stdout_lines)
  register: monitoring_sends_token
  notify: Reload Prometheus

- name: Report that the token is not sent yet
  ansible.builtin.debug:
    msg: >-
      Prometheus receives NO metrics of topics, groups and connectors until its job for Naru has the line
      '{{ monitoring_authorization }}', and it may read that file.
  when: monitoring_sends_token is skipped and 'naru.token' not in monitoring_config.stdout
