---
# Validates the inventory.

- name: Check the version of Ansible
  ansible.builtin.assert:
    that: ansible_version.full is version('2.14', '>=')
    fail_msg: >-
      The playbooks need ansible-core 2.14 or later, but this is {{ ansible_version.full }}. Install it with
      'pip install ansible-core'.
    quiet: true

- name: Check that the inventory has its groups
  ansible.builtin.assert:
    that: groups.coordinators | default([]) | length > 0 and groups.brokers | default([]) | length > 0
    fail_msg: The inventory needs the groups [coordinators] and [brokers] with at least one host each.
    quiet: true

# A terminated instance disappears from a dynamic inventory, but its coordinator is still a member of the quorum.
- name: Check that no coordinator is missing
  ansible.builtin.assert:
    that: groups.coordinators | length >= expected | int
    fail_msg: >-
      The cluster has only {{ groups.coordinators | length }} of its {{ expected }} coordinators. Run aws-up.yml, which
      replaces the missing instances.
    quiet: true
  vars:
    expected: "{{ hostvars[groups.coordinators[0]].coordinators_expected | default(0) }}"

- name: Check that the inventory names a release
  ansible.builtin.assert:
    that: naru_version is defined
    fail_msg: Set naru_version, the release to run, in the inventory; for example naru_version=0.10.0 under [all:vars].
    quiet: true

- name: Check that the inventory names the cluster
  ansible.builtin.assert:
    that: cluster_name is defined
    fail_msg: Set cluster_name in the inventory. It is used to reject nodes and data of another cluster.
    quiet: true

- name: Check that the number of coordinators is odd
  ansible.builtin.assert:
    that: groups.coordinators | length is not divisibleby 2
    fail_msg: >-
      [coordinators] has {{ groups.coordinators | length }} hosts. A majority must be running, so an even number
      tolerates no more failures than the next lower odd number. Use 3 or 5.
    quiet: true

- name: List the ids of all nodes
  ansible.builtin.set_fact:
    coordinator_ids: >-
      {%- set ids = [] -%}
      {%- for host in groups.coordinators -%}
      {%- set _ = ids.append((hostvars[host].node_id | default(naru_hosts.index(host) + 1)) | int) -%}
      {%- endfor -%}
      {{ ids }}
    first_broker_ids: >-
      {%- set ids = [] -%}
      {%- for host in groups.brokers -%}
      {%- set _ = ids.append((hostvars[host].node_id | default(naru_hosts.index(host) + 1)) | int) -%}
      {%- endfor -%}
      {{ ids }}

- name: Check that no two hosts have the same id
  ansible.builtin.assert:
    that: item.ids | unique | length == item.ids | length
    fail_msg: >-
      The hosts in [{{ item.group }}] have the ids {{ item.ids | join(', ') }}. Give each host a unique node_id from 1
      to 99 in the inventory. The default is the host's position in the inventory.
    quiet: true
  loop:
    - group: coordinators
      ids: "{{ coordinator_ids }}"
    - group: brokers
      ids: "{{ first_broker_ids }}"
  loop_control:
    label: "{{ item.group }}"

- name: Check that the ids are between 1 and 99
  ansible.builtin.assert:
    that: (coordinator_ids + first_broker_ids) | min >= 1 and (coordinator_ids + first_broker_ids) | max <= 99
    fail_msg: node_id must be from 1 to 99, because additional brokers on host 7 have the ids 107, 207 and so on.
    quiet: true

- name: Check the location of the backup
  ansible.builtin.assert:
    that: backup_url is match('((s3://|file:///|/)[^ @]+)?$')
    fail_msg: >-
      backup_url must be s3://BUCKET/PREFIX or an absolute path, without spaces. Credentials belong in
      backup_environment.
    quiet: true
