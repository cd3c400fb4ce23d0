---
# Replaces or removes the hosts that have left the inventory, whether they are dead or still run. Each step follows from
# the state of the cluster, so an interrupted run can be repeated. See docs/operations/ansible-hosts.md.

- name: Wait for new instances on AWS
  ansible.builtin.import_playbook: aws-wait.yml

- name: Run the checks
  ansible.builtin.import_playbook: checks.yml
  vars:
    allow_unlisted_nodes: true

- name: Plan the replacement, and remove the dead coordinators
  hosts: coordinators:brokers
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Plan the replacement
      ansible.builtin.import_role:
        name: replacement
        tasks_from: plan
      run_once: true

    # With a dead voter, the majority would depend on its successor from the moment that this one joins.
    - name: Remove the dead coordinators
      ansible.builtin.import_role:
        name: replacement
        tasks_from: remove-coordinators
      vars:
        leaving: "{{ replacement.dead_coordinators }}"
      run_once: true

    - name: Prepare the coordinators that are not voters
      ansible.builtin.import_role:
        name: replacement
        tasks_from: rejoin
      when: inventory_hostname in replacement.joining_hosts

# An address in `members` takes precedence, so the others could not reach a successor with the id of its predecessor.
- name: Give the remaining coordinators the new address of an id
  ansible.builtin.import_playbook: coordinator.yml
  when: replacement.changes_address | default(false) | bool
  vars: {postponed_action: start, round: _addresses}

- name: Start the new coordinators, and update the others
  ansible.builtin.import_playbook: coordinator.yml

- name: Remove the old coordinators that still run
  hosts: coordinators
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Remove the running coordinators
      ansible.builtin.import_role:
        name: replacement
        tasks_from: remove-coordinators
      vars:
        leaving: "{{ replacement.live_coordinators }}"
      run_once: true

# No broker can restart without failed writes until the replicas of the dead ones have been replaced.
- name: Start the new brokers
  ansible.builtin.import_playbook: broker.yml
  vars: {postponed_action: restart, round: _successors}

- name: Start to drain the old brokers
  hosts: command_host
  gather_facts: false
  become: true
  tasks:
    - name: Start the drain
      ansible.builtin.include_role:
        name: replacement
        tasks_from: start-drain
      when: replacement.drained_brokers | length > 0 and not ansible_check_mode

# The drain can take hours, and the services need not wait for it.
- name: Update Connect and the schema registry
  ansible.builtin.import_playbook: connect.yml
  when: (groups.connect | default([]) + groups.schema_registry | default([])) | length > 0
  tags: services

- name: Update the monitoring
  ansible.builtin.import_playbook: monitoring.yml
  when: groups.monitoring | default([]) | length > 0
  tags: monitoring

- name: Complete the drain, and unregister the old brokers
  hosts: command_host
  gather_facts: false
  become: true
  tasks:
    - name: Complete the drain
      ansible.builtin.include_role:
        name: replacement
        tasks_from: complete-drain
      when: not ansible_check_mode

- name: Update the remaining brokers
  ansible.builtin.import_playbook: broker.yml

- name: Report what is left to do
  hosts: command_host
  gather_facts: false
  become: true
  tasks:
    - name: Report what is left to do
      ansible.builtin.include_role:
        name: replacement
        tasks_from: report
      when: not ansible_check_mode
