---
# Installs the metadata of a restore point in one coordinator, from which the others copy it.

- name: Activate the release
  ansible.builtin.include_role:
    name: release
    tasks_from: activate

- name: Write the settings
  ansible.builtin.import_tasks: configure.yml

- name: Write the credentials for the backup
  ansible.builtin.include_role:
    name: common
    tasks_from: backup-environment

- name: Record that a restore has begun
  ansible.builtin.shell:
    cmd: |
      install -d -o naru -g naru -m 750 {{ coordinator_data_dir }}
      install -o naru -g naru -m 640 /dev/null {{ coordinator_restore_marker }}
    creates: "{{ coordinator_restore_marker }}"

- name: Install the metadata of the restore point
  ansible.builtin.shell:
    cmd: >-
      {{ 'set -a; . /etc/naru/backup.env;' if backup_environment else '' }}
      {{ coordinator_backup_command }} restore {{ backup_url | quote }} --config /etc/naru/coordinator.properties
      --brokers {{ groups.brokers | map('extract', hostvars, 'broker_ids') | flatten | sort | join(',') }}
      {{ restore_options }}
    chdir: /
  register: coordinator_restored
  changed_when: "'already restored' not in coordinator_restored.stdout"
  failed_when: false

- name: Check that the metadata was installed
  ansible.builtin.assert:
    that: coordinator_restored.rc == 0
    fail_msg: "Correct this, and run restore.yml again: {{ coordinator_restored.stderr }}"
    success_msg: "{{ coordinator_restored.stdout_lines }}"

# The empty coordinators would otherwise elect a leader among themselves.
- name: Start the restored coordinator before the others
  ansible.builtin.systemd:
    name: "{{ service_name }}"
    state: started
    daemon_reload: true

- name: Wait for the restored coordinator
  ansible.builtin.include_tasks: wait.yml
