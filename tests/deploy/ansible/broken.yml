---
# Each rule of rules.py is broken once here.

- name: No privileges
  hosts: brokers
  tasks:
    - name: A list as a condition
      ansible.builtin.assert:
        that: not clusters or coordinators | default(['unknown'])
    - name: A template in a condition
      ansible.builtin.ping:
      when: "{{ item.that }}"
    - name: An injected fact
      ansible.builtin.ping:
      when: ansible_os_family == 'Debian'
    - name: Sudo on the control machine
      ansible.builtin.ping:
      delegate_to: localhost
      become: false
    - name: No output with --check
      ansible.builtin.command: df
      changed_when: false
    - name: A tuple added to a list
      ansible.builtin.debug:
        msg: "{{ [playbook_dir] + ansible_inventory_sources }}"
