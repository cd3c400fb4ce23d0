---
# Sets broker_awaits_unlisted if a broker of this host cannot restart before one starts that has left the inventory.
# Changes nothing.

- name: Query whether the brokers are safe to stop
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ broker_http_port }}/v1/can-restart
    headers: "{{ broker_headers }}"
    return_content: true
  loop: "{{ range(1, brokers_per_host | int + 1) | list }}"
  loop_control:
    loop_var: broker_number
  register: broker_verdicts
  check_mode: false
  failed_when: false

- name: Record whether they wait for a broker that has left the inventory
  ansible.builtin.set_fact:
    broker_awaits_unlisted: >-
      {{ broker_verdicts.results | map(attribute='content', default='') | join
         is search('waiting for brokers? ([0-9]+, )*(%s)(, [0-9]+)* to start' % unlisted_brokers | join('|')) }}
