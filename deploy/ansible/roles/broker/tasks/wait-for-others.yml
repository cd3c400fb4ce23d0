---
- name: Query whether it is safe to stop broker {{ broker_id }}
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ broker_http_port }}/v1/can-restart
    headers: "{{ broker_headers }}"
    return_content: true
    status_code: [200, 503, -1]
  register: broker_can_restart
  until: broker_can_restart.status == 200
  retries: "{{ wait_seconds | int // 5 }}"
  delay: 5
  failed_when: false

- name: Check that it is safe to stop broker {{ broker_id }}
  ansible.builtin.assert:
    that: broker_can_restart.status == 200
    fail_msg: >-
      Broker {{ broker_id }} on {{ inventory_hostname }} was not stopped, because writes could fail without it. Wait
      until its partitions are in sync, or start the other brokers, then run the playbook again. Response: {{
      broker_can_restart.content | default(broker_can_restart.msg) | default('none') }}
    quiet: true
