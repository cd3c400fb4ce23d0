---
- name: Read the version of Node
  ansible.builtin.command: node --version
  environment:
    PATH: /usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin
  register: release_node
  changed_when: false
  check_mode: false
  failed_when: false

- name: Check the version of Node
  ansible.builtin.assert:
    that: release_node.rc == 0 and release_node.stdout is version('v24', '>=')
    fail_msg: >-
      {{ inventory_hostname }} has {{ 'Node ' ~ release_node.stdout if release_node.rc == 0 else 'no Node in /usr/bin or
      /usr/local/bin' }}, and this release needs Node 24. Install it, or set node_included=true to use the archive
      that includes Node.
    quiet: true
