---
aws_inventory_files: "{{ ansible_inventory_sources | select('search', 'aws_ec2[.]ya?ml$') | list }}"
aws_tags: {"naru:cluster": "{{ aws_cluster }}"}
aws_tagged: {"tag:naru:cluster": "{{ aws_cluster }}"}
aws_existing_states: [pending, running, shutting-down, stopping, stopped]
# Route 53 sets tags in a second request, but the comment at creation. The comment therefore identifies the hosted zone.
aws_dns_comment: naru:cluster={{ aws_cluster }} in {{ aws_cluster_region }}
aws_host_ids: "{{ [0] + aws_node_ids + aws_service_ids }}"
aws_public_key_file: "{{ aws_ssh_key | expanduser }}.pub"

aws_debian_architecture: "{{ 'arm64' if aws_architecture == 'arm64' else 'amd64' }}"
# The owners are the accounts that publish the official images.
aws_systems:
  amazon-linux: {user: ec2-user, owner: amazon, image: "al2023-ami-2023.*-kernel-6.1-{{ aws_architecture }}"}
  debian: {user: admin, owner: "136693071363", image: "debian-12-{{ aws_debian_architecture }}-*"}
  ubuntu:
    user: ubuntu
    owner: "099720109477"
    image: ubuntu/images/hvm-ssd-gp3/ubuntu-noble-24.04-{{ aws_debian_architecture }}-server-*

# The ports of up to four brokers on a host, and those of the other processes. See docs/operations/listeners.md.
aws_client_ports: >-
  {{ [9094, 9104, 9114, 9124, 8081, 8083] + ([9092, 9102, 9112, 9122] if security | default('') == 'plaintext' else [])
  }}
aws_node_ports: [2181, 2888, 8081, 8083, 9092-9125]
aws_bastion_ports: [22, 9100, 9404-9434]

# What find.yml has found.
aws_vpc: "{{ aws_found_vpcs.vpcs | first | default({}) }}"
aws_vpc_id: "{{ aws_vpc.id | default('none') }}"
aws_instances: "{{ aws_found_instances.instances }}"
aws_dns_zones: >-
  {{ aws_found_dns.hosted_zones | selectattr('config.comment', 'defined')
     | selectattr('config.comment', 'equalto', aws_dns_comment) | list }}
aws_records: "{{ aws_found_records.resource_record_sets | default([]) | rejectattr('type', 'in', ['NS', 'SOA']) }}"
# What plan.yml has found.
aws_new_types: "{{ aws_hosts | rejectattr('found_type') | map(attribute='type') | unique | list }}"
aws_image_architecture: "{{ aws_images.images[0].architecture | default(aws_architecture, true) }}"
# What down-check.yml has found.
aws_parts: "{{ dict(['endpoints', 'tables', 'nats', 'groups', 'subnets'] | zip(aws_found_parts.found)) }}"

# The settings that cannot change, as tags of the VPC.
aws_fixed_tags:
  naru:vpc_cidr: "{{ aws_vpc_cidr }}"
  naru:domain: "{{ aws_domain }}"
  naru:coordinators: "{{ aws_coordinators | string }}"
  naru:zones: "{{ aws_chosen_zones | join(' ') }}"

# A JMESPath condition for the resources that have the tag of the cluster.
aws_is_own: (Tags[?Key=='naru:cluster' && Value=='{{ aws_cluster }}'])
aws_s3_service: com.amazonaws.{{ aws_cluster_region }}.s3

# The name of the brokers' role and of their instance profile. IAM has one namespace for all regions.
aws_backup_role: "{{ aws_cluster }}-{{ aws_cluster_region }}-naru-backup"
aws_partition: "{{ {'cn-nor': 'aws-cn', 'us-gov': 'aws-us-gov'}.get(aws_cluster_region[:6], 'aws') }}"
# Brokers can neither delete the earlier versions of an object nor change the bucket.
aws_backup_policy:
  Version: "2012-10-17"
  Statement:
    - Effect: Allow
      Action: ["s3:ListBucket"]
      Resource: arn:{{ aws_partition }}:s3:::{{ aws_backup_bucket }}
    - Effect: Allow
      Action: "{{ ['s3:GetObject'] + ([] if aws_backup_read_only | bool else ['s3:PutObject', 's3:DeleteObject']) }}"
      Resource: arn:{{ aws_partition }}:s3:::{{ aws_backup_bucket }}/*
aws_role: "{{ dict(['tags', 'policy', 'profile'] | zip(aws_found_role.found | default([[], [], []]))) }}"
aws_cluster_tag: {Key: "naru:cluster", Value: "{{ aws_cluster }}"}
