---
# Applies the topics, users, ACLs and quotas in apply_file to the running cluster. site.yml ends with this playbook.

- name: Read the groups of a Kafka inventory
  ansible.builtin.import_playbook: groups.yml

- name: Apply the topics, users, ACLs and quotas
  hosts: command_host
  gather_facts: false
  become: true
  tasks:
    # A restored cluster keeps the state of its backup until the next run.
    - name: Apply the file
      ansible.builtin.import_role:
        name: broker
        tasks_from: apply
      vars:
        broker_number: 1
      when: apply_file != '' and not is_restoring | bool
