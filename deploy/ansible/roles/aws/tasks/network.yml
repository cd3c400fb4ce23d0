---
- name: Create the VPC
  amazon.aws.ec2_vpc_net:
    name: "{{ aws_cluster }}"
    vpc_id: "{{ aws_vpc.id | default(omit) }}"
    multi_ok: "{{ not aws_vpc }}"
    cidr_block: "{{ aws_vpc_cidr }}"
    dns_support: true
    dns_hostnames: true
    tags: "{{ aws_tags | combine(aws_fixed_tags) }}"
    purge_tags: false
  register: aws_network

- name: Create a private subnet in each zone, and a public subnet
  amazon.aws.ec2_vpc_subnet:
    vpc_id: "{{ aws_network.vpc.id }}"
    az: "{{ aws_chosen_zones[index % 3] }}"
    cidr: "{{ aws_vpc_cidr | replace('.0.0/16', '.' ~ 16 * index ~ '.0/20') }}"
    map_public: "{{ item == 'public' }}"
    tags: "{{ aws_tags | combine({'Name': aws_cluster ~ '-' ~ item}) }}"
    purge_tags: false
  loop: [private-1, private-2, private-3, public]
  loop_control:
    index_var: index
  register: aws_subnets

- name: Create the internet gateway
  amazon.aws.ec2_vpc_igw:
    vpc_id: "{{ aws_network.vpc.id }}"
    tags: "{{ aws_tags }}"
    purge_tags: false
  register: aws_internet

- name: Allocate the address of the NAT gateway
  amazon.aws.ec2_eip:
    in_vpc: true
    tags: "{{ aws_tags }}"
  register: aws_address
  when: aws_found_addresses.addresses | length == 0

- name: Find the NAT gateway
  amazon.aws.ec2_vpc_nat_gateway_info:
    filters: {subnet-id: "{{ aws_subnets.results[3].subnet.id }}", state: [pending, available]}
  register: aws_nats

# The hosts use this gateway for updates, connectors for external systems, and brokers for a store outside the region.
- name: Create the NAT gateway
  amazon.aws.ec2_vpc_nat_gateway:
    subnet_id: "{{ aws_subnets.results[3].subnet.id }}"
    allocation_id: "{{ (aws_found_addresses.addresses + [aws_address])[0].allocation_id }}"
    tags: "{{ aws_tags }}"
    wait: true
  register: aws_nat
  when: aws_nats.result | length == 0

# Routes and subnets that the operator has added, for example for a VPN, are kept.
- name: Create the route tables
  amazon.aws.ec2_vpc_route_table:
    vpc_id: "{{ aws_network.vpc.id }}"
    subnets: "{{ aws_subnets.results | selectattr('item', 'match', item) | map(attribute='subnet.id') | list }}"
    routes:
      - dest: 0.0.0.0/0
        gateway_id: >-
          {{ aws_internet.gateway_id if item == 'public' else (aws_nats.result + [aws_nat])[0].nat_gateway_id }}
    tags: "{{ aws_tags | combine({'Name': aws_cluster ~ '-' ~ item}) }}"
    purge_routes: false
    purge_subnets: false
    purge_tags: false
  loop: [private, public]
  register: aws_tables

# A route table can have only one endpoint for S3, and the operator may have created it.
- name: Find the endpoint for S3
  aws_calls:
    calls:
      - name: describe_vpc_endpoints
        with: {Filters: [{Name: vpc-id, Values: ["{{ aws_network.vpc.id }}"]}]}
        select: VpcEndpoints[?ServiceName=='{{ aws_s3_service }}' && State!='deleted'].RouteTableIds[]
  register: aws_s3_tables
  when: aws_s3_endpoint | bool

# The endpoint is free, whereas the NAT gateway bills every byte and fails with its zone.
- name: Create the endpoint for S3
  aws_calls:
    calls:
      - name: create_vpc_endpoint
        with:
          VpcId: "{{ aws_network.vpc.id }}"
          VpcEndpointType: Gateway
          ServiceName: "{{ aws_s3_service }}"
          RouteTableIds: ["{{ aws_tables.results[0].route_table.id }}"]
          TagSpecifications: [{ResourceType: vpc-endpoint, Tags: [{Key: "naru:cluster", Value: "{{ aws_cluster }}"}]}]
  when: aws_s3_endpoint | bool and aws_tables.results[0].route_table.id not in aws_s3_tables.found[0]

- name: Create the security group of the bastion
  amazon.aws.ec2_security_group:
    name: "{{ aws_cluster }}-bastion"
    description: SSH from operators
    vpc_id: "{{ aws_network.vpc.id }}"
    rules:
      - {proto: tcp, ports: [22], cidr_ip: "{{ aws_ssh_cidrs }}"}
    tags: "{{ aws_tags }}"
    purge_tags: false
  register: aws_bastion_group

- name: Create the security group of the nodes
  amazon.aws.ec2_security_group:
    name: "{{ aws_cluster }}-nodes"
    description: Coordinators and brokers
    vpc_id: "{{ aws_network.vpc.id }}"
    rules:
      - {proto: tcp, ports: "{{ aws_client_ports }}", cidr_ip: "{{ aws_client_cidrs }}"}
      - {proto: tcp, ports: "{{ aws_node_ports }}", group_name: "{{ aws_cluster }}-nodes"}
      - {proto: tcp, ports: "{{ aws_bastion_ports }}", group_id: "{{ aws_bastion_group.group_id }}"}
    tags: "{{ aws_tags }}"
    purge_tags: false
  register: aws_node_group

- name: Create the private hosted zone
  amazon.aws.route53_zone:
    zone: "{{ aws_domain }}"
    comment: "{{ aws_dns_comment }}"
    vpc_id: "{{ aws_network.vpc.id }}"
    vpc_region: "{{ aws_cluster_region }}"
    tags: "{{ aws_tags }}"
  register: aws_new_dns
  when: aws_dns_zones | length == 0
