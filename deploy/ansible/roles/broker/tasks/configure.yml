---
- name: Write the settings of the broker
  settings_file:
    src: broker.properties.j2
    dest: /etc/naru/broker-{{ broker_id }}.properties
    owner: root
    group: naru
    mode: "0640"
  register: broker_properties

- name: Copy the broker unit
  ansible.builtin.copy:
    src: "{{ playbook_dir }}/../systemd/naru-broker@.service"
    dest: /etc/systemd/system/naru-broker@.service
    mode: "0644"
  register: broker_unit

- name: Write the systemd drop-in
  ansible.builtin.template:
    src: service.conf.j2
    dest: /etc/systemd/system/naru-broker@{{ broker_id }}.service.d/ansible.conf
    mode: "0644"
  register: broker_unit_part

- name: Write the credentials for the backup
  ansible.builtin.include_role:
    name: common
    tasks_from: backup-environment
