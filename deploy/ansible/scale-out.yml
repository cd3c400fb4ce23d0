---
# Starts the brokers that were added to the inventory. They receive replicas of new topics.
# With -e move_partitions=true, existing partitions are also spread evenly over all brokers.

- name: Start new brokers
  ansible.builtin.import_playbook: broker.yml

- name: Move partitions to the new brokers
  hosts: command_host
  gather_facts: false
  become: true
  tasks:
    - name: Spread all partitions over all brokers
      ansible.builtin.include_role:
        name: broker
        tasks_from: rebalance
      vars:
        broker_number: 1
      when: move_partitions | default(false) | bool and not ansible_check_mode
