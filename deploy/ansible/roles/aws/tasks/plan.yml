---
# Sets aws_chosen_zones, aws_hosts and aws_images, and compares the settings with what exists. Changes nothing.

- name: List the availability zones
  amazon.aws.aws_az_info:
    filters: {zone-type: availability-zone}
  register: aws_found_zones

- name: Choose the zones
  ansible.builtin.set_fact:
    aws_chosen_zones: "{{ aws_zones or (aws_vpc.tags['naru:zones'].split() if aws_vpc else names[:3]) }}"
    aws_all_zones: "{{ names }}"
  vars:
    names: "{{ aws_found_zones.availability_zones | map(attribute='zone_name') | sort }}"

- name: Check that there are three zones
  ansible.builtin.assert:
    that: aws_chosen_zones | length == 3 and aws_chosen_zones | intersect(aws_all_zones) | length == 3
    fail_msg: aws_zones must list three zones. {{ aws_cluster_region }} has {{ aws_all_zones | join(', ') }}.
    quiet: true

- name: Check the settings that cannot change
  ansible.builtin.assert:
    that: aws_vpc.tags[item] == aws_fixed_tags[item] | string
    fail_msg: >-
      The cluster was created with {{ item | replace('naru:', 'aws_') }} set to {{ aws_vpc.tags[item] }}, which cannot
      change. Restore that value, or create another cluster.
    quiet: true
  loop: "{{ aws_fixed_tags | list if aws_vpc else [] }}"

- name: Check that no host was removed from the settings
  ansible.builtin.assert:
    that: unlisted | length == 0
    fail_msg: >-
      The cluster has the hosts {{ unlisted | join(', ') }}, which are not in aws_node_ids. Add them, or follow "Remove
      a host" in docs/operations/aws.md.
    quiet: true
  vars:
    unlisted: "{{ aws_instances | map(attribute='tags.naru:node-id') | map('int') | difference([0] + aws_node_ids) }}"

- name: Check that no instance is shutting down
  ansible.builtin.assert:
    that: aws_instances | selectattr('state.name', 'in', ['shutting-down', 'stopping']) | list == []
    fail_msg: An instance of the cluster is shutting down. Run the playbook again when it has stopped or terminated.
    quiet: true

# The bastion has the id 0. The index of a subnet refers to the list in network.yml.
- name: List the hosts
  ansible.builtin.set_fact:
    aws_hosts: >-
      {%- set hosts = [] -%}
      {%- for id in [0] + aws_node_ids -%}
      {%- set found = aws_instances | selectattr('tags.naru:node-id', 'equalto', id | string) | list -%}
      {%- set _ = hosts.append({
        'id': id,
        'name': ('node-' ~ id if id else 'bastion') ~ '.' ~ aws_domain,
        'subnet': (id - 1) % 3 if id else 3,
        'type': aws_instance_type if id else aws_bastion_type,
        'found_type': found[0].instance_type if found else '',
      }) -%}
      {%- endfor -%}
      {{ hosts }}

- name: Report the resources that differ from the settings
  ansible.builtin.debug:
    msg: >-
      The settings apply only to new instances and volumes, so these were not changed: {{ different | join(', ') }}.
      See "Change an instance or a volume" in docs/operations/aws.md.
  when: different | length > 0
  vars:
    different: >-
      {%- set names = [] -%}
      {%- for host in aws_hosts if host.found_type not in ['', host.type] -%}
      {%- set _ = names.append(host.name) -%}
      {%- endfor -%}
      {%- for volume in aws_found_volumes.volumes
        if volume.tags['naru:volume'] | int > aws_volumes | int or [volume.size, volume.iops, volume.get('throughput')]
          != [aws_volume_gb | int, aws_volume_iops | int, aws_volume_throughput | int] -%}
      {%- set _ = names.append(volume.id) -%}
      {%- endfor -%}
      {{ names }}

- name: Choose the image for new instances
  when: aws_hosts | rejectattr('found_type') | list != []
  block:
    - name: Find the image
      amazon.aws.ec2_ami_info:
        image_ids: "{{ [aws_image_id] if aws_image_id else omit }}"
        owners: "{{ omit if aws_image_id else [aws_systems[aws_system].owner] }}"
        filters: "{{ omit if aws_image_id else {'name': aws_systems[aws_system].image} }}"
      register: aws_images

    - name: Check that there is an image
      ansible.builtin.assert:
        that: aws_images.images | length > 0
        fail_msg: >-
          {{ aws_cluster_region }} has no image {{ aws_image_id or aws_systems[aws_system].image }}. Set aws_image_id to
          an image of {{ aws_system }} in that region.
        quiet: true
