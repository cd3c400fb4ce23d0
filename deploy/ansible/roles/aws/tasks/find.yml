---
# Finds the resources of the cluster by its tag. Changes nothing.
# The modules would otherwise match resources by name, and adopt those of another owner that have the same name.

- name: Find the VPC
  amazon.aws.ec2_vpc_net_info:
    filters: "{{ aws_tagged }}"
  register: aws_found_vpcs

- name: Check that the cluster has at most one VPC
  ansible.builtin.assert:
    that: aws_found_vpcs.vpcs | length <= 1
    fail_msg: >-
      {{ aws_found_vpcs.vpcs | map(attribute='id') | join(' and ') }} have the tag naru:cluster={{ aws_cluster }}.
      Remove the tag from those that do not belong to the cluster.
    quiet: true

- name: Find the instances
  amazon.aws.ec2_instance_info:
    filters: "{{ aws_tagged | combine({'instance-state-name': aws_existing_states}) }}"
  register: aws_found_instances

- name: Find the data volumes
  amazon.aws.ec2_vol_info:
    filters: "{{ aws_tagged | combine({'tag-key': 'naru:volume', 'status': ['creating', 'available', 'in-use']}) }}"
  register: aws_found_volumes

- name: Find the address of the NAT gateway
  amazon.aws.ec2_eip_info:
    filters: "{{ aws_tagged }}"
  register: aws_found_addresses

- name: Find the hosted zone
  amazon.aws.route53_info:
    query: hosted_zone
  register: aws_found_dns

- name: Find the DNS records
  amazon.aws.route53_info:
    query: record_sets
    hosted_zone_id: "{{ aws_dns_zones[0].id | basename }}"
  register: aws_found_records
  when: aws_dns_zones | length > 0

# A cluster without a backup needs no permission for IAM.
- name: Find the role of the brokers
  aws_calls:
    calls:
      - service: iam
        name: get_role
        with: {RoleName: "{{ aws_backup_role }}"}
        select: Role && (Role.Tags || ['none'])
        absent: NoSuchEntity
      - service: iam
        name: get_role_policy
        with: {RoleName: "{{ aws_backup_role }}", PolicyName: backup}
        select: PolicyDocument
        absent: NoSuchEntity
      - service: iam
        name: get_instance_profile
        with: {InstanceProfileName: "{{ aws_backup_role }}"}
        select: "InstanceProfile.{roles: Roles[].RoleName}"
        absent: NoSuchEntity
  register: aws_found_role
  when: aws_backup_bucket != ''
