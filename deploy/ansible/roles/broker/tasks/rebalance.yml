---
# The controller moves the partitions, so the rebalance continues if this task is interrupted.
- name: Rebalance the cluster
  ansible.builtin.command: >-
    /usr/local/naru/bin/naru rebalance {{ broker_tool_options }} --yes --throttle {{ move_bytes_per_second }}
  changed_when: true
