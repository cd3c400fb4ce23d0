---
# Sets `security_found` to the security stage of the installed nodes, or to -1 if there are none. Changes nothing.
# secure.yml describes the stages.

- name: Read what is installed
  ansible.builtin.import_role:
    name: common
    tasks_from: survey

# After an interrupted run, some brokers are already in the next stage, which is then the target. Coordinators have the
# same settings in stages 3 and 4.
- name: Record the stage of the cluster
  ansible.builtin.set_fact:
    security_found: >-
      {{ [brokers | min + 1, brokers | max] | min if brokers
         else -1 if not coordinators
         else 4 if coordinators | min >= 3 else coordinators | min }}
  vars:
    brokers: "{{ installed | selectattr(1, 'eq', 'broker-stage') | map('last') | map('int') | list }}"
    coordinators: "{{ installed | selectattr(1, 'eq', 'coordinator-stage') | map('last') | map('int') | list }}"
