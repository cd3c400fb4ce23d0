---
- name: Query whether it is safe to stop broker {{ broker_id }}
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ broker_http_port }}/v1/can-restart
    headers: "{{ broker_headers }}"
    return_content: true
    status_code: [200, 503, 404, -1]
  register: broker_can_restart
  until: broker_can_restart.status in [200, 404]
  retries: "{{ wait_seconds | int // 5 }}"
  delay: 5
  failed_when: false

- name: Check that it is safe to stop broker {{ broker_id }}
  ansible.builtin.assert:
    that: broker_can_restart.status in [200, 404]
    fail_msg: >-
      Broker {{ broker_id }} on {{ inventory_hostname }} was not stopped, because writes could fail without it. Wait
      until its partitions are in sync, or start the other brokers, then run the playbook again. Response: {{
      broker_can_restart.content | default(broker_can_restart.msg) | default('none') }}
    quiet: true

# Release 0.1.0 has no /v1/can-restart. Its broker is safe to stop when none of its partitions lacks another replica.
- name: Wait until the other replicas of its partitions are in sync
  ansible.builtin.command: >-
    /usr/local/naru/bin/kafka-topics.sh {{ broker_tool_options }} --describe --under-replicated-partitions
  register: broker_behind
  until: broker_behind.rc == 0 and broker_behind.stdout_lines | select('search', broker_in_isr) | length == 0
  retries: "{{ wait_seconds | int // 5 }}"
  delay: 5
  changed_when: false
  check_mode: false
  when: broker_can_restart.status == 404
