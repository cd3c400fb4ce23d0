---
- name: List the unpacked releases
  ansible.builtin.command: ls /usr/local/lib/naru-monitoring
  register: monitoring_installed
  changed_when: false
  check_mode: false
  failed_when: false
