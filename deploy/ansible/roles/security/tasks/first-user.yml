---
# Sets the password of the user admin, from one host. This is necessary when the cluster is new or was reset, when
# authentication is being enabled, and when the password has changed. A new password is written to disk only after the
# coordinators have stored it.

- name: Use admin_password, the stored password or a new random one
  ansible.builtin.set_fact:
    security_password: >-
      {{ admin_password | string or existing
         or lookup('ansible.builtin.password', '/dev/null', length=32, chars=['ascii_letters', 'digits']) }}
    security_password_is_new: "{{ not existing or admin_password | string not in ['', existing] }}"
  no_log: true
  vars:
    existing: "{{ lookup('ansible.builtin.file', security_password_file) if security_password_file is exists else '' }}"

- name: Store the password in the coordinators
  when: (security_password_is_new | bool or not cluster_serves | bool) and not ansible_check_mode
  block:
    # naru add-user reads the coordinators' addresses from this file. The file of a running broker is not changed.
    - name: Write the settings of the first broker
      ansible.builtin.include_role:
        name: broker
        tasks_from: configure
      vars:
        broker_number: 1
      when: not broker_states[0].runs

    - name: Set the password of the user admin
      ansible.builtin.command:
        argv:
          - runuser
          - -u
          - naru
          - --
          - "/usr/local/naru-{{ naru_version }}/bin/naru"
          - add-user
          - --config
          - /etc/naru/broker-{{ node_id }}.properties
          - --add-scram
          - SCRAM-SHA-512=[name=admin]
        stdin: "{{ security_password }}"
      register: security_user
      changed_when: true
      failed_when: false
      no_log: true

    - name: Check that the password was stored
      ansible.builtin.assert:
        that: security_user.rc | default(1) == 0
        fail_msg: >-
          The coordinators did not store the password of the user admin. Run the playbook again when they are ready.
          Output of naru add-user: {{ security_user.stderr | default(security_user.msg, true) }}
        quiet: true

- name: Save the password on the control machine
  ansible.builtin.copy:
    content: "{{ security_password }}"
    dest: "{{ security_password_file }}"
    mode: "0600"
  delegate_to: localhost
  become: false
  no_log: true
  diff: false
  vars:
    ansible_become: false

- name: Write the client settings on the control machine
  ansible.builtin.template:
    src: "{{ item }}.properties.j2"
    dest: "{{ security_dir }}/{{ item }}.properties"
    mode: "0600"
  loop: [client, librdkafka]
  when: not ansible_check_mode or security_certificates is not changed
  delegate_to: localhost
  become: false
  no_log: true
  diff: false
  vars:
    ansible_become: false
