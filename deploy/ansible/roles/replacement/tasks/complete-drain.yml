---
- name: Complete the drain
  when: replacement.drained_brokers | length > 0
  block:
    # Status 75 means that the drain proceeds. A session without output for hours would not survive every firewall.
    - name: Wait for the drain, whose progress naru drain --status shows
      ansible.builtin.shell:
        cmd: |
          while :; do
            status=$({{ replacement_naru }} drain --status --json {{ cluster_tool_options }} 2>&1)
            case $status in
              null* | *'"state":"completed"'*) exit 0 ;;
              *'"state":"cancelled"'*) exit 3 ;;
              *'"obstacles":[]'*) [ $SECONDS -lt 30 ] || exit 75 ;;
              *) [ $SECONDS -lt {{ wait_seconds }} ] || { echo "$status" | grep -v '^{'; exit 1; } ;;
            esac
            sleep 3
          done
        executable: /bin/bash
      register: replacement_progress
      until: replacement_progress.rc != 75
      retries: 100000
      delay: 1
      changed_when: false
      check_mode: false
      failed_when: false

    - name: Check that nobody has cancelled the drain
      ansible.builtin.assert:
        that: replacement_progress.rc | default(1) != 3
        fail_msg: The drain was cancelled. No broker was restarted. Repeat this playbook to plan another.
        quiet: true

    - name: Check that the drain has ended
      ansible.builtin.assert:
        that: replacement_progress.rc | default(1) == 0
        fail_msg: >-
          The drain is delayed, and continues on the cluster. No broker was restarted. Repair the cause, and repeat this
          playbook. If it waits for a broker that will not return, first run this on {{ inventory_hostname }}:
          `sudo {{ replacement_naru }} drain --cancel {{ cluster_tool_options }}`.
          {{ replacement_progress.stdout | default('') }}
        quiet: true

    # The second plan has the moves that were skipped, and the partitions that have a leader again.
    - name: Verify that the old brokers are empty
      ansible.builtin.command: >-
        timeout {{ wait_seconds }} {{ replacement_drain }} --yes --throttle {{ move_bytes_per_second }}
      register: replacement_drained
      changed_when: "'Bytes to move' in replacement_drained.stdout"
      failed_when: replacement_drained.rc != 0 and replacement_lost_title not in replacement_drained.stderr

# A broker that still runs stays drained, and one with lost partitions stays visible as offline.
- name: Unregister the old brokers
  ansible.builtin.command: "{{ replacement_naru }} kafka-cluster unregister --id {{ item }} {{ cluster_tool_options }}"
  loop: "{{ replacement.old_brokers if replacement_drained.rc | default(0) == 0 else [] }}"
  register: replacement_unregistered
  changed_when: replacement_unregistered.rc == 0
  failed_when: replacement_unregistered.rc != 0 and 'is running' not in replacement_unregistered.stderr
