---
# Sets `security_found` to the security stage of the installed nodes, or to -1 if there are none. Changes nothing.
# secure.yml describes the stages.

# Prints the kind and the stage of each node. A properties file without a stage comment is in stage 0.
- name: Read the stage of the nodes on this host
  ansible.builtin.shell:
    cmd: &read |
      for file in /etc/naru/coordinator.properties /etc/naru/broker-*.properties; do
        [ ! -f "$file" ] || awk -v file="$(basename "$file")" '
          /^# Security stage / { stage = $4 }
          END { print substr(file, 1, 6), stage + 0 }' "$file"
      done
  register: security_stages
  changed_when: false
  check_mode: false

# With --limit, a new host must use the same stage as the existing hosts.
- name: Read the stage of the nodes on hosts outside of this play
  ansible.builtin.shell:
    cmd: *read
  delegate_to: "{{ item }}"
  loop: "{{ (groups.coordinators + groups.brokers) | unique | difference(ansible_play_hosts) }}"
  register: security_other_stages
  run_once: true
  ignore_unreachable: true
  changed_when: false
  check_mode: false

# After an interrupted run, some brokers are already in the next stage, which is then the target. Coordinators have the
# same settings in stages 3 and 4.
- name: Record the stage of the cluster
  ansible.builtin.set_fact:
    security_found: >-
      {{ [brokers | min + 1, brokers | max] | min if brokers
         else -1 if not coordinators
         else 4 if coordinators | min >= 3 else coordinators | min }}
  vars:
    lines: >-
      {{ ansible_play_hosts | map('extract', hostvars, 'security_stages') | map(attribute='stdout_lines') | flatten
         + security_other_stages.results | default([]) | map(attribute='stdout_lines', default=[]) | flatten }}
    brokers: "{{ lines | select('match', 'broker') | map('split', ' ') | map(attribute=1) | map('int') | list }}"
    coordinators: "{{ lines | select('match', 'coordi') | map('split', ' ') | map(attribute=1) | map('int') | list }}"
