---
- name: Create the role of the brokers
  aws_calls:
    calls:
      - service: iam
        name: create_role
        with:
          RoleName: "{{ aws_backup_role }}"
          AssumeRolePolicyDocument: "{{ trust | to_json }}"
          Tags: ["{{ aws_cluster_tag }}"]
  when: aws_role.tags == []
  vars:
    trust:
      Version: "2012-10-17"
      Statement: [{Effect: Allow, Principal: {Service: ec2.amazonaws.com}, Action: "sts:AssumeRole"}]

- name: Give the role access to the bucket
  aws_calls:
    calls:
      - service: iam
        name: put_role_policy
        with:
          RoleName: "{{ aws_backup_role }}"
          PolicyName: backup
          PolicyDocument: "{{ aws_backup_policy | to_json }}"
  when: aws_role.policy != aws_backup_policy

- name: Create the instance profile of the brokers
  aws_calls:
    calls:
      - service: iam
        name: create_instance_profile
        with: {InstanceProfileName: "{{ aws_backup_role }}", Tags: ["{{ aws_cluster_tag }}"]}
  when: aws_role.profile == []

- name: Add the role to the instance profile
  aws_calls:
    calls:
      - service: iam
        name: add_role_to_instance_profile
        with: {InstanceProfileName: "{{ aws_backup_role }}", RoleName: "{{ aws_backup_role }}"}
  when: aws_backup_role not in aws_role.profile.roles | default([])
