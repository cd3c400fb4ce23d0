---
# A coordinator with an empty directory has lost its votes, so it must first copy the state of the others.

- name: Copy the state of the other coordinators
  ansible.builtin.command:
    cmd: runuser -u naru -- /usr/local/naru/bin/naru coordinator replace --config /etc/naru/coordinator.properties
    creates: "{{ coordinator_dir }}/meta.json"
