---
replacement_naru: /usr/local/naru/bin/naru
replacement_drain: >-
  {{ replacement_naru }} drain {{ replacement.drained_brokers | join(' ') }} {{ cluster_tool_options }}
# How a drain that has moved all other partitions begins the list of those without a leader.
replacement_lost_title: These partitions cannot leave

# Rows [id, address, standing, state] of `naru coordinator status`, which common's check-members.yml has run.
replacement_members: >-
  {{ common_quorum.stdout | default('') | regex_findall('(?m)^coordinator ([0-9]+) +([^ ]+) +([^ ]+) +(.*)$') }}
# Rows [id, host, state] of the brokers that have not been unregistered.
replacement_brokers: >-
  {{ replacement_endpoints.stdout | default('') | regex_findall('(?m)^([0-9]+) +([^ ]*) .* (fenced|unfenced) ') }}
