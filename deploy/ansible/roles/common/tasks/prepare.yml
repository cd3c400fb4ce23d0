---
# Creates the user, directories and system settings that the nodes of a host share.

- name: Create the group naru
  ansible.builtin.group:
    name: naru
    gid: "{{ naru_gid | default(omit, true) }}"
    system: true

- name: Create the user naru
  ansible.builtin.user:
    name: naru
    uid: "{{ naru_uid | default(omit, true) }}"
    group: naru
    system: true
    home: /var/cache/naru
    create_home: false
    shell: /usr/sbin/nologin

- name: Format and mount empty disks
  ansible.builtin.include_tasks: disk.yml
  loop: "{{ format_disks }}"
  loop_control:
    loop_var: disk
    label: "{{ disk.device }}"

- name: Create the directories for data
  ansible.builtin.file:
    path: "{{ item }}"
    state: directory
    owner: naru
    group: naru
    mode: "0750"
  loop: "{{ data_dirs }}"

# The user naru can have another numeric id on the host that had these disks before.
- name: Take over the data on disks from a replaced host
  ansible.builtin.command: >-
    find {{ data_dirs | map('quote') | join(' ') }} -mindepth 1 -maxdepth 1 ( -name coordinator -o -name broker-* )
    ! -user naru -print -exec chown -R naru:naru {} +
  register: common_taken
  changed_when: common_taken.stdout != ''
  when: format_disks | length > 0

- name: Create the directory for settings
  ansible.builtin.file:
    path: /etc/naru
    state: directory
    owner: root
    group: naru
    mode: "0750"

- name: Create the directories of the nodes, and record their disks
  node_data:
    action: prepare
    nodes: "{{ node_dirs }}"

- name: Copy the kernel settings
  ansible.builtin.copy:
    src: "{{ playbook_dir }}/../systemd/naru-sysctl.conf"
    dest: /etc/sysctl.d/60-naru.conf
    mode: "0644"
  notify: Apply the kernel settings

- name: Configure needrestart
  ansible.builtin.import_tasks: needrestart.yml

- name: Check whether logrotate is installed
  ansible.builtin.stat:
    path: /etc/logrotate.d
  register: common_logrotate

- name: Rotate the log files of nodes
  ansible.builtin.template:
    src: logrotate.conf.j2
    dest: /etc/logrotate.d/naru
    mode: "0644"
  when: common_logrotate.stat.exists
