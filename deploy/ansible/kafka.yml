---
# broker.yml under the name that it has in playbooks for Kafka. It also provides the tools in /usr/local/kafka/bin.

- name: Brokers
  ansible.builtin.import_playbook: broker.yml

- name: Provide the tools at the path of Kafka's tools
  hosts: brokers
  gather_facts: false
  become: true
  tasks:
    - name: Look for an installation of Kafka
      ansible.builtin.stat:
        path: /usr/local/kafka
      register: kafka_directory

    - name: Point /usr/local/kafka to the active release
      ansible.builtin.file:
        src: /usr/local/naru
        dest: /usr/local/kafka
        state: link
      when: not kafka_directory.stat.exists

    - name: Report that the installation of Kafka was kept
      ansible.builtin.debug:
        msg: /usr/local/kafka already exists and was not changed. The tools of Naru are in /usr/local/naru/bin.
      when: kafka_directory.stat.exists and kafka_directory.stat.lnk_target | default('') != '/usr/local/naru'

- name: Topics, users, ACLs and quotas
  ansible.builtin.import_playbook: apply.yml
