---
# Finds the data of this host's coordinator. Changes nothing.

# The first match is the installed directory under any of its names, or else one that the operator has moved here.
- name: Look for the coordinator in data_dirs
  ansible.builtin.shell:
    cmd: |
      installed=$(sed -n 's/^data[.]dir=//p' /etc/naru/coordinator.properties)
      set -- {{ data_dirs | map('regex_replace', '$', '/coordinator') | map('quote') | join(' ') }}
      for directory; do
        [ "$(readlink -m "$directory")" != "$(readlink -m "$installed")" ] || exec echo "$directory"
      done
      for directory; do [ ! -s "$directory/meta.json" ] || exec echo "$directory"; done
  register: coordinator_found
  when: not is_restoring | bool
  changed_when: false
  check_mode: false

- name: Read the node and cluster ids of the coordinator
  ansible.builtin.command: cat {{ coordinator_data_dir | quote }}/meta.json
  register: coordinator_meta
  changed_when: false
  check_mode: false
  failed_when: false

- name: Record the directory, and the coordinators with data
  ansible.builtin.set_fact:
    node_dirs: "{{ {'coordinator': [coordinator_data_dir]} }}"
    node_protected_settings: "{{ coordinator_protected_settings }}"
    coordinators_with_data: >-
      {{ ansible_play_hosts | intersect(groups.coordinators) | map('extract', hostvars)
         | rejectattr('coordinator_meta.stdout', 'equalto', '') | map(attribute='inventory_hostname') | list }}
