---
# Whether the data directory belongs to this coordinator. Only reads.

- name: Read whose data is in {{ coordinator_dir }}
  ansible.builtin.command: cat {{ coordinator_dir }}/meta.json
  register: coordinator_meta
  changed_when: false
  failed_when: false

- name: Check that the data belongs to this coordinator
  ansible.builtin.assert:
    that:
      - (coordinator_meta.stdout | from_json).node_id == node_id | int
      - (coordinator_meta.stdout | from_json).cluster_id == cluster_name
    fail_msg: >-
      {{ coordinator_dir }} on {{ inventory_hostname }} belongs to coordinator
      {{ (coordinator_meta.stdout | from_json).node_id }} of cluster
      '{{ (coordinator_meta.stdout | from_json).cluster_id }}', and the inventory says {{ node_id }} of
      '{{ cluster_name }}'. Correct node_id or cluster_name, or name other data_dirs.
    quiet: true
  when: coordinator_meta.stdout != ''

- name: Count the coordinators with data
  ansible.builtin.set_fact:
    coordinators_with_data: >-
      {{ ansible_play_hosts | intersect(groups.coordinators) | map('extract', hostvars)
         | rejectattr('coordinator_meta.stdout', 'equalto', '') | map(attribute='inventory_hostname') | list }}

# Those without data would elect one of them and begin an empty cluster.
- name: Check that a majority has not lost its data
  ansible.builtin.assert:
    that: >-
      coordinators_are_new | bool or coordinators_with_data | length == 0
      or groups.coordinators | difference(ansible_play_hosts) | length > 0
      or coordinators_with_data | length > groups.coordinators | length // 2
    fail_msg: >-
      Only {{ coordinators_with_data | join(', ') }} of {{ groups.coordinators | length }} coordinators has data. Bring
      back the disks of the others, or see "All coordinators are damaged" in docs/operations/maintenance.md. If this cluster was
      never in use, repeat with -e coordinators_are_new=true.
    quiet: true
