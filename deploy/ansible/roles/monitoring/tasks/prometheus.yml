---
# Installs and starts a Prometheus with the bundled configuration.

# The package keeps a configuration that already exists. Writing the configuration first also lets a repeated run
# recognize this Prometheus after an interruption. The operator's later changes to the file are kept.
- name: Copy the configuration
  ansible.builtin.copy:
    src: "{{ monitoring_files }}/prometheus.yml"
    dest: "{{ monitoring_dir }}/prometheus.yml"
    mode: "0644"
    force: false

- name: Install Prometheus
  ansible.builtin.apt:
    name: prometheus
    update_cache: true
    cache_valid_time: 86400
    install_recommends: false

- name: Check the configuration
  ansible.builtin.command: promtool check config {{ monitoring_dir }}/prometheus.yml
  changed_when: false

- name: Start Prometheus
  ansible.builtin.systemd:
    name: prometheus.service
    state: started
    enabled: true
