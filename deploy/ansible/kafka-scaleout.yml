---
# scale-out.yml under the name that it has in playbooks for Kafka.

- name: New brokers
  ansible.builtin.import_playbook: scale-out.yml
