---
# Checks that the data on this host belongs to its brokers. Changes nothing.

- name: Read the broker and cluster ids on this host
  ansible.builtin.shell:
    cmd: |
      for file in {{ data_dirs | map('regex_replace', '$', '/*/meta.properties') | join(' ') }} \
        /etc/naru/broker-*.properties; do
        [ ! -f "$file" ] || awk -F= -v file="$file" '
          $1 == "broker.id" { broker = $2 }
          $1 == "cluster.id" { cluster = $2 }
          $1 == "log.dirs" { dirs = $2 }
          END { print file, broker, cluster, dirs }' "$file"
      done
  register: broker_found
  changed_when: false
  check_mode: false

- name: Record the ids
  ansible.builtin.set_fact:
    broker_ids: "{{ range(node_id | int, node_id | int + 100 * brokers_per_host | int, 100) | list }}"
    broker_clusters: "{{ broker_found.stdout_lines | map('split', ' ') | map(attribute=2) | select | unique }}"
    broker_known_dirs: >-
      {{ broker_found.stdout_lines | map('split', ' ') | map(attribute=3) | map('split', ',') | flatten
         + broker_found.stdout_lines | map('split', ' ') | map('first') | map('dirname') | list }}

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
      broker_clusters | length == 0
      or hostvars[groups.coordinators | first].coordinators_with_data | default(['unknown']) | length > 0
    fail_msg: >-
      {{ inventory_hostname }} holds data of cluster {{ broker_clusters | join(', ') }}, but the coordinators have no
      data. List the coordinators of that cluster in the inventory, or change data_dirs.
    quiet: true
