---
# Runs up.yml or down.yml, according to `aws_action`.

- name: Check that the inventory is one for AWS
  ansible.builtin.assert:
    that: aws_inventory_files | length == 1
    fail_msg: Run this playbook with '-i aws_ec2.yml'. That file names the region and the cluster.
    quiet: true

- name: Read the region and the name of the cluster
  ansible.builtin.set_fact:
    aws_cluster: "{{ inventory.filters['tag:naru:cluster'] | default('') }}"
    aws_cluster_region: "{{ [inventory.regions | default([])] | flatten | join(',') }}"
    aws_version_expression: "{{ inventory.compose.naru_version | default('') }}"
    aws_inventory_groups: "{{ inventory.groups | default({}) }}"
  vars:
    inventory: "{{ lookup('ansible.builtin.file', aws_inventory_files[0]) | from_yaml }}"

# A wildcard in the name would select the resources of other clusters.
- name: Check the region and the name of the cluster
  ansible.builtin.assert:
    that:
      - aws_cluster is string and aws_cluster is match('[a-z]([a-z0-9-]{0,30}[a-z0-9])?$')
      - aws_cluster_region is match('[a-z0-9-]+$')
      - cluster_name | default(aws_cluster) == aws_cluster
      - aws_region | default(aws_cluster_region) == aws_cluster_region
    fail_msg: >-
      {{ aws_inventory_files[0] }} names the cluster '{{ aws_cluster }}' in '{{ aws_cluster_region }}'. It must have one
      region, and a name of up to 32 lowercase letters, digits and hyphens in tag:naru:cluster. Set both only in that
      file, and not with the variables cluster_name or aws_region.
    quiet: true

# The plugin creates this group even if there are no instances. Ansible only warns if an inventory cannot be read.
- name: Check that the inventory was read
  ansible.builtin.assert:
    that: "'aws_ec2' in groups"
    fail_msg: >-
      Ansible could not list the instances; the warning above has the cause. Install the collection amazon.aws with
      'pip install ansible boto3', and provide credentials, for example with AWS_PROFILE.
    quiet: true

- name: Work in the region of the cluster
  environment:
    AWS_REGION: "{{ aws_cluster_region }}"
    AWS_DEFAULT_REGION: "{{ aws_cluster_region }}"
  block:
    - name: Create or delete the resources
      ansible.builtin.include_tasks: "{{ aws_action }}.yml"
