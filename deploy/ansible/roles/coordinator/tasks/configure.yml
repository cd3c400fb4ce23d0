---
- name: Write the settings of the coordinator
  settings_file:
    src: coordinator.properties.j2
    dest: /etc/naru/coordinator.properties
    owner: root
    group: naru
    mode: "0640"
  register: coordinator_properties

- name: Copy the coordinator unit
  ansible.builtin.copy:
    src: "{{ playbook_dir }}/../systemd/naru-coordinator.service"
    dest: /etc/systemd/system/naru-coordinator.service
    mode: "0644"
  register: coordinator_unit

- name: Write the systemd drop-in
  ansible.builtin.template:
    src: service.conf.j2
    dest: /etc/systemd/system/naru-coordinator.service.d/ansible.conf
    mode: "0644"
  register: coordinator_unit_part
