---
# Runs all checks before anything is changed. Every playbook that starts or restarts nodes imports this one first.

- name: Read the groups of a Kafka inventory
  ansible.builtin.import_playbook: groups.yml

# The pattern includes the control machine, because the play would have no hosts if the groups were missing.
- name: Check the inventory
  hosts: coordinators:brokers:localhost
  gather_facts: false
  become: false
  tasks:
    - name: Check the inventory
      ansible.builtin.import_role:
        name: common
        tasks_from: check-inventory
      run_once: true

- name: Check the release and the hosts
  hosts: coordinators:brokers
  become: true
  any_errors_fatal: true
  gather_subset: ["!all", hardware]
  tasks:
    - name: Check the variables
      ansible.builtin.import_role:
        name: common
        tasks_from: check-variables

    - name: Check the host
      ansible.builtin.import_role:
        name: common
        tasks_from: check-host

    - name: Check the ids of the user and the group
      ansible.builtin.import_role:
        name: common
        tasks_from: check-ids

    - name: Check the release
      ansible.builtin.import_role:
        name: release
        tasks_from: check

    - name: Determine the security stage
      ansible.builtin.import_role:
        name: security
        tasks_from: find

    - name: Check the release of the running nodes
      ansible.builtin.import_role:
        name: common
        tasks_from: check-running
      run_once: true

    - name: Find the data of the coordinators
      ansible.builtin.include_role:
        name: coordinator
        tasks_from: find
      when: inventory_hostname in groups.coordinators

    - name: Find the data of the brokers
      ansible.builtin.include_role:
        name: broker
        tasks_from: find
      when: inventory_hostname in groups.brokers

    - name: Check that the nodes keep their data
      ansible.builtin.import_role:
        name: common
        tasks_from: check-data

    - name: Check the data of the coordinators
      ansible.builtin.include_role:
        name: coordinator
        tasks_from: check
      when: inventory_hostname in groups.coordinators

    - name: Check the data of the brokers
      ansible.builtin.include_role:
        name: broker
        tasks_from: check
      when: inventory_hostname in groups.brokers

    - name: Compare the inventory with the running cluster
      ansible.builtin.import_role:
        name: common
        tasks_from: check-members
      run_once: true

    - name: Check the changes of settings
      ansible.builtin.import_role:
        name: common
        tasks_from: check-settings
      vars:
        protected_settings: "{{ node_protected_settings }}"

    - name: Check a change of the address
      ansible.builtin.import_role:
        name: common
        tasks_from: check-address

    - name: Check the certificates
      ansible.builtin.import_role:
        name: security
        tasks_from: check

    - name: Mark the checks as passed
      ansible.builtin.set_fact:
        checks_passed: true
