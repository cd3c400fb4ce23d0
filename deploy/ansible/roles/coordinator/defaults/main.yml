---
# Overrides the settings of the template. See docs/reference/coordinator-settings.md.
coordinator_settings: {}
# A coordinator keeps its directory if data_dirs is reordered.
coordinator_dir: "{{ coordinator_found.stdout | default(data_dirs | first ~ '/coordinator', true) }}"
# Limits for the JavaScript heap, and for all memory including the page cache. An `auto` heap follows the host.
coordinator_heap_mb: auto
coordinator_memory_max: "{{ [768, ansible_facts.memtotal_mb | int // 10] | max }}M"
# Starts coordinators with empty directories even if others have data. Use it only for a cluster that was never used.
coordinators_are_new: false
