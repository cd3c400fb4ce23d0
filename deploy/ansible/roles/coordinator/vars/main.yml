---
service_name: naru-coordinator.service
service_runtime_directory: coordinator
service_files:
  - /usr/local/naru
  - /etc/naru/coordinator.properties
  - /etc/systemd/system/naru-coordinator.service
  - /etc/systemd/system/naru-coordinator.service.d/ansible.conf

# The first coordinator has this file while restore.yml is unfinished.
coordinator_restore_marker: "{{ coordinator_dir }}/restore-unfinished"
coordinator_backup_command: runuser -u naru -- /usr/local/naru/bin/naru backup
