---
# Copies the certificates of this host's nodes. Running nodes reload them without a restart.
# A run with --check has not issued the missing ones.

- name: Copy the CA certificate
  ansible.builtin.copy:
    src: "{{ security_dir }}/ca.pem"
    dest: /etc/naru/ca.pem
    owner: root
    group: naru
    mode: "0644"
  when: not ansible_check_mode or (security_dir ~ '/ca.pem') is exists

- name: Copy the certificates and keys of the nodes
  ansible.builtin.copy:
    src: "{{ security_dir }}/{{ item }}.pem"
    dest: /etc/naru/{{ item | regex_replace('^coordinator-.*', 'coordinator') }}.pem
    owner: root
    group: naru
    mode: "0640"
  diff: false
  when: not ansible_check_mode or (security_dir ~ '/' ~ item ~ '.pem') is exists
  loop: >-
    {{ (['coordinator-' ~ node_id] if inventory_hostname in groups.coordinators else [])
       + (broker_ids | default([]) | map('regex_replace', '^', 'broker-') | list) }}

# Tools on this host present the certificate of its first broker, so they need no password.
- name: Write the settings for tools on this host
  ansible.builtin.template:
    src: tools.properties.j2
    dest: /etc/naru/tools.properties
    owner: root
    group: naru
    mode: "0640"
  when: inventory_hostname in groups.brokers

- name: Copy the token for the metrics
  ansible.builtin.copy:
    content: "{{ metrics_token }}"
    dest: /etc/naru/metrics.token
    owner: root
    group: naru
    mode: "0640"
  diff: false
  when: inventory_hostname in groups.brokers
