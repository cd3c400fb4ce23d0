---
# With another id, the nodes of an installed host could no longer open their files. Changes nothing.

- name: Read the ids of the user and the group naru
  ansible.builtin.command: getent {{ item.database }} naru
  loop:
    - {database: passwd, variable: naru_uid, id: "{{ naru_uid }}"}
    - {database: group, variable: naru_gid, id: "{{ naru_gid }}"}
  when: item.id | default('', true) != ''
  register: common_ids
  changed_when: false
  failed_when: common_ids.rc not in [0, 2]
  check_mode: false

- name: Refuse to change an id
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }}: {{ item.item.variable }} is {{ item.item.id }}, but naru already has the id
      {{ item.stdout.split(':')[2] }}. Use that id, or stop the nodes of this host and change the id and the owner of
      their files, as docs/operations/ansible.md describes.
  loop: "{{ common_ids.results }}"
  loop_control:
    label: "{{ item.item.variable }}"
  when: item.rc | default(2) == 0 and item.stdout.split(':')[2] != item.item.id | string
