---
# Every resource is deleted by the id under which it was found. An interrupted run can be repeated.

- name: Find the existing resources
  ansible.builtin.import_tasks: find.yml

- name: Select the resources to delete
  ansible.builtin.set_fact:
    aws_old_instances: "{{ aws_instances | selectattr('tags.naru:node-id', 'match', id ~ '$') | list }}"
    aws_old_volumes: "{{ aws_found_volumes.volumes | selectattr('tags.naru:node-id', 'match', id ~ '$') | list }}"
    # Records have no tags, so they are recognized by their names.
    aws_old_records: "{{ aws_records | selectattr('type', 'equalto', 'A') | selectattr('name', 'match', own) | list }}"
    aws_old_network: >-
      {{ (aws_found_vpcs.vpcs + aws_dns_zones) | map(attribute='id') | list
         + aws_found_addresses.addresses | map(attribute='public_ip') | list
         if aws_only_node is undefined and not aws_keep_network | bool else [] }}
    aws_old_roles: "{{ [aws_backup_role] if aws_only_node is undefined and aws_cluster_tag in aws_role.tags else [] }}"
  vars:
    id: "{{ '[0-9]+' if aws_only_node is undefined else aws_only_node | int }}"
    own: >-
      (node-{{ id }}{{ '|bastion' if aws_only_node is undefined else '' }})[.]{{
      aws_dns_zones | map(attribute='name') | first | default('') | regex_escape }}$

- name: Check that the single host can be deleted
  ansible.builtin.assert:
    that:
      - aws_only_node | int > aws_vpc.tags['naru:coordinators'] | default(0) | int
      - aws_old_instances | rejectattr('state.name', 'in', ['stopped', 'shutting-down']) | list == []
    fail_msg: >-
      Nothing was deleted. aws_only_node must be the id of a stopped host that has no coordinator. Follow "Remove a
      host" in docs/operations/aws.md.
    quiet: true
  when: aws_only_node is defined

- name: List the resources to delete
  ansible.builtin.debug:
    msg:
      cluster: "{{ aws_cluster }} in {{ aws_cluster_region }}"
      instances: "{{ aws_old_instances | map(attribute='tags.naru:host') | sort }}"
      data volumes: "{{ aws_old_volumes | map(attribute='id') | list }}"
      DNS names: "{{ aws_old_records | map(attribute='name') | list }}"
      network: "{{ aws_old_network }}"
      roles: "{{ aws_old_roles }}"

- name: Report that the backup is kept
  ansible.builtin.debug:
    msg: The bucket {{ aws_backup_bucket }} is kept, and AWS bills it until you delete it.
  when: aws_backup_bucket != '' and aws_only_node is undefined

- name: Check that everything can be deleted
  ansible.builtin.import_tasks: down-check.yml

- name: Stop if there is nothing to delete
  ansible.builtin.meta: end_play
  when: >-
    ansible_check_mode | bool
    or aws_old_instances + aws_old_volumes + aws_old_records + aws_old_network + aws_old_roles == []

- name: Ask for confirmation
  ansible.builtin.pause:
    prompt: This deletes the resources above with all their data. Type '{{ aws_cluster }}' to continue
  register: aws_answer
  when: delete_all_data_of is undefined

- name: Check the confirmation
  ansible.builtin.assert:
    that: delete_all_data_of | default(aws_answer.user_input) | default('') == aws_cluster
    fail_msg: Nothing was deleted. Enter '{{ aws_cluster }}', or pass -e delete_all_data_of={{ aws_cluster }}.
    quiet: true

# With an empty list of ids, the module would select instances by its default filters.
- name: Terminate the instances
  amazon.aws.ec2_instance:
    state: absent
    instance_ids: "{{ aws_old_instances | map(attribute='instance_id') | list }}"
  when: aws_old_instances | length > 0

# AWS detaches a volume shortly after its instance has terminated.
- name: Delete the data volumes
  amazon.aws.ec2_vol:
    state: absent
    id: "{{ item }}"
  loop: "{{ aws_old_volumes | map(attribute='id') | list }}"
  register: aws_deleted
  until: aws_deleted is succeeded
  retries: 6
  delay: 10

- name: Delete the DNS names
  amazon.aws.route53:
    state: absent
    hosted_zone_id: "{{ aws_dns_zones[0].id | basename }}"
    record: "{{ item.name }}"
    type: A
    ttl: "{{ item.ttl }}"
    value: "{{ item.resource_records | map(attribute='value') | list }}"
  loop: "{{ aws_old_records }}"
  loop_control:
    label: "{{ item.name }}"

- name: Delete the network
  ansible.builtin.include_tasks: down-network.yml
  when: aws_old_network | length > 0

# This is last, because IAM refuses to delete a role to which the operator has added policies.
- name: Delete the instance profile and the role of the brokers
  aws_calls:
    calls:
      - service: iam
        name: remove_role_from_instance_profile
        with: {InstanceProfileName: "{{ item }}", RoleName: "{{ item }}"}
        absent: NoSuchEntity
      - {service: iam, name: delete_instance_profile, with: {InstanceProfileName: "{{ item }}"}, absent: NoSuchEntity}
      - service: iam
        name: delete_role_policy
        with: {RoleName: "{{ item }}", PolicyName: backup}
        absent: NoSuchEntity
      - {service: iam, name: delete_role, with: {RoleName: "{{ item }}"}}
  loop: "{{ aws_old_roles }}"
