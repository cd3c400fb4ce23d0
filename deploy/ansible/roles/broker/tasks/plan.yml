---
# Determines the required actions on this host without performing them. Sets broker_states, broker_plan and broker_rank.

- name: Reset the recorded states
  ansible.builtin.set_fact:
    broker_states: []

- name: Inspect each broker
  ansible.builtin.include_tasks: plan-broker.yml
  loop: "{{ range(1, brokers_per_host | int + 1) | list }}"
  loop_control:
    loop_var: broker_number

# Hosts on which a serving broker must restart are updated one at a time.
- name: Choose the action
  ansible.builtin.set_fact:
    broker_plan: >-
      {{ 'restart' if broker_states | selectattr('serves') | selectattr('is_pending')
         else 'start' if broker_states | selectattr('is_pending') else 'none' }}
    broker_rank: "{{ 3 if 3 in ranks and 1 not in ranks else ranks | min }}"
  vars:
    # Before ansible-core 2.19, a template turns a number into a string.
    ranks: "{{ broker_states | map(attribute='rank') | map('int') | list }}"
