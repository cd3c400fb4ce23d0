---
# The report for the brokers repeats that for the coordinators, so that the output ends with the whole plan.
- name: Report which nodes would start or restart, in their order
  ansible.builtin.debug:
    msg: >-
      {%- set lines = [] -%}
      {%- for kind in ['coordinator', 'broker'] if groups | select('match', kind ~ 's_to_') | list -%}
      {%- set prefix, suffix = kind ~ 's_to_', round | default('') -%}
      {%- for host in groups.get(prefix ~ 'start' ~ suffix, []) + groups.get(prefix ~ 'restart' ~ suffix, []) -%}
      {%- set nodes = [hostvars[host].coordinator_state] if kind == 'coordinator'
        else hostvars[host].broker_states | selectattr('is_pending') | sort(attribute='rank') -%}
      {%- for node in nodes -%}
      {%- set action = 'restart' if node.runs else 'start' -%}
      {%- set _ = lines.append('%s %s on %s would %s.' | format(kind | capitalize, node.id, host, action)) -%}
      {%- endfor -%}
      {%- else -%}
      {%- set _ = lines.append('No ' ~ kind ~ ' would start or restart.') -%}
      {%- endfor -%}
      {%- endfor -%}
      {{ lines }}
  run_once: true
  when: ansible_check_mode | bool
