---
# Updates the brokers of one host to match the inventory, one at a time.

- name: Activate the release
  ansible.builtin.include_role:
    name: release
    tasks_from: activate

- name: Start or restart each broker that needs it
  ansible.builtin.include_tasks: "{{ 'restart.yml' if state.serves else 'start.yml' }}"
  loop: "{{ broker_states | selectattr('is_pending') | sort(attribute='rank') }}"
  loop_control:
    loop_var: state
    label: "{{ state.number }}"
  vars:
    broker_number: "{{ state.number }}"

- name: Check the started brokers at which an earlier run has stopped
  ansible.builtin.include_tasks: resume.yml
  loop: "{{ broker_states | selectattr('is_unchecked') | selectattr('is_pending') | rejectattr('serves') | list }}"
  loop_control:
    loop_var: state
    label: "{{ state.number }}"
  vars:
    broker_number: "{{ state.number }}"
