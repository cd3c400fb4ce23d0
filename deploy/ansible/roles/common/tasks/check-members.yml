---
# Compares the inventory with the running cluster. A node that the inventory has lost would miss upgrades and renewed
# certificates, and a lost broker would lower the default of replication_factor. Changes nothing.

# The settings of every coordinator contain the ids of all, also of those outside of --limit.
- name: Check that no coordinator is renumbered
  ansible.builtin.assert:
    that: (item[2] | from_json).node_id == coordinator_ids[groups.coordinators.index(item[0])]
    fail_msg: >-
      {{ item[0] }} has the data of coordinator {{ (item[2] | from_json).node_id }}, but the inventory gives it another
      id. Set node_id={{ (item[2] | from_json).node_id }} for this host.
    quiet: true
  loop: "{{ installed | selectattr(1, 'eq', 'meta') | selectattr(0, 'in', groups.coordinators) | list }}"
  loop_control:
    label: "{{ item[0] }}"

- name: List the coordinators of the quorum
  ansible.builtin.command:
    cmd: timeout 30 /usr/local/naru/bin/naru coordinator status --config /etc/naru/coordinator.properties
  environment:
    NODE_DISABLE_COMPILE_CACHE: "1"
  delegate_to: "{{ running_coordinators | first | default(inventory_hostname) }}"
  register: common_quorum
  when: running_coordinators | length > 0
  changed_when: false
  check_mode: false
  failed_when: false

- name: List the brokers that have replicas
  ansible.builtin.shell:
    cmd: |
      set -o pipefail
      timeout 30 /usr/local/naru/bin/kafka-topics.sh --describe {{ cluster_tool_options }} |
        sed -n 's/.*Leader: [^:]*Replicas: \([0-9,]*\).*/\1/p' | tr , '\n' | sort -nu
    executable: /bin/bash
  environment:
    NODE_DISABLE_COMPILE_CACHE: "1"
  delegate_to: "{{ running_brokers | first | default(inventory_hostname) }}"
  register: common_replicas
  when: running_brokers | length > 0
  changed_when: false
  check_mode: false
  failed_when: false

# The playbooks must be able to repair a cluster that does not respond.
- name: Report what could not be compared
  ansible.builtin.debug:
    msg: The {{ item }} could not be listed, so the inventory was not compared with them.
  loop: [coordinators, brokers]
  when: (common_quorum if item == 'coordinators' else common_replicas).rc | default(0) != 0

- name: Check that the inventory has all coordinators
  ansible.builtin.assert:
    that: item | int in coordinator_ids
    fail_msg: >-
      Coordinator {{ item }} is in the quorum, but not in [coordinators]. Put its host back with node_id={{ item }}, or
      run replace-host.yml, which replaces or removes all nodes of that host. To remove only the coordinator, run this
      on {{ running_coordinators[0] }}, and then stop that coordinator:
      `sudo -u naru /usr/local/naru/bin/naru coordinator remove {{ item }} --config /etc/naru/coordinator.properties`.
      If it still runs and its successor is to start first, add -e allow_unlisted_nodes=true.
    quiet: true
  loop: "{{ common_quorum.stdout | default('') | regex_findall('(?m)^coordinator ([0-9]+) ') }}"
  when: common_quorum.rc == 0 and not allow_unlisted_nodes | bool

- name: Record the brokers that have replicas, but are not in the inventory
  ansible.builtin.set_fact:
    unlisted_brokers: "{{ unlisted }}"
    unlisted_advice: >-
      run this on {{ running_brokers | first | default('a broker') }}:
      `sudo /usr/local/naru/bin/naru drain {{ unlisted | join(' ') }} {{ cluster_tool_options }}`
  vars:
    # The number of brokers is not known for a host outside of --limit.
    unlisted: >-
      {%- set listed = [] -%}
      {%- for host, id in groups.brokers | zip(first_broker_ids) -%}
      {%- set _ = listed.extend(hostvars[host].broker_ids | default(range(id, 10000, 100))) -%}
      {%- endfor -%}
      {{ common_replicas.stdout_lines | map('int') | reject('in', listed) | list
         if common_replicas.rc | default(1) == 0 else [] }}

- name: Check that the inventory has all brokers with replicas
  ansible.builtin.assert:
    that: unlisted_brokers | length == 0
    fail_msg: >-
      These brokers have replicas, but are not in the inventory: {{ unlisted_brokers | join(', ') }}. Put their hosts
      back into [brokers], with their node_id and brokers_per_host, or run replace-host.yml, which replaces or removes
      them. To only move their replicas, {{ unlisted_advice }}. To start their successors first,
      add -e allow_unlisted_nodes=true.
    quiet: true
  when: not allow_unlisted_nodes | bool
