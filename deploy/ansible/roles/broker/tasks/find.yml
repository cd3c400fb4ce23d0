---
# Finds the data of the brokers on this host. Changes nothing.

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

- name: Record the directories and the protected settings of each broker
  ansible.builtin.set_fact:
    node_dirs: "{{ node_dirs | default({}) | combine({'broker-' ~ broker_id: broker_log_dirs}) }}"
    node_protected_settings: "{{ node_protected_settings | default([]) + broker_protected_settings }}"
  loop: "{{ range(1, brokers_per_host | int + 1) | list }}"
  loop_control:
    loop_var: broker_number
