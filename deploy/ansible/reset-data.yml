---
# Deletes all topics, records and metadata, and keeps the settings and releases.

- name: Read the groups of a Kafka inventory
  ansible.builtin.import_playbook: groups.yml

- name: Stop the cluster and delete its data
  hosts: coordinators:brokers
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars_prompt:
    - name: delete_all_data_of
      prompt: This deletes all data of the cluster. Type its cluster_name to continue
      private: false
  tasks:
    - name: Check the confirmation
      ansible.builtin.assert:
        that: delete_all_data_of | string == cluster_name | string
        fail_msg: >-
          Nothing was deleted. To delete all data on {{ ansible_play_hosts | join(', ') }}, enter '{{ cluster_name }}'.
        quiet: true
      run_once: true

    - name: Check that the hosts belong to this cluster
      ansible.builtin.import_role:
        name: common
        tasks_from: survey

    - name: Delete the data
      ansible.builtin.import_role:
        name: common
        tasks_from: reset
