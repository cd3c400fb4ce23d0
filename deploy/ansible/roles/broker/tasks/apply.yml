---
# The command runs on a host, because the control machine may not reach the brokers.

- name: Determine the security stage
  ansible.builtin.include_role:
    name: security
    tasks_from: find
  when: security_found is not defined

- name: Check that the file can be applied
  ansible.builtin.assert:
    that: item.is_valid | bool
    fail_msg: "{{ item.problem }}"
    quiet: true
  loop_control:
    label: "{{ apply_file }}"
  loop:
    - problem: "{{ apply_path }} is not a file on this machine. Correct apply_file."
      is_valid: "{{ apply_path is file }}"
    - problem: "{{ apply_client_file }} is not on this machine. Run site.yml first, or set security_dir."
      is_valid: "{{ security_stage | int == 0 or apply_is_early | bool or apply_client_file is file }}"

- name: Run the command without logging its input
  no_log: true
  block:
    # A lookup would not keep the encoding of the file.
    - name: Read the file
      ansible.builtin.slurp:
        src: "{{ apply_path }}"
      register: broker_apply_file
      delegate_to: localhost
      become: false
      vars:
        ansible_become: false

    # Only a listener with SASL can compare passwords. The key of the operator stays on the control machine.
    - name: Run naru apply
      naru_apply:
        program: "{{ apply_program }}"
        name: "{{ apply_file | basename }}"
        content: "{{ broker_apply_file.content }}"
        # Ansible's own error for an undefined value quotes the lines before it, which may have passwords.
        passwords: "{{ apply_passwords if (apply_passwords | to_json) is defined else 'undefined' }}"
        options: >-
          {{ apply_options }} --bootstrap-server
          {{ advertised_host }}:{{ broker_secure_client_port if security_stage | int > 0 else broker_client_port }}
        connection: "{{ broker_tool_options }}"
        settings: >-
          {{ lookup('ansible.builtin.file', apply_client_file) | regex_replace('(?m)^ssl[.]keystore.*', '')
             if security_stage | int > 0 and apply_client_file is file else '' }}
      register: broker_applied
  rescue:
    - name: Explain the hidden error
      ansible.builtin.fail:
        msg: Check that {{ apply_path }} is readable, and that all values of apply_passwords are defined and decrypted.
      no_log: false

- name: Report the result of naru apply
  ansible.builtin.debug:
    msg: >-
      {{ [apply_file ~ ' would be applied when the brokers run.'] if is_postponed | bool else broker_applied.lines }}
  changed_when: is_postponed | bool
  failed_when: broker_applied.outcome != 'done' and not is_postponed | bool
  vars:
    is_postponed: "{{ apply_is_early | bool and broker_applied.outcome == 'failed' }}"
