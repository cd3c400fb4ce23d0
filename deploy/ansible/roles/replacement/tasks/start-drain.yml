---
- name: Look for the drain of an earlier run
  ansible.builtin.command: "{{ replacement_naru }} drain --status --json {{ cluster_tool_options }}"
  register: replacement_earlier
  changed_when: false
  check_mode: false

# The drain of an earlier run may name brokers that are empty by now, and would then count as another one.
- name: Start the drain
  ansible.builtin.command: "{{ replacement_drain }} --yes --no-wait --throttle {{ move_bytes_per_second }}"
  register: replacement_started
  when: not (earlier.state == 'running' and 'drain of' in earlier.description)
  changed_when: true
  failed_when: replacement_started.rc != 0 and replacement_lost_title not in replacement_started.stderr
  vars:
    earlier: "{{ replacement_earlier.stdout | from_json | default({'state': 'none'}, true) }}"
