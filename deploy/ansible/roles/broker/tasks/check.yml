---
# Checks that the data on this host belongs to its brokers. Changes nothing.

- name: Check that the data belongs to the brokers of this host
  ansible.builtin.assert:
    that: item.split(' ')[1] | int in broker_ids
    fail_msg: >-
      {{ item.split(' ')[0] }} on {{ inventory_hostname }} belongs to broker {{ item.split(' ')[1] }}, but the inventory
      assigns {{ broker_ids | join(', ') }} to this host. Correct node_id or brokers_per_host. To remove a broker,
      follow "Remove a broker" in docs/operations/rebalancing.md, then delete its directory and its settings.
    quiet: true
  loop: "{{ broker_found.stdout_lines }}"

- name: Check that all data belongs to one cluster
  ansible.builtin.assert:
    that: >-
      ansible_play_hosts | intersect(groups.brokers) | map('extract', hostvars, 'broker_clusters') | flatten | unique
      | length <= 1
    fail_msg: >-
      The brokers hold data of several clusters ({{ inventory_hostname }}: {{ broker_clusters | join(' and ') or 'none'
      }}). Remove the hosts of other clusters from this inventory, or change their data_dirs.
    quiet: true

- name: Check that the coordinators know the cluster
  ansible.builtin.assert:
    that: >-
      broker_clusters | length == 0 or installed | selectattr(1, 'eq', 'meta') | list | length > 0
      or hostvars[groups.coordinators | first].coordinators_with_data | default(['unknown']) | length > 0
    fail_msg: >-
      {{ inventory_hostname }} holds data of cluster {{ broker_clusters | join(', ') }}, but the coordinators have no
      data. List the coordinators of that cluster in the inventory, or change data_dirs.
    quiet: true

- name: Check that the brokers keep their access to the backup
  ansible.builtin.include_tasks: check-backup.yml
  when: backup_url == '' and running_brokers | length > 0 and 'backup_url' not in allow_settings.split(',')
