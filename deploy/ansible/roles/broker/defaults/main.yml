---
# Overrides the settings of the template. See docs/reference/broker-settings.md.
broker_settings: {}
# A broker uses one core. The default is the smallest of the number of cores, the memory in GB, the number of data_dirs
# (if there are several) and 4.
brokers_per_host: >-
  {{ [[ansible_facts.processor_vcpus | int, ansible_facts.memtotal_mb | int // 1000,
       data_dirs | length if data_dirs | length > 1 else 4, broker_default_count_max] | min, 1] | max }}
broker_default_count_max: 4
# Limits for the JavaScript heap, and for all memory including the page cache. An `auto` heap follows the host.
broker_heap_mb: auto
broker_memory_max: "{{ 80 // brokers_per_host | int }}%"
# Replication factor of new topics. Each replica is on a different host.
replication_factor: "{{ [3, groups.brokers | length] | min }}"

# A file for `naru apply` on the control machine, relative to the inventory. See docs/operations/apply.md.
apply_file: ""
# The passwords of its users, by name.
apply_passwords: {}
# Flags for risky changes, such as --allow-data-loss. Set them with -e for one run.
apply_options: ""
