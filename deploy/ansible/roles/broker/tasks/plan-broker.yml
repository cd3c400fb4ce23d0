---
- name: Create the directory for the systemd drop-in
  ansible.builtin.file:
    path: /etc/systemd/system/naru-broker@{{ broker_id }}.service.d
    state: directory
    mode: "0755"

- name: Check whether the broker is running
  ansible.builtin.include_role:
    name: common
    tasks_from: service-state

- name: Compare the files of the broker
  when: service_runs | bool or ansible_check_mode | bool
  check_mode: true
  block:
    - name: Compare the release
      ansible.builtin.include_role:
        name: release
        tasks_from: activate

    - name: Compare the settings
      ansible.builtin.include_tasks: configure.yml

- name: Query the state of the broker
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ broker_http_port }}/{{ item }}
    return_content: true
    status_code: [200, 503, 404, -1]
  register: broker_responses
  check_mode: false
  loop: [startupz, readyz, metrics]
  when: service_runs | bool

- name: Look for an unfinished check of the broker
  ansible.builtin.stat:
    path: /var/lib/naru-check/broker-{{ broker_id }}.json
    get_checksum: false
  register: broker_record

# A broker that has not joined the cluster serves no clients, so it can restart at any time. Other brokers restart in
# order of rank: first those that are not ready, then one at which an earlier run has stopped, then the others, and the
# controller last.
- name: Record the state of the broker
  ansible.builtin.set_fact:
    broker_states: "{{ broker_states + [broker_state] }}"
  vars:
    broker_statuses: "{{ broker_responses.results | map(attribute='status', default=0) }}"
    broker_serves: >-
      {{ service_runs | bool
         and not (broker_statuses[0] == 503 or broker_statuses[0] == -1 and service_is_new | bool) }}
    broker_is_controller: >-
      {{ broker_responses.results | map(attribute='content', default='')
         | select('search', '(?m)^kafka_controller_kafkacontroller_activecontrollercount(\{.*\})? 1')
         | list | length > 0 }}
    broker_state:
      number: "{{ broker_number }}"
      id: "{{ broker_id }}"
      runs: "{{ service_runs | bool }}"
      serves: "{{ broker_serves | bool }}"
      # /startupz succeeds as soon as the recovery of the logs begins. This metric appears at the end of the start.
      has_joined: "{{ broker_responses.results[2].content | default('') is search('(?m)^naru_partitions ') }}"
      is_ready: "{{ broker_statuses[1] == 200 }}"
      is_pending: >-
        {{ not service_runs | bool or restart_all | bool and broker_serves | bool
           or service_is_stale | bool or release_link is changed or common_backup_environment is changed
           or broker_properties is changed or broker_unit is changed or broker_unit_part is changed }}
      is_unchecked: "{{ broker_record.stat.exists }}"
      rank: >-
        {{ (1 if broker_statuses[1] == 200 else 0) if broker_record.stat.exists
           else 3 if broker_is_controller | bool else 2 if broker_statuses[1] == 200 else 0 }}
