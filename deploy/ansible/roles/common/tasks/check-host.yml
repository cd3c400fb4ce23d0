---
# Checks the host without changing it.

- name: Check that the host uses systemd
  ansible.builtin.assert:
    that: ansible_facts.service_mgr == 'systemd'
    fail_msg: >-
      {{ inventory_hostname }} uses the service manager {{ ansible_facts.service_mgr }}, but Naru requires systemd. Use
      Debian 12, Ubuntu or Amazon Linux 2023.
    quiet: true

- name: Check that no directory or disk is listed twice
  ansible.builtin.assert:
    that: item | map('regex_replace', '/+$', '') | unique(case_sensitive=true) | list | length == item | length
    fail_msg: "{{ inventory_hostname }} has a duplicate in {{ item | join(', ') }}. Correct data_dirs or format_disks."
    quiet: true
  loop:
    - "{{ data_dirs }}"
    - "{{ format_disks | map(attribute='device') | list + format_disks | map(attribute='mount') | list }}"

- name: Measure the free space, and list the missing mounts
  ansible.builtin.shell:
    cmd: |
      directory=$(readlink -m -- {{ item | quote }})
      while [ ! -d "$directory" ]; do directory=$(dirname "$directory"); done
      df -Pm "$directory" | awk 'NR == 2 { print $4 }'
      while [ "$directory" != "$(dirname "$directory")" ]; do
        ! findmnt --fstab --mountpoint "$directory" > /dev/null || mountpoint -q "$directory" || echo "$directory"
        directory=$(dirname "$directory")
      done
  loop: "{{ (data_dirs | difference(format_disks | map(attribute='mount'))) + ['/usr/local'] }}"
  register: common_free
  changed_when: false
  check_mode: false

# A broker would take a writable mount point for a new disk, and copy its replicas to the root filesystem.
- name: Check that the disks in fstab are mounted
  ansible.builtin.assert:
    that: item | length < 2
    fail_msg: >-
      {{ item[1:] | join(', ') }} on {{ inventory_hostname }} is in /etc/fstab, but is not mounted. Mount it, or change
      data_dirs.
    quiet: true
  loop: "{{ common_free.results | map(attribute='stdout_lines') | list }}"

- name: Check that there is enough space
  ansible.builtin.assert:
    that: item[1] | int >= disk_free_min_mb | int
    fail_msg: >-
      {{ item[0] }} on {{ inventory_hostname }} has {{ item[1] }} MB free, but {{ disk_free_min_mb }} MB is required.
      Free some space, change data_dirs, or lower disk_free_min_mb.
    quiet: true
  loop: "{{ common_free.results | map(attribute='item') | zip(common_free.results | map(attribute='stdout')) }}"

- name: Check the disks
  ansible.builtin.include_tasks: check-disk.yml
  loop: "{{ format_disks }}"
  loop_control:
    loop_var: disk
    label: "{{ disk.device }}"
