---
# Sets aws_chosen_zones, aws_hosts and aws_images, and compares the settings with what exists. Changes nothing.

- name: List the availability zones, and those that offer the instance types
  aws_calls:
    calls:
      - name: describe_availability_zones
        with: {Filters: [{Name: zone-type, Values: [availability-zone]}]}
        select: sort(AvailabilityZones[].ZoneName)
      - name: describe_instance_type_offerings
        with: {LocationType: availability-zone, Filters: [{Name: instance-type, Values: ["{{ aws_instance_type }}"]}]}
        select: sort(InstanceTypeOfferings[].Location)
      - name: describe_instance_type_offerings
        with: {LocationType: availability-zone, Filters: [{Name: instance-type, Values: ["{{ aws_bastion_type }}"]}]}
        select: sort(InstanceTypeOfferings[].Location)
  register: aws_found_zones

# The bastion is in the first zone. Zones without the types come last, and the check of the hosts rejects them.
- name: Choose the zones
  ansible.builtin.set_fact:
    aws_chosen_zones: "{{ aws_zones or (aws_vpc.tags['naru:zones'].split() if aws_vpc else preferred[:3]) }}"
    aws_all_zones: "{{ aws_found_zones.found[0] }}"
  vars:
    usable: "{{ aws_found_zones.found[0] | select('in', aws_found_zones.found[1]) | list }}"
    preferred: >-
      {{ ((usable | select('in', aws_found_zones.found[2]) | list)[:1] + usable + aws_found_zones.found[0])
         | unique | list }}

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
      change. Restore that value, create another cluster, or delete this one and its data with aws-down.yml.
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
    unlisted: "{{ aws_instances | map(attribute='tags.naru:node-id') | map('int') | difference(aws_host_ids) }}"

- name: Check that no host has changed its kind
  ansible.builtin.assert:
    that: ('naru:services' in item) == (item['naru:node-id'] | int in aws_service_ids)
    fail_msg: "{{ item['naru:host'] }} cannot move between aws_node_ids and aws_service_ids. Use a new id."
    quiet: true
  loop: "{{ aws_instances | map(attribute='tags') | list }}"
  loop_control:
    label: "{{ item['naru:host'] }}"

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
      {%- for id in aws_host_ids -%}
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

- name: Check that the zone of each new host offers its instance type
  ansible.builtin.assert:
    that: aws_chosen_zones[item.subnet % 3] in offering
    fail_msg: >-
      Nothing was created. {{ aws_chosen_zones[item.subnet % 3] }} does not offer {{ item.type }}, which is available in
      {{ offering | join(', ') or 'no zone of the region' }}. Change {{ 'aws_instance_type' if item.id else
      'aws_bastion_type' }}{{ '' if aws_vpc else ' or aws_zones' }}.
    quiet: true
  loop: "{{ aws_hosts | rejectattr('found_type') | list }}"
  loop_control:
    label: "{{ item.name }}"
  vars:
    offering: "{{ aws_found_zones.found[1 if item.id else 2] }}"

- name: Check that aws_instance_profile names an instance profile
  aws_calls:
    calls:
      - service: iam
        name: get_instance_profile
        with: {InstanceProfileName: "{{ aws_instance_profile | basename }}"}
  when: aws_instance_profile != ''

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
      {%- for instance in aws_instances if aws_instance_profile and 'iam_instance_profile' in instance
        and instance.iam_instance_profile.arn | basename not in [aws_instance_profile | basename, aws_backup_role] -%}
      {%- set _ = names.append('the instance profile of ' ~ instance.tags['naru:host']) -%}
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

    - name: Find the instance types that cannot run the image
      aws_calls:
        calls:
          - name: describe_instance_types
            with: {InstanceTypes: "{{ aws_new_types }}"}
            select: >-
              InstanceTypes[?!contains(ProcessorInfo.SupportedArchitectures,
              '{{ aws_image_architecture }}')].InstanceType
      register: aws_other_types

    - name: Check that the instance types can run the image
      ansible.builtin.assert:
        that: aws_other_types.found[0] | length == 0
        fail_msg: >-
          Nothing was created. The image is for another processor than {{ aws_other_types.found[0] | join(' and ') }}.
          Change aws_architecture or the instance type.
        quiet: true

    - name: Check that the account may launch the instance types
      ansible.builtin.import_tasks: check-free-plan.yml

    - name: Check the release
      ansible.builtin.import_tasks: check-release.yml
      when: aws_checks_release | bool and aws_hosts | rejectattr('found_type') | selectattr('id') | list != []
