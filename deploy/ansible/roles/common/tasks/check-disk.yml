---
# Determines which device belongs at `disk.mount`, and checks that it can be mounted there. Changes nothing.

# The kernel can assign a name such as /dev/nvme1n1 to another disk at each boot. Such a name therefore counts only
# until a filesystem has been assigned to the mount point. Names in subdirectories, such as /dev/disk/by-id, are stable.
- name: Find the device for {{ disk.mount }}
  ansible.builtin.shell:
    cmd: |
      named={{ disk.device | quote }}
      if [ "$(dirname "$named")" = /dev ]; then
        for table in --kernel --fstab; do
          assigned=$(findmnt $table --evaluate --first-only --noheadings --output SOURCE --mountpoint "$mount")
          [ ! -e "$assigned" ] || exec readlink -e "$assigned"
        done
      fi
      readlink -e "$named" || lsblk --nodeps --noheadings --paths --output NAME,SIZE,MODEL,SERIAL >&2
  environment:
    mount: "{{ disk.mount }}"
  register: common_device
  changed_when: false
  check_mode: false
  failed_when: false

- name: Check that the device exists
  ansible.builtin.assert:
    that: common_device.stdout != ''
    fail_msg: >-
      {{ disk.device }} does not exist on {{ inventory_hostname }}. Attach the volume, or correct format_disks. The host
      has these disks: {{ common_device.stderr_lines | join('; ') }}
    quiet: true

- name: Read the signatures on the device
  ansible.builtin.command: wipefs --noheadings --output TYPE {{ common_device.stdout | quote }}
  register: common_content
  changed_when: false
  check_mode: false

# The models of a partition's parent devices are included.
- name: Read the model of the device
  ansible.builtin.command: lsblk --inverse --noheadings --output MODEL {{ common_device.stdout | quote }}
  register: common_model
  changed_when: false
  check_mode: false

- name: Read where the device is mounted
  ansible.builtin.command: findmnt --noheadings --output TARGET --source {{ common_device.stdout | quote }}
  register: common_mounted
  changed_when: false
  check_mode: false
  failed_when: common_mounted.rc > 1

- name: Check that the device is empty or has one filesystem
  ansible.builtin.assert:
    that:
      - common_content.stdout in ['', 'xfs', 'ext4']
      - common_mounted.stdout == '' or disk.mount in common_mounted.stdout_lines
    fail_msg: >-
      {{ disk.device }} on {{ inventory_hostname }} is in use: it has {{ common_content.stdout_lines | join(', ') }}{{
      ' and is mounted at ' ~ common_mounted.stdout if common_mounted.stdout else '' }}. A device must be
      empty or have an XFS or ext4 filesystem, and must not be mounted elsewhere. Choose another device in format_disks.
    quiet: true

- name: Check that the device keeps its data when the instance stops
  ansible.builtin.assert:
    that: common_model.stdout is not search(instance_store_models) or disk.instance_store | default(false) | bool
    fail_msg: >-
      {{ disk.device }} on {{ inventory_hostname }} is an instance store ({{ common_model.stdout | trim }}), which loses
      its data when the instance stops. Name the volume by its link in /dev/disk/by-id. If you intend to use the
      instance store, add 'instance_store: true' to its entry in format_disks.
    quiet: true
  when: common_mounted.stdout == ''
  vars:
    # The models on AWS, Google Cloud and Azure.
    instance_store_models: Instance Storage|nvme_card(?!-pd)|EphemeralDisk|NVMe Direct Disk

# Mounting the device would hide these files.
- name: Look for files at the mount point
  ansible.builtin.command: ls -A {{ disk.mount | quote }}
  register: common_hidden
  changed_when: false
  check_mode: false
  failed_when: false
  when: common_mounted.stdout == ''

- name: Check that no files would be hidden
  ansible.builtin.assert:
    that: common_hidden.stdout | default('') == ''
    fail_msg: >-
      {{ disk.mount }} on {{ inventory_hostname }} already has files, such as {{ common_hidden.stdout_lines
      | default([]) | first | default('') }}. Move them away, or mount {{ disk.device }} elsewhere.
    quiet: true

# A volume that was replaced is gone, but one that is only unmounted still has the data of the nodes.
- name: Look for the disk that belongs at the mount point
  ansible.builtin.shell:
    cmd: |
      readlink -e "$(findmnt --fstab --evaluate --first-only --noheadings --output SOURCE --mountpoint "$mount")"
  environment:
    mount: "{{ disk.mount }}"
  register: common_former
  changed_when: false
  check_mode: false
  failed_when: false
  when: common_mounted.stdout == ''

- name: Check that the device does not displace another
  ansible.builtin.assert:
    that: common_former.stdout in ['', common_device.stdout]
    fail_msg: >-
      /etc/fstab on {{ inventory_hostname }} mounts {{ common_former.stdout | default('') }} at {{ disk.mount }}, but
      format_disks names {{ disk.device }}. Correct format_disks. To replace that disk, first detach it or delete its
      line in /etc/fstab.
    quiet: true
  when: common_mounted.stdout == ''

- name: Record that the device is yet to be mounted
  ansible.builtin.set_fact:
    unmounted_disks: "{{ unmounted_disks | default({}) | combine({disk.mount: common_content.stdout != ''}) }}"
  when: common_mounted.stdout == ''
