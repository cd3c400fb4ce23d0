---
# Finishes the check of a broker at which an earlier run has stopped.

- name: Compare with the state before the earlier run
  ansible.builtin.include_role:
    name: check
  vars:
    check_step: resume
    check_node: broker-{{ broker_id }}
