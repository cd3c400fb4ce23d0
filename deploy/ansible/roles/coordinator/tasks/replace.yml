---
# A coordinator with an empty directory has lost its votes, so it must first copy the state of the others. So must
# one that is not a voter, for which the caller has set coordinator_rejoins.

- name: Copy the state of the other coordinators
  ansible.builtin.command:
    cmd: runuser -u naru -- /usr/local/naru/bin/naru coordinator replace --config /etc/naru/coordinator.properties
    creates: "{{ omit if coordinator_rejoins | default(false) | bool else coordinator_data_dir ~ '/meta.json' }}"
