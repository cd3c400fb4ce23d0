---
# Existing instances are not modified, because most modifications would stop all of them at the same time.
- name: Launch the missing instances
  amazon.aws.ec2_instance:
    name: "{{ item.name }}"
    state: present
    wait: false
    filters: "{{ aws_tagged | combine({'tag:naru:host': item.name, 'instance-state-name': aws_existing_states}) }}"
    image_id: "{{ image.image_id }}"
    instance_type: "{{ item.type }}"
    vpc_subnet_id: "{{ aws_subnets.results[item.subnet].subnet.id }}"
    security_groups: ["{{ (aws_node_group if item.id else aws_bastion_group).group_id }}"]
    metadata_options: {http_endpoint: enabled, http_tokens: required}
    volumes:
      - device_name: "{{ image.root_device_name }}"
        ebs: {volume_type: gp3, volume_size: 30, encrypted: true, delete_on_termination: true}
    user_data: |
      #cloud-config
      ssh_authorized_keys: {{ lookup('ansible.builtin.file', aws_public_key_file).splitlines() | to_json }}
    tags:
      naru:cluster: "{{ aws_cluster }}"
      naru:host: "{{ item.name }}"
      naru:node-id: "{{ item.id | string }}"
      naru:coordinators: "{{ aws_coordinators | string }}"
      naru:user: "{{ aws_systems[aws_system].user }}"
      naru:services: "{{ 'only' if item.id in aws_service_ids else omit }}"
  loop: "{{ aws_hosts | rejectattr('found_type') | list }}"
  loop_control:
    label: "{{ item.name }}"
  vars:
    image: "{{ aws_images.images | sort(attribute='creation_date') | last }}"

- name: Start the stopped instances
  amazon.aws.ec2_instance:
    instance_ids: ["{{ item }}"]
    state: running
    wait: false
  loop: "{{ aws_instances | selectattr('state.name', 'equalto', 'stopped') | map(attribute='instance_id') | list }}"

- name: Wait until all instances are running
  amazon.aws.ec2_instance_info:
    filters: "{{ aws_tagged | combine({'instance-state-name': 'running'}) }}"
  register: aws_running
  until: aws_running.instances | default([]) | length == aws_hosts | length
  retries: 60
  delay: 5

# This needs no restart, so it also applies to existing nodes. EC2 learns of a new profile only after some seconds.
- name: Attach the instance profiles to the nodes that have none
  aws_calls:
    calls:
      - name: associate_iam_instance_profile
        with:
          InstanceId: "{{ item.instance_id }}"
          IamInstanceProfile: {Name: "{{ profile | basename }}"}
  loop: "{{ aws_running.instances }}"
  loop_control:
    label: "{{ item.tags['naru:host'] }}"
  when: profile != '' and item.tags['naru:node-id'] != '0' and 'iam_instance_profile' not in item
  register: aws_attached
  until: aws_attached is succeeded
  retries: 6
  delay: 5
  vars:
    profile: "{{ aws_backup_role if aws_backup_bucket and 'naru:services' not in item.tags else aws_instance_profile }}"

# A data volume outlives its instance, and is attached to the next instance with the same node id.
- name: Create and attach the data volumes
  amazon.aws.ec2_vol:
    id: "{{ found[0].id if found else omit }}"
    instance: "{{ item.0.instance_id }}"
    device_name: /dev/xvdc{{ 'abcdefghijklmnop'[item.1 - 1] }}
    volume_size: "{{ omit if found else aws_volume_gb }}"
    volume_type: gp3
    iops: "{{ aws_volume_iops }}"
    throughput: "{{ aws_volume_throughput }}"
    encrypted: true
    delete_on_termination: false
    tags:
      Name: "{{ item.0.tags['naru:host'] }} disk{{ item.1 }}"
      naru:cluster: "{{ aws_cluster }}"
      naru:node-id: "{{ item.0.tags['naru:node-id'] }}"
      naru:volume: "{{ item.1 | string }}"
    purge_tags: false
  loop: "{{ nodes | product(range(1, numbers | map('int') | max + 1)) | list }}"
  loop_control:
    label: "{{ item.0.tags['naru:host'] }} disk{{ item.1 }}"
  when: >-
    found | length == 0 and item.1 <= aws_volumes | int
    or found | length > 0 and found[0].id not in item.0.block_device_mappings | map(attribute='ebs.volume_id')
  vars:
    nodes: >-
      {{ aws_running.instances | selectattr('tags.naru:node-id', 'in', aws_node_ids | map('string') | list) | list }}
    numbers: "{{ aws_found_volumes.volumes | map(attribute='tags.naru:volume') | list + [aws_volumes] }}"
    found: >-
      {{ aws_found_volumes.volumes | selectattr('tags.naru:node-id', 'equalto', item.0.tags['naru:node-id'])
         | selectattr('tags.naru:volume', 'equalto', item.1 | string) | list }}

# Resolvers cache the absence of a name, so the records must be in effect before the nodes start.
- name: Point the DNS names to the instances
  amazon.aws.route53:
    state: present
    hosted_zone_id: "{{ aws_dns_zones[0].id | basename if aws_dns_zones else aws_new_dns.zone_id }}"
    record: "{{ item.tags['naru:host'] }}"
    type: A
    ttl: 30
    value: "{{ item.private_ip_address }}"
    overwrite: true
    wait: true
  loop: "{{ aws_running.instances }}"
  loop_control:
    label: "{{ item.tags['naru:host'] }}"
  when: >-
    item.private_ip_address not in aws_records | selectattr('name', 'equalto', item.tags['naru:host'] ~ '.')
    | map(attribute='resource_records.0.value')
