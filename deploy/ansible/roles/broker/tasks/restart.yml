---
# Restarts a broker when that is safe, and waits until all its replicas are in sync again.

- name: Wait until the broker is safe to stop
  ansible.builtin.include_tasks: wait-for-others.yml

- name: Record what works
  ansible.builtin.include_role:
    name: check
  vars:
    check_step: record
    check_node: broker-{{ broker_id }}

- name: Write the settings
  ansible.builtin.include_tasks: configure.yml

# Only a secured broker has a token.
- name: Read the token of the broker
  ansible.builtin.slurp:
    src: "{{ broker_node_dir }}/admin.token"
  register: broker_token
  failed_when: false
  no_log: true

# Clients discover the new leaders while this broker still responds. The controlled shutdown moves any remaining
# leaders.
- name: Move the leaders to other brokers
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ broker_http_port }}/v1/maintenance
    method: PUT
    headers:
      Authorization: Bearer {{ broker_token.content | default('') | b64decode | trim | default('none', true) }}
    body_format: json
    body: {}
    timeout: 120
  failed_when: false
  no_log: true

- name: Restart the broker
  ansible.builtin.systemd:
    name: "{{ service_name }}"
    state: restarted
    enabled: true
    daemon_reload: true

- name: Wait until the broker is ready
  ansible.builtin.include_tasks: wait.yml
  vars:
    broker_is_recorded: true
