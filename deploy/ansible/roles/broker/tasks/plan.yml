---
# Determines the required actions on this host without performing them. Sets broker_states, broker_plan and broker_rank.

- name: Reset the recorded states
  ansible.builtin.set_fact:
    broker_states: []

- name: Inspect each broker
  ansible.builtin.include_tasks: plan-broker.yml
  loop: "{{ range(1, brokers_per_host | int + 1) }}"
  loop_control:
    loop_var: broker_number

# Hosts on which a serving broker must restart are updated one at a time.
- name: Choose the action
  ansible.builtin.set_fact:
    broker_plan: >-
      {{ 'restart' if broker_states | selectattr('serves') | selectattr('is_pending')
         else 'start' if broker_states | selectattr('is_pending') else 'none' }}
    broker_rank: >-
      {{ 2 if broker_states | selectattr('rank', 'equalto', 2) else broker_states | map(attribute='rank') | min }}
