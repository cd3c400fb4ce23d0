---
# Determines the required action without performing it. Sets coordinator_state, coordinator_plan and coordinator_rank.

- name: Create the directory for the systemd drop-in
  ansible.builtin.file:
    path: /etc/systemd/system/naru-coordinator.service.d
    state: directory
    mode: "0755"

- name: Check whether the coordinator is running
  ansible.builtin.include_role:
    name: common
    tasks_from: service-state

- name: Compare the files of the coordinator
  when: service_runs | bool or ansible_check_mode | bool
  check_mode: true
  block:
    - name: Compare the release
      ansible.builtin.include_role:
        name: release
        tasks_from: activate

    - name: Compare the settings
      ansible.builtin.include_tasks: configure.yml

- name: Query the state of the coordinator
  ansible.builtin.uri:
    url: http://127.0.0.1:{{ coordinator_http_port }}/{{ item }}
    return_content: true
    status_code: [200, 503, 404, -1]
  register: coordinator_responses
  check_mode: false
  loop: [readyz, metrics]
  when: service_runs | bool and coordinator_http_port | int > 0

# A coordinator without a leader serves no clients, so all such coordinators restart together. If all of them had wrong
# settings, none could become ready alone. Among the other coordinators, the leader restarts last.
- name: Choose the action
  ansible.builtin.set_fact:
    coordinator_plan: >-
      {{ 'start' if not service_runs | bool
         else 'none' if not (coordinator_is_outdated | bool or restart_all | bool and coordinator_serves | bool)
         else 'restart' if coordinator_serves | bool else 'start' }}
    coordinator_state: {id: "{{ node_id }}", runs: "{{ service_runs | bool }}"}
    coordinator_rank: >-
      {{ 2 if coordinator_responses.results | map(attribute='content', default='') | select('search',
         '(?m)^naru_coordinator_leads(\{.*\})? 1') | list
         else 1 if coordinator_readyz.status | default(0) == 200 else 0 }}
  vars:
    coordinator_readyz: "{{ coordinator_responses.results[0] }}"
    coordinator_serves: >-
      {{ not (coordinator_readyz.status | default(0) == -1 and service_is_new | bool
              or coordinator_readyz.content | default('') is search('no-leader|^not ready\s*$')) }}
    coordinator_is_outdated: >-
      {{ service_runs | bool
         and (service_is_stale | bool or release_link is changed or coordinator_properties is changed
              or coordinator_unit is changed or coordinator_unit_part is changed) }}
