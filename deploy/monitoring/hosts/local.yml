# Hosts with node_exporter. Use the same cluster label as in targets/:
# - { targets: [localhost:9100], labels: { cluster: local } }
[]
