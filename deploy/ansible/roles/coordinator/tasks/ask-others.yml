---
# The HTTP ports may be bound to loopback, so each coordinator is queried from its own host. Without an HTTP
# port, an open client port counts as ready.

- name: Wait for the client ports of the other coordinators
  ansible.builtin.wait_for:
    port: 2181
    timeout: "{{ wait_seconds }}"
    msg: >-
      The coordinator on {{ inventory_hostname }} was not stopped, because the coordinator on {{ other }} is not running
      and the majority could be lost. Start that coordinator first: sudo systemctl start naru-coordinator
  delegate_to: "{{ other }}"
  loop: "{{ groups.coordinators | difference([inventory_hostname]) }}"
  loop_control:
    loop_var: other

- name: Wait until the other coordinators are ready
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ coordinator_http_port }}/readyz
    return_content: true
    status_code: [200, 503, -1]
  delegate_to: "{{ other }}"
  loop: "{{ groups.coordinators | difference([inventory_hostname]) }}"
  loop_control:
    loop_var: other
  register: coordinator_others
  until: coordinator_others.status != 503
  retries: "{{ wait_seconds | int // 5 }}"
  delay: 5
  failed_when: false

- name: Check that the other coordinators are ready
  ansible.builtin.assert:
    that: response.status != 503
    fail_msg: >-
      The coordinator on {{ inventory_hostname }} was not stopped, because the coordinator on {{ response.other }} is
      not ready and the majority could be lost. Response: {{ response.content | default('') }}
    quiet: true
  loop: "{{ coordinator_others.results }}"
  loop_control:
    loop_var: response
    label: "{{ response.other }}"
