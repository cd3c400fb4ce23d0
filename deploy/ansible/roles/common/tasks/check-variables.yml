---
# Refuses values of the wrong kind, with which a run would fail only after it has changed a node. Changes nothing.

- name: Check the kind of each variable
  ansible.builtin.assert:
    that: problems | length == 0
    fail_msg: "Correct the inventory of {{ inventory_hostname }}: {{ problems | join('; ') }}."
    quiet: true
  vars:
    problems: >-
      {%- set found = [] -%}
      {%- for name in ['broker_settings', 'coordinator_settings', 'backup_environment']
        if query('ansible.builtin.vars', name, default={})[0] | default({}) is not mapping -%}
      {%- set _ = found.append(name ~ ' must map names to values, or be removed') -%}
      {%- endfor -%}
      {%- for name in ['data_dirs', 'format_disks', 'certificate_names', 'give_up_dirs'] -%}
      {%- set value = query('ansible.builtin.vars', name)[0] -%}
      {%- if value is string or value is mapping or value is not iterable or name == 'data_dirs' and not value -%}
      {%- set _ = found.append(name ~ ' must be a list in brackets') -%}
      {%- endif -%}
      {%- endfor -%}
      {%- for names, pattern, expected in [
        [['broker_heap_mb', 'coordinator_heap_mb'], '(auto|[0-9]{2,})$', 'auto or a number of megabytes'],
        [['broker_memory_max', 'coordinator_memory_max'], '(?![0-9]{1,7}$)', 'a size with a unit, such as 4G or 80%'],
        [['start_seconds', 'wait_seconds'], '[0-9.]+$', 'a number of seconds'],
      ] -%}
      {%- for name in names -%}
      {%- set value = query('ansible.builtin.vars', name, default='')[0] | default('') | string -%}
      {%- set _ = found.append(name ~ ' must be ' ~ expected) if value and value is not match(pattern) else '' -%}
      {%- endfor -%}
      {%- endfor -%}
      {%- if is_restoring | bool and coordinator_occupied is not defined -%}
      {%- set _ = found.append('is_restoring must be removed, because only restore.yml sets it') -%}
      {%- endif -%}
      {{ found }}
