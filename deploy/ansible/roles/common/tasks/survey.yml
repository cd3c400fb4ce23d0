---
# Reads what is installed on all hosts of the cluster, also on those outside of --limit, and refuses the hosts of
# another cluster. Changes nothing. Sets `installed` to a list of rows [host, subject, value]:
#
#   coordinator-stage, broker-stage   the security stage of a node; settings without a stage comment are in stage 0
#   runs                              coordinator or broker
#   release                           the version in /usr/local/naru
#   meta                              the meta.json of the coordinator
#   ca                                the ca.pem of the nodes, without line breaks

- name: Read what is installed on this host
  ansible.builtin.shell:
    cmd: &read |
      cd /etc/naru || exit 0
      for file in coordinator.properties broker-*.properties; do
        [ -f "$file" ] || continue
        kind=${file%%[-.]*}
        awk -v kind="$kind" '/^# Security stage / { stage = $4 } END { print kind "-stage", stage + 0 }' "$file"
        [ ! -d "/run/naru/$(basename "$file" .properties)" ] || echo runs "$kind"
        meta=$(sed -n 's/^data[.]dir=//p' "$file")/meta.json
        [ "$kind" = broker ] || ! grep -qs '^{.*}$' "$meta" || printf 'meta %s\n' "$(cat "$meta")"
      done
      readlink /usr/local/naru | sed -n 's/^.*naru-\([0-9]\)/release \1/p'
      [ ! -s ca.pem ] || printf 'ca %s\n' "$(tr -d '\r\n' < ca.pem)"
  register: common_installed
  changed_when: false
  check_mode: false

- name: Read what is installed on the hosts outside of this play
  ansible.builtin.shell:
    cmd: *read
  delegate_to: "{{ item }}"
  loop: "{{ naru_hosts | difference(ansible_play_hosts) }}"
  register: common_installed_elsewhere
  run_once: true
  ignore_unreachable: true
  # Without this, run_once makes even an ignored unreachable host end the play.
  ignore_errors: true
  changed_when: false
  check_mode: false

- name: Record what is installed
  ansible.builtin.set_fact:
    installed: >-
      {%- set rows = [] -%}
      {%- for host in naru_hosts -%}
      {%- set result = hostvars[host].common_installed if host in ansible_play_hosts
        else common_installed_elsewhere.results | selectattr('item', 'eq', host) | first -%}
      {%- for line in result.stdout_lines | default([]) -%}
      {%- set _ = rows.append([host] + line.split(' ', 1)) -%}
      {%- endfor -%}
      {%- endfor -%}
      {{ rows }}
  run_once: true

- name: Check that the hosts belong to this cluster
  ansible.builtin.assert:
    that: (item[2] | from_json).cluster_id == cluster_name | string
    fail_msg: >-
      {{ item[0] }} belongs to the cluster '{{ (item[2] | from_json).cluster_id }}', but the inventory specifies
      '{{ cluster_name }}'. Correct the hosts or cluster_name.
    quiet: true
  loop: "{{ installed | selectattr(1, 'eq', 'meta') | list }}"
  loop_control:
    label: "{{ item[0] }}"
  run_once: true
