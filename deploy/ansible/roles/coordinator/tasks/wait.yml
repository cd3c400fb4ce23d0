---
# The client port opens at the end of startup, whether or not there is a leader.
- name: Wait for the client port of the coordinator
  ansible.builtin.wait_for:
    port: 2181
    timeout: "{{ start_seconds }}"
  register: coordinator_port
  failed_when: false

- name: Read the last messages of the coordinator
  ansible.builtin.command: journalctl --unit {{ service_name }} --lines 5 --output cat --no-pager
  register: coordinator_journal
  changed_when: false
  check_mode: false
  when: coordinator_port.state | default('') != 'started'

- name: Check that the coordinator has started
  ansible.builtin.assert:
    that: coordinator_port.state | default('') == 'started'
    fail_msg: >-
      The coordinator on {{ inventory_hostname }} did not start. The remaining coordinators were not changed. Journal:
      {{ coordinator_journal.stdout | default('') }}
    quiet: true

- name: Wait until the coordinator is ready
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ coordinator_http_port }}/readyz
    return_content: true
    status_code: [200, 503, -1]
  register: coordinator_ready
  until: coordinator_ready.status == 200
  retries: "{{ wait_seconds | int // 2 }}"
  delay: 2
  failed_when: false
  when: coordinator_http_port | int > 0

- name: Check that the coordinator is ready
  ansible.builtin.assert:
    that: coordinator_http_port | int < 0 or coordinator_ready.status == 200
    fail_msg: >-
      The coordinator on {{ inventory_hostname }} did not become ready within {{ wait_seconds }} seconds. The remaining
      coordinators were not changed. Response: {{ coordinator_ready.content | default(coordinator_ready.msg) |
      default('none') }}
    quiet: true
