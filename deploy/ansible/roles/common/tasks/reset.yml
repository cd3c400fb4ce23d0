---
- name: Find the nodes of this host
  ansible.builtin.find:
    paths: "{{ data_dirs }}"
    patterns: [broker-*, coordinator]
    file_type: directory
  register: common_nodes

- name: Stop the nodes
  ansible.builtin.systemd:
    name: "{{ item.path | basename | regex_replace('^broker-', 'broker@') | regex_replace('^', 'naru-') }}.service"
    state: stopped
  register: common_stopped
  # A node that has never started has a directory, but may have no unit.
  failed_when: common_stopped is failed and 'Could not find' not in common_stopped.msg
  loop: "{{ common_nodes.files }}"
  loop_control:
    label: "{{ item.path | basename }}"

- name: Delete the data of the nodes
  ansible.builtin.file:
    path: "{{ item.path }}"
    state: absent
  loop: "{{ common_nodes.files }}"
  loop_control:
    label: "{{ item.path }}"

- name: Delete the records of unfinished checks
  ansible.builtin.file:
    path: /var/lib/naru-check
    state: absent

- name: Record that the data was deleted on purpose
  node_data:
    action: forget

- name: Report the next step
  ansible.builtin.debug:
    msg: >-
      The nodes are stopped and their data is deleted.
      {{ 'The data on ' ~ excluded | join(', ') ~ ' REMAINS, because of --limit.' if excluded
         else 'Run site.yml to start an empty cluster.' }}
  vars:
    excluded: "{{ naru_hosts | difference(ansible_play_hosts) | sort }}"
  run_once: true
  when: not ansible_check_mode
