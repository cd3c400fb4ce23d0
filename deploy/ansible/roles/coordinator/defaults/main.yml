---
# Settings of docs/reference/coordinator-settings.md, over those of the template.
coordinator_settings: {}
coordinator_dir: "{{ data_dirs | first }}/coordinator"
# Limit for JavaScript objects, and for everything including page cache.
coordinator_heap_mb: 400
coordinator_memory_max: 768M
# Starts coordinators with empty directories although others have data. Only if the cluster was never in use.
coordinators_are_new: false
