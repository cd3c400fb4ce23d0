---
# With pipelining, the first module that needs a temporary file would create this directory, and warn about it.
- name: Create Ansible's temporary directory
  ansible.builtin.file:
    path: ~/.ansible/tmp
    state: directory
    mode: "0700"
  changed_when: false
