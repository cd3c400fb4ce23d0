---
# Installs and starts brokers. Running brokers whose release or settings have changed are restarted one at a time, the
# controller last.

- name: Run the checks
  ansible.builtin.import_playbook: checks.yml
  when: not checks_passed | default(false)

- name: Prepare the hosts of the brokers
  hosts: brokers
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Prepare the host
      ansible.builtin.import_role:
        name: common
        tasks_from: prepare
      when: not host_is_prepared | default(false)

    # Later, the handler would inherit the conditions of the tasks that include its role again.
    - name: Apply the kernel settings now
      ansible.builtin.meta: flush_handlers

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
        name: broker
        tasks_from: plan

    - name: Group the hosts by planned action, in restart order
      ansible.builtin.add_host:
        name: "{{ item.key }}"
        groups: brokers_to_{{ hostvars[item.key].broker_plan }}{{ round | default('') }}
      loop: "{{ dict(ansible_play_hosts | zip(broker_ranks)) | dict2items | sort(attribute='value') }}"
      loop_control:
        label: "{{ item.key }}: {{ hostvars[item.key].broker_plan }}"
      when: hostvars[item.key].broker_plan != postponed_action | default('')
      changed_when: false
      vars:
        broker_ranks: "{{ ansible_play_hosts | map('extract', hostvars, 'broker_rank') }}"

    - name: Create the user admin
      ansible.builtin.include_role:
        name: security
        tasks_from: first-user
      when: security_stage | int > 0 and inventory_hostname == ansible_play_hosts | first
      vars:
        cluster_serves: >-
          {{ ansible_play_hosts | map('extract', hostvars, 'broker_states') | flatten | selectattr('serves') | list
             | length > 0 }}

    - name: Report the plan
      ansible.builtin.import_role:
        name: common
        tasks_from: report-plan

- name: Record the state before the brokers change
  hosts: command_host
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Record what works
      ansible.builtin.include_role:
        name: check
      vars:
        check_step: record
      when: not (ansible_check_mode or is_restoring | default(false) | bool)

- name: Start brokers
  hosts: "brokers_to_start{{ round | default('') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  roles:
    - role: broker
      when: not ansible_check_mode

- name: Finish the checks of an earlier run
  hosts: brokers
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check the unchanged brokers at which an earlier run has stopped
      ansible.builtin.include_role:
        name: broker
        tasks_from: resume
      loop: >-
        {{ broker_states | default([]) | selectattr('is_unchecked') | rejectattr('is_pending') | map(attribute='number')
           | list }}
      loop_control:
        loop_var: broker_number
      when: not ansible_check_mode

- name: Restart brokers
  hosts: "brokers_to_restart{{ round | default('') }}"
  gather_facts: false
  become: true
  any_errors_fatal: true
  serial: 1
  roles:
    - role: broker
      when: not ansible_check_mode

# A broker that an earlier run has started in vain needs no change, but the work is not done.
- name: Verify the unchanged brokers
  hosts: brokers
  gather_facts: false
  become: true
  any_errors_fatal: true
  vars:
    unready_brokers: "{{ broker_states | default([]) | rejectattr('is_pending') | rejectattr('is_ready') | list }}"
  tasks:
    # The following steps may be the remedy, such as a lower retention or a rebalance for a full disk.
    - name: Warn of started brokers that were not ready
      ansible.builtin.debug:
        msg: Broker {{ item }} runs, but was NOT READY. See sudo journalctl -u naru-broker@{{ item }}
      loop: "{{ unready_brokers | selectattr('has_joined') | map(attribute='id') | list }}"

    - name: Wait for the brokers that have not started
      ansible.builtin.include_role:
        name: broker
        tasks_from: wait-ready
      loop: "{{ unready_brokers | rejectattr('has_joined') | map(attribute='number') | list }}"
      loop_control:
        loop_var: broker_number
      when: not (ansible_check_mode or is_restoring | default(false) | bool)

- name: Compare with the state before the brokers changed
  hosts: command_host
  gather_facts: false
  become: true
  any_errors_fatal: true
  tasks:
    - name: Check that nothing is worse than before
      ansible.builtin.include_role:
        name: check
      vars:
        check_step: compare
      when: not (ansible_check_mode or is_restoring | default(false) | bool)

- name: Enable the backup
  hosts: command_host
  gather_facts: false
  become: true
  tasks:
    - name: Enable the backup
      ansible.builtin.import_role:
        name: broker
        tasks_from: enable-backup
      vars:
        broker_number: 1
      when: backup_url != '' and not is_restoring | bool
