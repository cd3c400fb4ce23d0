---
# Installs and starts the program `monitoring_name` from its Debian package, which has the name of the unit.

- name: List the programs that earlier runs have installed
  ansible.builtin.include_tasks: installed.yml

- name: Check that the package does not replace a release archive
  ansible.builtin.assert:
    that: monitoring_name ~ '-' not in monitoring_installed.stdout
    fail_msg: >-
      {{ monitoring_name }} on {{ inventory_hostname }} was installed from a release archive, whose unit would hide that
      of the package. Restore monitoring_uses_packages=false.
    quiet: true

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
