---
# The inventory of a cluster on AWS. aws-up.yml and aws-down.yml also read the region and the cluster's name from it.
# For another cluster, copy it to a file whose name ends in aws_ec2.yml. See docs/operations/aws.md.
plugin: amazon.aws.aws_ec2
regions: [ap-northeast-2]
filters:
  tag:naru:cluster: naru
  # A stopped instance is still a member of the cluster.
  instance-state-name: [pending, running, stopping, stopped]

hostnames: ["tag:naru:host"]
hostvars_prefix: ec2_
strict: true

# The remaining values are Jinja expressions. The name of the variable with the tags depends on the plugin's version.
compose:
  naru_version: "'0.10.0'"
  cluster_name: (ec2_tags | default(ec2_ec2_tags))['naru:cluster']
  node_id: (ec2_tags | default(ec2_ec2_tags))['naru:node-id'] | int
  coordinators_expected: (ec2_tags | default(ec2_ec2_tags))['naru:coordinators'] | int
  is_for_services: (ec2_tags | default(ec2_ec2_tags))['naru:services'] is defined
  zone: ec2_placement.availability_zone
  ansible_user: (ec2_tags | default(ec2_ec2_tags))['naru:user']
  ansible_host: ec2_public_ip_address | default(ec2_private_ip_address)

groups:
  naru_aws: "true"
  bastion: node_id | int == 0
  monitoring: node_id | int == 0
  coordinators: 0 < node_id | int <= coordinators_expected | int
  brokers: node_id | int > 0 and not is_for_services
  # connect: node_id | int in [2, 3]
  # schema_registry: node_id | int in [1, 2]
