---
- name: Wait for broker {{ broker_id }}
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ broker_http_port }}/readyz
    headers: "{{ broker_headers }}"
    return_content: true
    status_code: [200, 503, -1]
  register: broker_ready
  until: broker_ready.status == 200
  retries: "{{ wait_seconds | int // 2 }}"
  delay: 2
  failed_when: false

- name: Check the readiness of broker {{ broker_id }}
  ansible.builtin.assert:
    that: broker_ready.status == 200
    fail_msg: >-
      Broker {{ broker_id }} on {{ inventory_hostname }} did not become ready within {{ wait_seconds }} seconds. The
      remaining brokers were not changed. See sudo journalctl -u {{ service_name }}. Response:
      {{ broker_ready.content | default(broker_ready.msg) | default('none') }}
    quiet: true

- name: Check that nothing is worse than before the restart
  ansible.builtin.include_role:
    name: check
  vars:
    check_step: compare
    check_node: broker-{{ broker_id }}
  when: broker_is_recorded | default(false) | bool

# A partition without a leader has nothing to copy from, and a reassignment may take hours.
- name: Wait until all replicas are in sync on broker {{ broker_id }}
  ansible.builtin.command: >-
    /usr/local/naru/bin/kafka-topics.sh {{ broker_tool_options }} --describe --under-replicated-partitions
  register: broker_behind
  until: >-
    broker_behind.rc == 0 and broker_behind.stdout_lines | select('search', broker_has_replica)
    | reject('search', broker_in_isr) | reject('search', 'Leader: none|Adding ' ~ broker_has_replica) | length == 0
  retries: "{{ wait_seconds | int // 2 }}"
  delay: 2
  changed_when: false
  check_mode: false
