---
# Formats `disk.device` if it is empty, and mounts it at `disk.mount`. A device that holds data is never formatted.

- name: Check the device
  ansible.builtin.import_tasks: check-disk.yml

- name: Check whether the XFS tools are installed
  ansible.builtin.stat:
    path: /usr/sbin/mkfs.xfs
  register: common_xfs

- name: Format the empty device
  ansible.builtin.command: "{{ 'mkfs.xfs' if common_xfs.stat.exists else 'mkfs.ext4 -q' }} {{ common_device.stdout }}"
  when: common_content.stdout == ''
  changed_when: true

- name: Report the device that would be formatted
  ansible.builtin.debug:
    msg: "{{ disk.device }} would be formatted, and mounted at {{ disk.mount }}."
  changed_when: true
  when: common_content.stdout == '' and ansible_check_mode | bool

- name: Read the id of the filesystem
  ansible.builtin.command: blkid --probe --match-tag UUID --output value {{ common_device.stdout }}
  register: common_uuid
  changed_when: false
  check_mode: false
  when: common_content.stdout != '' or not ansible_check_mode

- name: Create the mount point
  ansible.builtin.file:
    path: "{{ disk.mount }}"
    state: directory
    mode: "0755"
  when: common_mounted.stdout == ''

# With nofail, the host boots without the disk. A node that has no other disk does not start then.
- name: Mount the filesystem at boot
  ansible.builtin.lineinfile:
    path: /etc/fstab
    regexp: "^\\S+\\s+{{ disk.mount | regex_escape }}\\s"
    line: "UUID={{ common_uuid.stdout }} {{ disk.mount }} auto noatime,nofail 0 2"
  # The options of other mounts can contain passwords.
  diff: false
  when: common_uuid is not skipped

# ansible-core has no mount module.
- name: Mount the filesystem now # noqa: command-instead-of-module
  ansible.builtin.command: mount -o noatime {{ common_device.stdout }} {{ disk.mount }}
  when: common_mounted.stdout == ''
  changed_when: true
