---
# Refuses the changes of `protected_settings`, which are the input of the module changed_settings with a `reason` each.

- name: Compare the protected settings with the installed ones
  changed_settings:
    settings: "{{ protected_settings | rejectattr('key', 'in', allow_settings.split(',')) | list }}"
  register: common_settings

- name: Check that no protected setting changes
  ansible.builtin.assert:
    that: common_settings.changes | length == 0
    fail_msg: >-
      Nothing was changed on {{ inventory_hostname }}.
      {% for change in common_settings.changes %}The inventory changes {{ change.key }} in {{ change.file }} from
      '{{ change.old }}' to '{{ change.value }}', but {{ change.reason }}.
      {% endfor %}Correct the inventory. If you intend this, add
      -e allow_settings={{ common_settings.changes | map(attribute='key') | unique | join(',') }}.
    quiet: true
