---
# docs/operations/aws.md describes these variables. Set them in group_vars/all.yml.

aws_ssh_cidrs: []
aws_ssh_key: ~/.ssh/id_ed25519
aws_client_cidrs: ["{{ aws_vpc_cidr }}"]

aws_vpc_cidr: 10.42.0.0/16
aws_zones: []
aws_s3_endpoint: true
aws_domain: "{{ aws_cluster }}.internal"

aws_node_ids: [1, 2, 3]
aws_service_ids: []
aws_coordinators: 3
aws_instance_type: m7i.large
aws_architecture: x86_64
aws_bastion_type: "{{ 't4g.small' if aws_architecture == 'arm64' else 't3.small' }}"
aws_system: amazon-linux
aws_image_id: ""
aws_instance_profile: ""

aws_volumes: 2
aws_volume_gb: 100
aws_volume_iops: 3000
aws_volume_throughput: 125

aws_backup_bucket: ""
aws_backup_region: "{{ aws_cluster_region }}"
aws_backup_undo_days: 14
aws_backup_read_only: false

aws_checks_release: false
aws_keep_network: false
