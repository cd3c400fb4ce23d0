---
# Whether the data on this host belongs to its brokers. Only reads.

- name: Read whose data and settings are on this host
  ansible.builtin.shell:
    cmd: |
      for file in {{ data_dirs | map('regex_replace', '$', '/*/meta.properties') | join(' ') }} \
        /etc/naru/broker-*.properties; do
        [ ! -f "$file" ] || awk -F= -v file="$file" '
          $1 == "broker.id" { broker = $2 }
          $1 == "cluster.id" { cluster = $2 }
          END { print file, broker, cluster }' "$file"
      done
  register: broker_found
  changed_when: false

- name: Note what was found
  ansible.builtin.set_fact:
    broker_ids: "{{ range(node_id | int, node_id | int + 100 * brokers_per_host | int, 100) | list }}"
    broker_clusters: "{{ broker_found.stdout_lines | map('split', ' ') | map(attribute=2) | select | unique }}"

- name: Check that the data belongs to the brokers of this host
  ansible.builtin.assert:
    that: item.split(' ')[1] | int in broker_ids
    fail_msg: >-
      {{ item.split(' ')[0] }} on {{ inventory_hostname }} belongs to broker {{ item.split(' ')[1] }}, and the inventory
      gives this host {{ broker_ids | join(', ') }}. Correct node_id or brokers_per_host. To remove a broker, see
      "Add or remove a broker" in docs/operations/maintenance.md; then delete its directory and its settings.
    quiet: true
  loop: "{{ broker_found.stdout_lines }}"

- name: Check that all data belongs to one cluster
  ansible.builtin.assert:
    that: >-
      ansible_play_hosts | intersect(groups.brokers) | map('extract', hostvars, 'broker_clusters') | flatten | unique
      | length <= 1
    fail_msg: >-
      The brokers have data of several clusters, {{ inventory_hostname }} of
      {{ broker_clusters | join(' and ') or 'none' }}.
      Take hosts of another cluster out of this inventory, or name other data_dirs for them.
    quiet: true

- name: Check that the coordinators know the cluster
  ansible.builtin.assert:
    that: not broker_clusters or coordinators_with_data | default(['unknown'])
    fail_msg: >-
      {{ inventory_hostname }} has data of cluster {{ broker_clusters | join(', ') }}, and the coordinators are new.
      Name the coordinators of that cluster in the inventory, or other data_dirs.
    quiet: true
