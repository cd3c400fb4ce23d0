---
- name: Check that the directory belongs to this cluster
  ansible.builtin.import_tasks: check-directory.yml
  run_once: true

- name: Create or check the certificates
  ansible.builtin.command:
    argv: "{{ [playbook_dir ~ '/../certificates.sh', security_dir] + nodes + others + options }}"
  check_mode: false
  register: security_certificates
  changed_when: security_certificates.stdout | default('') != ''
  failed_when: false
  delegate_to: localhost
  run_once: true
  become: false
  vars:
    ansible_become: false
    options: "{{ ['--dry-run'] if ansible_check_mode else [] }}"
    others: "{{ security_other_certificates | default([]) }}"
    nodes: >-
      {%- set nodes = ['operator'] if security_makes_certificates | bool else [] -%}
      {%- for host in ansible_play_hosts -%}
      {%- set own = hostvars[host] -%}
      {%- set names = ([own.advertised_host | default(host)] + own.certificate_names | default([])) | join(',') -%}
      {%- if host in groups.coordinators -%}
      {%- set id = own.node_id | default(naru_hosts.index(host) + 1) -%}
      {%- set _ = nodes.append('coordinator-' ~ id ~ '=' ~ names) -%}
      {%- endif -%}
      {%- for id in own.broker_ids | default([]) -%}
      {%- set _ = nodes.append('broker-' ~ id ~ '=' ~ names) -%}
      {%- endfor -%}
      {%- endfor -%}
      {{ nodes }}

- name: Check that the certificates can be used
  ansible.builtin.assert:
    that: security_certificates.rc | default(1) == 0
    fail_msg: "{{ security_certificates.stderr | default(security_certificates.msg, true) }}"
    quiet: true
  run_once: true

- name: Report the certificates that would be issued
  ansible.builtin.debug:
    msg: "{{ security_certificates.stdout_lines }}"
  run_once: true
  when: ansible_check_mode | bool and security_certificates is changed

# The password and the client settings are added to the directory later.
- name: Keep the keys and the password out of git
  ansible.builtin.blockinfile:
    path: "{{ security_dir }}/.gitignore"
    block: |
      /.gitignore
      /*.pem
      /ca.key
      /client.properties
      /librdkafka.properties
      /metrics-token
      /password
      /*-password
    create: true
    mode: "0600"
  delegate_to: localhost
  run_once: true
  become: false
  vars:
    ansible_become: false
