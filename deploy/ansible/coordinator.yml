---
# Installs and starts coordinators. Running coordinators whose release or settings have changed are restarted one at a
# time, the leader last.

- name: Run the checks
  ansible.builtin.import_playbook: checks.yml
  when: not checks_passed | default(false)

- name: Prepare the hosts of the coordinators
  hosts: coordinators
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Prepare the host
      ansible.builtin.import_role:
        name: common
        tasks_from: prepare
      when: not host_is_prepared | default(false)

    - name: Install the release
      ansible.builtin.import_role:
        name: release
        tasks_from: install
      when: not host_is_prepared | default(false)

    - name: Copy the certificates
      ansible.builtin.include_role:
        name: security
        tasks_from: install
      when: not host_is_prepared | default(false) and security_stage | int > 0

    - name: Mark the host as prepared
      ansible.builtin.set_fact:
        host_is_prepared: true

    - name: Plan the changes
      ansible.builtin.import_role:
        name: coordinator
        tasks_from: plan

    - name: Restore the metadata from the backup
      ansible.builtin.include_role:
        name: coordinator
        tasks_from: restore
      when: is_restoring | bool and inventory_hostname == coordinator_hosts[0] and not ansible_check_mode

    - name: Group the hosts by planned action, in restart order
      ansible.builtin.add_host:
        name: "{{ item.key }}"
        groups: coordinators_to_{{ hostvars[item.key].coordinator_plan }}{{ round | default('') }}
      loop: "{{ dict(ansible_play_hosts | zip(coordinator_ranks)) | dict2items | sort(attribute='value') }}"
      loop_control:
        label: "{{ item.key }}: {{ hostvars[item.key].coordinator_plan }}"
      when: hostvars[item.key].coordinator_plan != postponed_action | default('')
      changed_when: false
      vars:
        coordinator_ranks: "{{ ansible_play_hosts | map('extract', hostvars, 'coordinator_rank') }}"

    - name: Report the plan
      ansible.builtin.import_role:
        name: common
        tasks_from: report-plan

- name: Start coordinators
  hosts: "coordinators_to_start{{ round | default('') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  roles:
    - role: coordinator
      when: not ansible_check_mode

# The host of a broker runs the check for a coordinator that has a host of its own.
- name: Install the release for the check
  hosts: command_host:!coordinators
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Install the release
      ansible.builtin.include_role:
        name: release
        tasks_from: install
      when: ('coordinators_to_restart' ~ round | default('')) in groups and not ansible_check_mode

- name: Finish the checks of an earlier run
  hosts: coordinators
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Compare with the state before the earlier run
      ansible.builtin.include_role:
        name: check
      vars:
        check_step: resume
        check_node: coordinator-{{ node_id }}
      when: coordinator_plan != 'restart' and not ansible_check_mode

- name: Restart coordinators
  hosts: "coordinators_to_restart{{ round | default('') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  serial: 1
  roles:
    - role: coordinator
      when: not ansible_check_mode

# A coordinator that an earlier run has started in vain needs no change, but the work is not done.
- name: Verify the unchanged coordinators
  hosts: "coordinators_to_none{{ round | default('') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Wait for a coordinator that was not ready
      ansible.builtin.include_role:
        name: coordinator
        tasks_from: wait
      when: coordinator_rank | int == 0 and not ansible_check_mode
