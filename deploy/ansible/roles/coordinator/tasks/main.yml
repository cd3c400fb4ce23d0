---
# Applies the plan from plan.yml to one coordinator. A running coordinator is stopped only when that is safe.

- name: Wait until the coordinator is safe to stop
  ansible.builtin.include_tasks: wait-for-others.yml
  when: coordinator_plan == 'restart'

- name: Record what works
  ansible.builtin.include_role:
    name: check
  vars:
    check_step: record
    check_node: coordinator-{{ node_id }}
  when: coordinator_plan == 'restart'

- name: Activate the release
  ansible.builtin.include_role:
    name: release
    tasks_from: activate

- name: Write the settings
  ansible.builtin.import_tasks: configure.yml

- name: Restore an empty coordinator from the others
  ansible.builtin.include_tasks: replace.yml
  when:
    - coordinator_meta.stdout == '' or coordinator_rejoins | default(false) | bool
    - coordinators_with_data | length > 0
    - not coordinators_are_new | bool

- name: Start the coordinator
  ansible.builtin.systemd:
    name: "{{ service_name }}"
    state: "{{ 'restarted' if service_runs | bool else 'started' }}"
    enabled: true
    daemon_reload: true

- name: Wait until the coordinator is ready
  ansible.builtin.include_tasks: wait.yml

- name: Check that nothing is worse than before the restart
  ansible.builtin.include_role:
    name: check
  vars:
    check_step: compare
    check_node: coordinator-{{ node_id }}
  when: coordinator_plan == 'restart'
