---
# The file is also written if needrestart is not installed, because an upgrade of the system can add it.

- name: Create the directory for the settings of needrestart
  ansible.builtin.file:
    path: /etc/needrestart/conf.d
    state: directory
    mode: "0755"

- name: Prevent package updates from restarting the nodes
  ansible.builtin.copy:
    src: "{{ playbook_dir }}/../systemd/naru-needrestart.conf"
    dest: /etc/needrestart/conf.d/naru.conf
    mode: "0644"
