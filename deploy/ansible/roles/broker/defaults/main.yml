---
# Settings of docs/reference/broker-settings.md, over those of the template.
broker_settings: {}
# One broker uses one core. By default as many as the host has cores and GB of memory, up to the number of data_dirs if
# there are several, and up to 4.
brokers_per_host: >-
  {{ [[ansible_processor_vcpus | int, ansible_memtotal_mb | int // 1000,
       data_dirs | length if data_dirs | length > 1 else 4, 4] | min, 1] | max }}
# Limit for JavaScript objects, and for everything including page cache.
broker_heap_mb: 400
broker_memory_max: "{{ 80 // brokers_per_host | int }}%"
# Replicas of new topics, each on its own host.
replication_factor: "{{ [3, groups.brokers | length] | min }}"
# Limit for each broker while partitions move.
move_bytes_per_second: 50000000
