---
# Restarts every node, one at a time, and only when the node can be stopped safely.

- name: Coordinators
  ansible.builtin.import_playbook: coordinator.yml
  vars:
    restart_all: true

- name: Brokers
  ansible.builtin.import_playbook: broker.yml
  vars:
    restart_all: true
