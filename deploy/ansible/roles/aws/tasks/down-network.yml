---
# Deletes the network, unless it contains resources without the cluster's tag. They may depend on its routes and names.

- name: List the remaining instances
  amazon.aws.ec2_instance_info:
    filters: "{{ aws_in_vpc | combine({'instance-state-name': aws_existing_states}) }}"
  register: aws_remaining

# Load balancers, databases and other services appear in a VPC as interfaces without an instance.
- name: List the network interfaces
  amazon.aws.ec2_eni_info:
    filters: "{{ aws_in_vpc }}"
  register: aws_interfaces

- name: List the security groups
  amazon.aws.ec2_security_group_info:
    filters: "{{ aws_in_vpc }}"
  register: aws_groups

- name: List the subnets
  amazon.aws.ec2_vpc_subnet_info:
    filters: "{{ aws_in_vpc }}"
  register: aws_subnets

- name: List the route tables
  amazon.aws.ec2_vpc_route_table_info:
    filters: "{{ aws_in_vpc }}"
  register: aws_tables

- name: List the NAT gateways
  amazon.aws.ec2_vpc_nat_gateway_info:
    filters: "{{ aws_in_vpc | combine({'state': ['pending', 'available', 'deleting']}) }}"
  register: aws_nats

- name: List the internet gateways
  amazon.aws.ec2_vpc_igw_info:
    filters: {attachment.vpc-id: "{{ aws_in_vpc['vpc-id'] }}"}
  register: aws_internet

# The default security group and the main route table are part of the VPC.
- name: Exclude the parts of the VPC itself
  ansible.builtin.set_fact:
    aws_old_groups: "{{ aws_groups.security_groups | rejectattr('group_name', 'equalto', 'default') | list }}"
    aws_old_tables: >-
      {%- set tables = [] -%}
      {%- for table in aws_tables.route_tables if table.associations | selectattr('main') | list == [] -%}
      {%- set _ = tables.append(table) -%}
      {%- endfor -%}
      {{ tables }}

- name: Check that nothing else uses the network
  ansible.builtin.assert:
    that: foreign | length == 0
    fail_msg: >-
      The instances and volumes were deleted. The network was kept, and its NAT gateway is still billed, because it has
      resources that do not belong to the cluster: {{ foreign | join(', ') }}. Delete them and run the playbook again.
    quiet: true
  vars:
    foreign: >-
      {%- set ids = aws_records | reject('in', aws_old_records) | map(attribute='name') | list -%}
      {%- for key, resources in [('group_id', aws_old_groups), ('id', aws_subnets.subnets + aws_old_tables),
        ('nat_gateway_id', aws_nats.result), ('internet_gateway_id', aws_internet.internet_gateways)] -%}
      {%- for resource in resources if resource.tags['naru:cluster'] | default('') != aws_cluster -%}
      {%- set _ = ids.append(resource[key]) -%}
      {%- endfor -%}
      {%- endfor -%}
      {%- set own = aws_nats.result | map(attribute='nat_gateway_addresses') | flatten
        | map(attribute='network_interface_id') | list -%}
      {%- for interface in aws_interfaces.network_interfaces
        if interface.id not in own and not interface.attachment.instance_id | default('') -%}
      {%- set _ = ids.append(interface.id) -%}
      {%- endfor -%}
      {{ ids + aws_remaining.instances | map(attribute='instance_id') | list }}

- name: Delete the hosted zone
  amazon.aws.route53_zone:
    state: absent
    zone: "{{ item.name }}"
    hosted_zone_id: "{{ item.id | basename }}"
    vpc_id: "{{ aws_in_vpc['vpc-id'] }}"
    vpc_region: "{{ aws_cluster_region }}"
  loop: "{{ aws_dns_zones }}"
  loop_control:
    label: "{{ item.name }}"
  register: aws_deleted_dns

- name: Check that the hosted zone was deleted
  ansible.builtin.assert:
    that: aws_dns_zones | length == 0 or aws_deleted_dns is changed
    fail_msg: >-
      The network was kept, because its hosted zone is associated with another VPC. Remove that association and run the
      playbook again.
    quiet: true

- name: Delete the route tables
  amazon.aws.ec2_vpc_route_table:
    state: absent
    vpc_id: "{{ aws_vpc.id }}"
    lookup: id
    route_table_id: "{{ item }}"
  loop: "{{ aws_old_tables | map(attribute='id') | list }}"

- name: Delete the NAT gateway
  amazon.aws.ec2_vpc_nat_gateway:
    state: absent
    nat_gateway_id: "{{ item }}"
    wait: true
  loop: "{{ aws_nats.result | map(attribute='nat_gateway_id') | list }}"

- name: Release the address of the NAT gateway
  amazon.aws.ec2_eip:
    state: absent
    in_vpc: true
    public_ip: "{{ item }}"
  loop: "{{ aws_found_addresses.addresses | map(attribute='public_ip') | list }}"
  register: aws_deleted
  until: aws_deleted is succeeded
  retries: 6
  delay: 10

# The group of the nodes refers to the group of the bastion, and is therefore deleted first.
- name: Delete the security groups
  amazon.aws.ec2_security_group:
    state: absent
    group_id: "{{ item }}"
  loop: "{{ aws_old_groups | sort(attribute='group_name', reverse=true) | map(attribute='group_id') | list }}"

- name: Delete the subnets
  amazon.aws.ec2_vpc_subnet:
    state: absent
    vpc_id: "{{ aws_vpc.id }}"
    cidr: "{{ item }}"
  loop: "{{ aws_subnets.subnets | map(attribute='cidr_block') | list }}"

- name: Delete the internet gateway
  amazon.aws.ec2_vpc_igw:
    state: absent
    vpc_id: "{{ aws_vpc.id }}"
  when: aws_internet.internet_gateways | length > 0

- name: Delete the VPC
  amazon.aws.ec2_vpc_net:
    state: absent
    vpc_id: "{{ item }}"
  loop: "{{ aws_found_vpcs.vpcs | map(attribute='id') | list }}"
