---
# Settings of the cluster. Those with a # have this value by default. docs/operations/ansible.md describes them.

# security: tls                          # plaintext: neither TLS nor logins. An installed cluster stays as it is
# admin_password: !vault …               # by default a random one
# naru_releases: ../../release           # a folder or URL with releases and their SHA256SUMS
# node_included: true                    # false: the smaller release, for hosts with Node 24
# data_dirs: [/data/naru]                # mount points or directories; several brokers take them in turn
# brokers_per_host: 4                    # by default what the cores, the memory and data_dirs allow, up to 4
# replication_factor: 3
# broker_heap_mb: 400
# coordinator_heap_mb: 400

# broker_settings:                       # docs/reference/broker-settings.md
#   log.retention.hours: 72
# coordinator_settings: {}               # docs/reference/coordinator-settings.md
