---
# The HTTP port opens at the beginning of startup. A broker with invalid settings never opens it.
- name: Wait for the HTTP port of broker {{ broker_id }}
  ansible.builtin.wait_for:
    port: "{{ broker_http_port }}"
    timeout: "{{ start_seconds }}"
  register: broker_port
  failed_when: false

- name: Read the last messages of broker {{ broker_id }}
  ansible.builtin.command: journalctl --unit {{ service_name }} --lines 5 --output cat --no-pager
  register: broker_journal
  changed_when: false
  check_mode: false
  when: broker_port.state | default('') != 'started'

- name: Check the start of broker {{ broker_id }}
  ansible.builtin.assert:
    that: broker_port.state | default('') == 'started'
    fail_msg: >-
      Broker {{ broker_id }} on {{ inventory_hostname }} did not start. The remaining brokers were not changed. Journal:
      {{ broker_journal.stdout | default('') }}
    quiet: true

# During a restore, no broker becomes ready before all have started.
- name: Wait until the broker is ready and in sync
  ansible.builtin.include_tasks: wait-ready.yml
  when: not is_restoring | bool
