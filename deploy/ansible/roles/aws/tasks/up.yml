---
- name: Check the settings
  ansible.builtin.assert:
    that: item.is_valid | bool
    fail_msg: "{{ item.rule }}"
    quiet: true
  loop_control:
    label: "{{ item.rule.split() | first }}"
  loop:
    - rule: aws_ssh_cidrs must list the addresses from which you connect, such as [203.0.113.7/32].
      is_valid: "{{ aws_ssh_cidrs | length > 0 and aws_ssh_cidrs | reject('match', cidr) | list == [] }}"
    - rule: aws_client_cidrs must list the networks of the clients, such as [10.0.0.0/8].
      is_valid: "{{ aws_client_cidrs | length > 0 and aws_client_cidrs | reject('match', cidr) | list == [] }}"
    - rule: aws_ssh_key must name a key pair, but {{ aws_public_key_file }} does not exist. Create it with ssh-keygen.
      is_valid: "{{ aws_public_key_file is file }}"
    - rule: aws_vpc_cidr must be a /16 network, such as 10.42.0.0/16.
      is_valid: "{{ aws_vpc_cidr is match('[0-9]+[.][0-9]+[.]0[.]0/16$') }}"
    - rule: aws_domain must be a lowercase DNS name without a final dot, such as naru.internal.
      is_valid: "{{ aws_domain is match('[a-z0-9-]+([.][a-z0-9-]+)+$') }}"
    - rule: aws_coordinators must be 1, 3 or 5.
      is_valid: "{{ aws_coordinators | int in [1, 3, 5] }}"
    - rule: aws_node_ids must list different numbers from 1 to 99, including 1 to {{ aws_coordinators }}.
      is_valid: >-
        {{ aws_node_ids is iterable and aws_node_ids is subset(range(1, 100))
           and aws_node_ids is superset(range(1, aws_coordinators | int + 1))
           and aws_node_ids | unique | length == aws_node_ids | length }}
    - rule: aws_service_ids must list different numbers from 1 to 99 that are not in aws_node_ids.
      is_valid: >-
        {{ aws_service_ids == [] or aws_service_ids is iterable and aws_service_ids is subset(range(1, 100))
           and aws_host_ids | unique | length == aws_host_ids | length }}
    - rule: aws_service_ids needs the variable is_for_services and the groups of this release's aws_ec2.yml.
      is_valid: "{{ aws_service_ids == [] or 'is_for_services' in aws_inventory_groups.brokers | default('') }}"
    - rule: aws_backup_bucket must be a name of 3 to 63 lowercase letters, digits and hyphens.
      is_valid: "{{ aws_backup_bucket is string and aws_backup_bucket is match('([a-z0-9][a-z0-9-]{2,62})?$') }}"
    - rule: aws_backup_undo_days must be at least 1.
      is_valid: "{{ aws_backup_undo_days | int >= 1 }}"
    - rule: aws_instance_profile needs aws_service_ids, because the brokers have the profile for aws_backup_bucket.
      is_valid: "{{ aws_instance_profile == '' or aws_backup_bucket == '' or aws_service_ids != [] }}"
    - rule: aws_volumes must be from 1 to 16, and aws_volume_gb at least 4.
      is_valid: "{{ 1 <= aws_volumes | int <= 16 and aws_volume_gb | int >= 4 }}"
    - rule: aws_system must be amazon-linux, debian or ubuntu, and aws_architecture x86_64 or arm64.
      is_valid: "{{ aws_system in aws_systems and aws_architecture in ['x86_64', 'arm64'] }}"
    - rule: aws_instance_type must be a type with NVMe volumes, such as t3.small or m7i.large.
      is_valid: "{{ aws_instance_type is not match('(t[12]|[mcr][1-4]|[id]2|i3|h1|x1e?)[.]') }}"
    - rule: brokers_per_host must be at most 4, because the security groups open the ports of four brokers.
      is_valid: "{{ brokers_per_host | default(1) | int <= 4 }}"
    - rule: --check is not supported, because each step needs the resources of the previous one.
      is_valid: "{{ not ansible_check_mode }}"
  vars:
    cidr: ([0-9]{1,3}[.]){3}[0-9]{1,3}/[0-9]{1,2}$

- name: Find the existing resources
  ansible.builtin.import_tasks: find.yml

- name: Plan the changes
  ansible.builtin.import_tasks: plan.yml

# The bucket comes first, because only its creation shows whether its name is available.
- name: Prepare the backup
  when: aws_backup_bucket != ''
  block:
    - name: Check the bucket and the instance profiles
      ansible.builtin.include_tasks: backup-check.yml

    - name: Create the bucket
      ansible.builtin.include_tasks: backup-bucket.yml
      when: not aws_backup_read_only | bool

    - name: Create the instance profile
      ansible.builtin.include_tasks: backup-role.yml

- name: Create the network
  ansible.builtin.import_tasks: network.yml

- name: Create the hosts
  ansible.builtin.import_tasks: instances.yml
