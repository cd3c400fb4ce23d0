---
# Checks that no node is taken away from its data. Changes nothing.

- name: Compare the directories of the nodes with the inventory
  node_data:
    nodes: "{{ node_dirs }}"
    give_up: "{{ give_up_dirs }}"
    unmounted: "{{ unmounted_disks | default({}) }}"
    is_restoring: "{{ is_restoring }}"
    root: "{{ common_root | default(omit) }}"
  register: common_data

- name: Check that the nodes keep their data
  ansible.builtin.assert:
    that: common_data.problems | length == 0
    fail_msg: >-
      Nothing was changed. On {{ inventory_hostname }},
      {% for problem in common_data.problems %}{{ problem.node }} {{ problem.text }}{{ '.' if loop.last else ';' }}
      {% endfor %}Correct data_dirs, format_disks or the directory in the settings{% if left %}, or mount the disk. To
      move the data, see "Move to other disks" in docs/operations/ansible-disks.md. To give it up, add
      `--limit {{ inventory_hostname }} -e '{give_up_dirs: [{{ left | join(', ') }}]}'`{% endif %}.
    quiet: true
  vars:
    left: "{{ common_data.problems | selectattr('directory', 'defined') | map(attribute='directory') | list }}"

# The coordinators without data would elect a leader among themselves.
- name: Check that the run does not start an empty cluster in the place of the installed one
  ansible.builtin.assert:
    that: coordinators_are_new | default(false) | bool or emptied | length <= groups.coordinators | length // 2
    fail_msg: >-
      Nothing was changed. The coordinators on {{ emptied | join(', ') }} have lost their data or would give it up, so
      they would start a new, empty cluster. Mount their disks, or see "Recover from a lost majority" in
      docs/operations/recovery.md. To start an empty cluster, add -e coordinators_are_new=true.
    quiet: true
  when: inventory_hostname in groups.coordinators
  vars:
    emptied: >-
      {{ ansible_play_hosts | map('extract', hostvars) | selectattr('common_data.lost', 'contains', 'coordinator')
         | map(attribute='inventory_hostname') | list }}
