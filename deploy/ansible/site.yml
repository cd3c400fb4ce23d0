---
# Installs the cluster, or updates it to match the inventory. A second run changes nothing.

- name: Coordinators
  ansible.builtin.import_playbook: coordinator.yml

- name: Brokers
  ansible.builtin.import_playbook: broker.yml

- name: Topics, users, ACLs and quotas
  ansible.builtin.import_playbook: apply.yml
