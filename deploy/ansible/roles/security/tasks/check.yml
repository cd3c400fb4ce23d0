---
# Validates the security settings and creates certificates on the control machine. Changes nothing on the hosts.

- name: Validate the variable 'security'
  run_once: true
  block:
    - name: Check that the security mode is known
      ansible.builtin.assert:
        that: security in ['', 'tls', 'plaintext']
        fail_msg: security must be tls, plaintext or unset, but it is '{{ security }}'.
        quiet: true

    - name: Check that a plaintext cluster is not switched to TLS at once
      ansible.builtin.assert:
        that: security != 'tls' or security_stage | int > 0
        fail_msg: >-
          This cluster runs without TLS and authentication, so security=tls would disconnect its clients. Run
          `ansible-playbook -i {{ ansible_inventory_sources | map('quote') | join(' -i ') }} secure.yml` to migrate it
          without downtime.
        quiet: true

    - name: Check that a secured cluster is not switched to plaintext
      ansible.builtin.assert:
        that: security != 'plaintext' or security_stage | int == 0
        fail_msg: This cluster uses TLS and authentication. Remove security=plaintext from the inventory.
        quiet: true

    # Nodes that are two stages apart cannot reach each other.
    - name: Check that no stage is skipped
      ansible.builtin.assert:
        that: security_found | int < 0 or (security_stage | int - security_found | int) | abs <= 1
        fail_msg: >-
          This cluster is in security stage {{ security_found }}, but the inventory sets security_stage to
          {{ security_stage }}. Remove that variable, and use secure.yml to change the stage.
        quiet: true

- name: Check the certificates and create any that are missing
  ansible.builtin.include_tasks: certificates.yml
  when: security_stage | int > 0

- name: Report how clients connect
  ansible.builtin.debug:
    msg: >-
      {{ 'Clients connect without TLS or authentication. secure.yml enables both without downtime.'
         if security_stage | int == 0 else
         'Clients connect to port 9094 with the settings in ' ~ security_dir ~ '/client.properties.'
         ~ (' Port 9092 still accepts unauthenticated clients.' if security_stage | int < 4
            else ' Port 9092 is closed. A new cluster opens it if the inventory has security=plaintext.') }}{{
         ' The console is at https://' ~ hostvars[groups.brokers[0]].advertised_host | default(groups.brokers[0])
         ~ ':9404/console; sign in as admin with the password in ' ~ security_password_file ~ '.'
         if security_stage | int == 4 else '' }}
  run_once: true
