---
# Accepts an inventory that was written for Kafka with ZooKeeper: the hosts in [zkhosts] become coordinators, and the
# hosts in [kafkahosts] become brokers. The other playbooks import this one.

- name: Read the groups of a Kafka inventory
  hosts: zkhosts:kafkahosts
  gather_facts: false
  become: false
  tasks:
    - name: Add the hosts to the groups of Naru
      ansible.builtin.add_host:
        name: "{{ item.1 }}"
        groups: "{{ 'coordinators' if item.0 == 'zkhosts' else 'brokers' }}"
        node_id: "{{ hostvars[item.1].node_id | default(numbered.index(item.1) + 1) }}"
        cluster_name: "{{ hostvars[item.1].cluster_name | default('naru') }}"
        naru_version: "{{ hostvars[item.1].naru_version | default(manifest.version) }}"
      loop: "{{ ['zkhosts'] | product(zookeepers) | list + ['kafkahosts'] | product(kafkas) | list }}"
      changed_when: false
      vars:
        zookeepers: "{{ groups.zkhosts | default([]) }}"
        kafkas: "{{ groups.kafkahosts | default([]) }}"
        # Each group is numbered from 1, unless a host is in both groups. A host has only one id.
        numbered: "{{ (zookeepers + kafkas) | unique if zookeepers | intersect(kafkas) else groups[item.0] }}"
        manifest: "{{ lookup('ansible.builtin.file', playbook_dir ~ '/../../package.json') | from_json }}"

# With --limit, a play for brokers[0] could be skipped without a failure.
- name: Choose the host that runs the commands for the whole cluster
  hosts: brokers
  gather_facts: false
  become: false
  tasks:
    - name: Choose the first host within --limit
      ansible.builtin.add_host:
        name: "{{ ansible_play_hosts | first }}"
        groups: command_host
      changed_when: false
      when: "'command_host' not in groups"
