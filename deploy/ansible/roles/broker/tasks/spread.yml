---
# Reassigns partitions on releases that have no `naru rebalance`.
# The plan and the previous assignment are kept in `spread_dir`.

- name: Create a directory for the plan
  ansible.builtin.file:
    path: "{{ spread_dir }}"
    state: directory
    mode: "0755"

- name: Plan the reassignment
  ansible.builtin.shell:
    cmd: |
      set -e
      cd /usr/local/naru/bin
      ./kafka-topics.sh {{ broker_tool_options }} --list |
        awk 'BEGIN { printf "{\"version\":1,\"topics\":[" }
          { printf "%s{\"topic\":\"%s\"}", (NR > 1 ? "," : ""), $1 }
          END { print "]}" }' > {{ spread_dir }}/topics.json
      ./kafka-reassign-partitions.sh {{ broker_tool_options }} --generate \
        --topics-to-move-json-file {{ spread_dir }}/topics.json --broker-list {{ spread_brokers | join(',') }} \
        > {{ spread_dir }}/generated.txt
      grep '^{' {{ spread_dir }}/generated.txt | head -1 > {{ spread_dir }}/before.json
      grep '^{' {{ spread_dir }}/generated.txt | tail -1 > {{ spread_dir }}/plan.json
  changed_when: true

- name: Start the reassignment
  ansible.builtin.command: >-
    /usr/local/naru/bin/kafka-reassign-partitions.sh {{ broker_tool_options }} --execute
    --reassignment-json-file {{ spread_dir }}/plan.json --throttle {{ move_bytes_per_second }}
  changed_when: true

# The final --verify also removes the throttle.
- name: Wait until the partitions have moved
  ansible.builtin.command: >-
    /usr/local/naru/bin/kafka-reassign-partitions.sh {{ broker_tool_options }} --verify
    --reassignment-json-file {{ spread_dir }}/plan.json
  register: broker_moves
  until: broker_moves.rc == 0 and broker_moves.stdout is not search('in progress')
  retries: 8640
  delay: 10
  changed_when: true
