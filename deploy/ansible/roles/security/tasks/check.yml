---
# Validates the security settings and creates certificates on the control machine. Changes nothing on the hosts.

- name: Validate the variable 'security'
  ansible.builtin.assert:
    that: "{{ item.that }}"
    fail_msg: "{{ item.fix }}"
    quiet: true
  run_once: true
  loop:
    - that: "{{ security in ['', 'tls', 'plaintext'] }}"
      fix: security must be tls, plaintext or unset, but it is '{{ security }}'.
    - that: "{{ security != 'tls' or security_stage | int > 0 }}"
      fix: >-
        This cluster runs without TLS and authentication, so security=tls would disconnect its clients. Run
        'ansible-playbook secure.yml' to migrate it without downtime.
    - that: "{{ security != 'plaintext' or security_stage | int == 0 }}"
      fix: This cluster uses TLS and authentication. Remove security=plaintext from the inventory.
    - that: "{{ security_stage | int == 0 or naru_version is version('0.2.0', '>=') }}"
      fix: >-
        Release {{ naru_version }} supports neither TLS nor authentication. Use 0.2.0 or later, or set
        security=plaintext for a new cluster.
  loop_control:
    label: "{{ item.fix }}"

- name: Check the certificates and create any that are missing
  ansible.builtin.include_tasks: certificates.yml
  when: security_stage | int > 0

- name: Report how clients connect
  ansible.builtin.debug:
    msg: >-
      {{ 'Clients connect without TLS or authentication. secure.yml enables both without downtime.'
         if security_stage | int == 0 else
         'Clients connect to port 9094 with the settings in ' ~ security_dir ~ '/client.properties.'
         ~ (' Port 9092 still accepts unauthenticated clients.' if security_stage | int < 4 else '') }}
  run_once: true
