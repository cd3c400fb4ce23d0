---
# Installs a cluster on empty hosts, with the contents of the backup at backup_url. Repeat an interrupted run.
# For an earlier point than the last: -e restore_options=--at=2026-05-04T09:30Z

- name: Wait for new instances on AWS
  ansible.builtin.import_playbook: aws-wait.yml

- name: Read the groups of a Kafka inventory
  ansible.builtin.import_playbook: groups.yml

- name: Check that the hosts are empty
  hosts: coordinators:brokers
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check that the hosts are empty
      ansible.builtin.import_role:
        name: coordinator
        tasks_from: restore-check

- name: Install the cluster with the metadata of the backup
  ansible.builtin.import_playbook: site.yml
  vars: {is_restoring: true, coordinators_are_new: true}

- name: Wait for the download
  hosts: coordinators
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Wait for the download
      ansible.builtin.include_role:
        name: coordinator
        tasks_from: restore-wait
      when: coordinator_restored is defined

- name: Wait for the brokers
  hosts: brokers
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Wait until each broker is ready
      ansible.builtin.include_role:
        name: broker
        tasks_from: wait-ready
        public: true
      loop: "{{ broker_states | map(attribute='number') | list }}"
      loop_control:
        loop_var: broker_number
      when: not ansible_check_mode

    - name: Report the remaining steps
      ansible.builtin.debug:
        msg:
          - The cluster is restored. Run connect.yml and monitoring.yml if you use them, and restart all clients.
          - >-
            The backup is SUSPENDED. Unless this is a rehearsal, run this on {{ inventory_hostname }}:
            `sudo /usr/local/naru/bin/naru backup resume {{ broker_tool_options }}`
      vars:
        broker_number: 1
      run_once: true
      when: not ansible_check_mode
