---
# Formats `disk.device` if it is empty, and mounts it at `disk.mount`. A device that holds data is never formatted.

- name: Read the signatures on the device
  ansible.builtin.command: wipefs --noheadings --output TYPE {{ disk.device }}
  register: common_content
  changed_when: false

- name: Read where the device is mounted
  ansible.builtin.command: findmnt --noheadings --output TARGET --source {{ disk.device }}
  register: common_mounted
  changed_when: false
  failed_when: common_mounted.rc > 1

# Mounting the device would hide these files.
- name: Look for files at the mount point
  ansible.builtin.command: ls -A {{ disk.mount }}
  register: common_hidden
  changed_when: false
  failed_when: false
  when: common_mounted.stdout == ''

- name: Check that no files would be hidden
  ansible.builtin.assert:
    that: common_hidden.stdout | default('') == ''
    fail_msg: >-
      {{ disk.mount }} on {{ inventory_hostname }} already has files, such as {{ common_hidden.stdout_lines
      | default([]) | first | default('') }}. Move them away, or mount {{ disk.device }} elsewhere.
    quiet: true

- name: Check that the device is empty or has one filesystem
  ansible.builtin.assert:
    that:
      - common_content.stdout in ['', 'xfs', 'ext4']
      - common_mounted.stdout in ['', disk.mount]
    fail_msg: >-
      {{ disk.device }} on {{ inventory_hostname }} is in use: it has {{ common_content.stdout_lines | join(', ') }}{{
      ' and is mounted at ' ~ common_mounted.stdout if common_mounted.stdout else '' }}. A device must be
      empty or have an XFS or ext4 filesystem, and must not be mounted elsewhere. Choose another device in format_disks.
    quiet: true

- name: Check whether the XFS tools are installed
  ansible.builtin.stat:
    path: /usr/sbin/mkfs.xfs
  register: common_xfs

- name: Format the empty device
  ansible.builtin.command: "{{ 'mkfs.xfs' if common_xfs.stat.exists else 'mkfs.ext4 -q' }} {{ disk.device }}"
  when: common_content.stdout == ''
  changed_when: true

- name: Read the id of the filesystem
  ansible.builtin.command: blkid --probe --match-tag UUID --output value {{ disk.device }}
  register: common_uuid
  changed_when: false

- name: Create the mount point
  ansible.builtin.file:
    path: "{{ disk.mount }}"
    state: directory
    mode: "0755"
  when: common_mounted.stdout == ''

# With nofail, the host boots without the disk. The node does not start then, because its service requires the mount.
- name: Mount the filesystem at boot
  ansible.builtin.lineinfile:
    path: /etc/fstab
    regexp: "^\\S+\\s+{{ disk.mount | regex_escape }}\\s"
    line: "UUID={{ common_uuid.stdout }} {{ disk.mount }} auto noatime,nofail 0 2"

# ansible-core has no mount module.
- name: Mount the filesystem now # noqa: command-instead-of-module
  ansible.builtin.command: mount -o noatime {{ disk.device }} {{ disk.mount }}
  when: common_mounted.stdout == ''
  changed_when: true
