---
# Checks that the brokers keep their access to a backup that is in use. Its store also has the records of tiered topics.

- name: Read the state of a backup that the inventory has lost
  ansible.builtin.shell:
    cmd: |
      set -- {{ '' if backup_environment else 'backup.env' }} {{ '' if backup_location else 'remote-fs.target' }}
      for text; do
        ! grep -qsF "$text" /etc/systemd/system/naru-broker@*.service.d/ansible.conf ||
          exec timeout 30 /usr/local/naru/bin/naru backup status --json {{ cluster_tool_options }}
      done
  environment:
    NODE_DISABLE_COMPILE_CACHE: "1"
  register: broker_lost_backup
  changed_when: false
  check_mode: false
  failed_when: false

- name: Check that the backup is disabled
  ansible.builtin.assert:
    that: (broker_lost_backup.stdout | from_json).state in ['none', 'disabled']
    fail_msg: >-
      Nothing was changed. The cluster uses the backup at {{ (broker_lost_backup.stdout | from_json).url | default('')
      }}, but without backup_url and backup_environment the brokers on {{ inventory_hostname }} would lose their access.
      Restore these variables, or run 'naru backup disable' first. If you intend this, add -e allow_settings=backup_url.
    quiet: true
  when: broker_lost_backup.stdout is match('{')
