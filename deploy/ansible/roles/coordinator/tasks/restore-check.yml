---
# Checks that a restore would replace nothing. Changes nothing.

- name: Check the settings of the restore
  ansible.builtin.assert:
    that:
      - backup_url != ''
      - naru_hosts is subset(ansible_play_hosts)
    fail_msg: A restore needs backup_url, and all hosts of the inventory, without --limit.
    quiet: true
  run_once: true

- name: Look for running nodes and their data
  ansible.builtin.shell:
    cmd: |
      ls -d /run/naru/coordinator /run/naru/broker-* {{ coordinator_restore_marker }}
      find {{ coordinator_data_dir }} {{ data_dirs | map('regex_replace', '$', '/broker-*') | join(' ') }} \
        -prune ! -empty
  register: coordinator_occupied
  changed_when: false
  check_mode: false
  failed_when: false

- name: Check that the hosts are empty, unless an unfinished restore has filled them
  ansible.builtin.assert:
    that: >-
      coordinator_occupied.stdout == ''
      or coordinator_restore_marker | basename in hostvars[coordinator_hosts[0]].coordinator_occupied.stdout
    fail_msg: >-
      Nothing was restored, because {{ inventory_hostname }} has running nodes or their data: {{
      coordinator_occupied.stdout_lines | join(', ') }}. Restore onto other hosts, or stop the nodes with
      sudo systemctl stop 'naru-*' and move their directories out of data_dirs.
    quiet: true
