---
# Runs `naru check`. `check_step` is one of:
#
#   record    before a change
#   compare   after the change
#   resume    compares with the record that an earlier run has left, if there is one

- name: Run naru check ({{ check_step }})
  ansible.builtin.shell:
    cmd: |
      set -eo pipefail
      # A host that this run does not change may lack the release.
      naru=/usr/local/naru-{{ naru_version }}/bin/naru
      [ -x "$naru" ] || naru=$(printf '%s\n' /usr/local/naru-[0-9]*/bin/naru | sort -V | tail -n 1)
      {% if check_step == 'resume' %}
      [ -f {{ check_file }} ] || exit 0
      {% elif check_step == 'record' and not running_brokers and check_node is not defined %}
      rm -f {{ check_file }}
      exit 0
      {% endif %}
      {% for action in ['record', 'compare'] if check_step in [action, 'resume'] %}
      "$naru" check {{ check_commands[action] }}
      {% endfor %}
    executable: /bin/bash
  delegate_to: "{{ check_host }}"
  register: check_result
  changed_when: false
  check_mode: false
  failed_when: false
  when: not ansible_check_mode and (running_brokers | length > 0 or not check_is_coordinator | bool)

- name: Report the result of naru check
  ansible.builtin.debug:
    msg: "{{ lines }}"
  failed_when: check_result.rc | default(1) != 0
  when: check_result is not skipped and lines | length > 0
  vars:
    printed: "{{ check_result.stderr_lines | default([]) | reject('match', 'waiting: ') | list }}"
    # Ansible prints double quotes escaped, so the advice has none.
    lines: >-
      {{ (printed if printed or check_result.rc | default(1) == 0 else [check_result.msg])
         | map('regex_replace', "--give-up='?([^']*)'?", give_up_advice)
         | map('replace', '--accept-damage', '-e accept_damage=true') | list }}
    give_up_advice: '-e ''{give_up_dirs: [\1]}'''
