---
# The command refuses to remove a voter without which no majority would be running.
- name: Remove the coordinators from the quorum
  ansible.builtin.command: >-
    runuser -u naru -- {{ replacement_naru }} coordinator remove {{ item }} --config /etc/naru/coordinator.properties
  delegate_to: "{{ running_coordinators | first }}"
  loop: "{{ leaving }}"
  changed_when: true
