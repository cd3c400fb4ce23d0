---
# Installs and starts the program `monitoring_name` from its Debian package, which has the name of the unit.

- name: Install the package of {{ monitoring_name }}
  ansible.builtin.apt:
    name: "{{ monitoring_program.unit }}"
    update_cache: true
    cache_valid_time: 86400
    install_recommends: false

- name: Start {{ monitoring_name }}
  ansible.builtin.systemd:
    name: "{{ monitoring_program.unit }}.service"
    state: started
    enabled: true
