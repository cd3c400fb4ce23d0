---
# Settings of the cluster. The commented lines show defaults or examples; see docs/operations/ansible.md.

# security: tls                          # or plaintext; an installed cluster keeps its mode
# admin_password: !vault …               # default: a random password
# naru_releases: ../../release           # a directory or URL with the archives and their SHA256SUMS
# node_included: true                    # false selects the smaller archive, for hosts with Node 24
# data_dirs: [/data/naru]                # mount points or directories, assigned to brokers in turn
# brokers_per_host: 4                    # default: limited by cores, memory and data_dirs, and at most 4
# replication_factor: 3
# broker_heap_mb: 2048                   # default: follows the memory of the host
# coordinator_heap_mb: 1024

# broker_settings:                       # docs/reference/broker-settings.md
#   log.retention.hours: 72
# coordinator_settings: {}               # docs/reference/coordinator-settings.md

# apply_file: cluster.yaml               # topics, users, ACLs and quotas; see docs/operations/apply.md
# apply_passwords:
#   shop: !vault …

# backup_url: s3://my-bucket/naru?region=ap-northeast-2
# naru_uid: 10001                        # the same ids on all hosts, for a backup on NFS
# naru_gid: 10001
# alert_webhook_url: https://alerts.example.com/naru

# For aws-up.yml; see docs/operations/aws.md.
# aws_ssh_cidrs: [203.0.113.7/32]        # required: the addresses from which you connect
# aws_ssh_key: ~/.ssh/id_ed25519
# aws_node_ids: [1, 2, 3]                # add an id to add a host
# aws_instance_type: m7i.large
# aws_instance_profile: naru-connect     # an instance profile for the nodes, for the S3 sink
# aws_volumes: 2                         # data volumes of each host
# aws_volume_gb: 100
# aws_backup_bucket: my-naru-backup      # creates this bucket, and enables the backup
