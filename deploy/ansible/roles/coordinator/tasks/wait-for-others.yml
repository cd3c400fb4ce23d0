---
# A coordinator may stop only if the others form a majority without it.

- name: Query whether the coordinator is safe to stop
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ coordinator_http_port }}/v1/can-restart
    return_content: true
    status_code: [200, 503, -1]
  register: coordinator_can_restart
  until: coordinator_can_restart.status == 200
  retries: "{{ wait_seconds | int // 5 }}"
  delay: 5
  failed_when: false
  when: coordinator_rank | int > 0

- name: Check that the coordinator is safe to stop
  ansible.builtin.assert:
    that: coordinator_can_restart.status == 200
    fail_msg: >-
      The coordinator on {{ inventory_hostname }} was not stopped, because the majority could be lost. Start the other
      coordinators first (sudo systemctl start naru-coordinator). Response: {{ coordinator_can_restart.content |
      default(coordinator_can_restart.msg) | default('none') }}
    quiet: true
  when: coordinator_rank | int > 0

# A coordinator that is not ready cannot judge the quorum.
- name: Check each of the other coordinators
  ansible.builtin.include_tasks: ask-others.yml
  when: coordinator_rank | int == 0
