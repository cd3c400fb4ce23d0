---
# Deletes the parts of the network that down-check.yml has listed.

- name: Delete the hosted zone
  amazon.aws.route53_zone:
    state: absent
    zone: "{{ item.name }}"
    hosted_zone_id: "{{ item.id | basename }}"
    vpc_id: "{{ aws_vpc_id }}"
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

- name: Delete the endpoint for S3
  aws_calls:
    calls: [{name: delete_vpc_endpoints, with: {VpcEndpointIds: "{{ aws_parts.endpoints }}"}}]
  when: aws_parts.endpoints | length > 0

- name: Delete the NAT gateway
  amazon.aws.ec2_vpc_nat_gateway:
    state: absent
    nat_gateway_id: "{{ item }}"
    wait: true
  loop: "{{ aws_parts.nats | map(attribute='id') | list }}"

# AWS removes the route of the endpoint in the background, while the NAT gateway is being deleted.
- name: Delete the route tables
  amazon.aws.ec2_vpc_route_table:
    state: absent
    vpc_id: "{{ aws_vpc.id }}"
    lookup: id
    route_table_id: "{{ item }}"
  loop: "{{ aws_parts.tables }}"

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
  loop: "{{ aws_parts.groups | reverse | list }}"

- name: Delete the subnets
  amazon.aws.ec2_vpc_subnet:
    state: absent
    vpc_id: "{{ aws_vpc.id }}"
    cidr: "{{ item }}"
  loop: "{{ aws_parts.subnets }}"

- name: Delete the internet gateway
  amazon.aws.ec2_vpc_igw:
    state: absent
    vpc_id: "{{ aws_vpc.id }}"
  when: aws_found_vpcs.vpcs | length > 0

- name: Delete the VPC
  amazon.aws.ec2_vpc_net:
    state: absent
    vpc_id: "{{ item }}"
  loop: "{{ aws_found_vpcs.vpcs | map(attribute='id') | list }}"
