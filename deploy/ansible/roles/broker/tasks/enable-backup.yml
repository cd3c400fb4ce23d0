---
# A suspended backup stays suspended, because only the operator knows whether another cluster still writes to it.

- name: Read the state of the backup
  ansible.builtin.command: /usr/local/naru/bin/naru backup status --json {{ broker_tool_options }}
  environment:
    NODE_DISABLE_COMPILE_CACHE: "1"
  register: broker_backup
  changed_when: false
  check_mode: false
  # A run with --check has not started or upgraded the brokers.
  failed_when: broker_backup.stdout is not match('{') and not ansible_check_mode

- name: Apply backup_url
  vars:
    status: "{{ broker_backup.stdout | from_json if broker_backup.stdout is match('{') else {'state': 'none'} }}"
    is_enabled: >-
      {{ status.state not in ['none', 'disabled']
         and status.url | regex_replace(backup_url_decoration, '') == backup_location }}
  block:
    - name: Enable the backup
      ansible.builtin.command: /usr/local/naru/bin/naru backup enable {{ backup_url | quote }} {{ broker_tool_options }}
      changed_when: true
      when: not is_enabled | bool

    - name: Report the state of the backup
      ansible.builtin.debug:
        msg: >-
          The backup to {{ backup_url }} {{ 'is ' ~ status.state if is_enabled | bool
          else 'would be enabled' if ansible_check_mode else 'was enabled' }}.
      changed_when: ansible_check_mode | bool and not is_enabled | bool
