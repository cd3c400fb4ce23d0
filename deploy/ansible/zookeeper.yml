---
# coordinator.yml under the name that it has in playbooks for Kafka. Coordinators take the place of ZooKeeper.

- name: Coordinators
  ansible.builtin.import_playbook: coordinator.yml
