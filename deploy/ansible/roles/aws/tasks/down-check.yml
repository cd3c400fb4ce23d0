---
# Finds everything that would stop the deletion halfway, or that depends on the cluster's network. Changes nothing.

- name: Find the protected instances, and other VPCs that use the hosted zone
  aws_calls:
    calls: >-
      {%- set calls = [] -%}
      {%- for instance in aws_old_instances -%}
      {%- set _ = calls.append({
        'name': 'describe_instance_attribute',
        'with': {'InstanceId': instance.instance_id, 'Attribute': 'disableApiTermination'},
        'select': "DisableApiTermination.Value && ['the termination protection of " ~ instance.instance_id ~ "']",
      }) -%}
      {%- endfor -%}
      {%- for zone in aws_dns_zones if aws_old_network -%}
      {%- set _ = calls.append({
        'service': 'route53',
        'name': 'get_hosted_zone',
        'with': {'Id': zone.id},
        'select': "VPCs[?VPCId!='" ~ aws_vpc_id ~ "'].join(' ', ['the association of the hosted zone with', VPCId])",
      }) -%}
      {%- endfor -%}
      {{ calls }}
  register: aws_protected

- name: Find the resources of others in the network
  aws_calls:
    calls:
      - name: describe_instances
        with: &in_vpc {Filters: [{Name: vpc-id, Values: ["{{ aws_vpc_id }}"]}]}
        select: Reservations[].Instances[] | [?State.Name!='terminated' && !{{ aws_is_own }}].InstanceId
      # Load balancers, databases and other services appear in a VPC as interfaces without an instance.
      - name: describe_network_interfaces
        with: *in_vpc
        select: >-
          NetworkInterfaces[?!(Attachment.InstanceId)
          || Attachment.DeviceIndex > `0` && !(Attachment.DeleteOnTermination)].NetworkInterfaceId
      # The default security group, the main route table and the default network ACL are part of the VPC.
      - name: describe_security_groups
        with: *in_vpc
        select: SecurityGroups[?GroupName!='default' && !{{ aws_is_own }}].GroupId
      - name: describe_route_tables
        with: *in_vpc
        select: RouteTables[?!(Associations[?Main]) && !{{ aws_is_own }}].RouteTableId
      - name: describe_network_acls
        with: *in_vpc
        select: NetworkAcls[?!IsDefault].NetworkAclId
      - name: describe_subnets
        with: *in_vpc
        select: Subnets[?!{{ aws_is_own }}].SubnetId
      - name: describe_nat_gateways
        with: *in_vpc
        select: NatGateways[?!contains({{ gone }}, State) && !{{ aws_is_own }}].NatGatewayId
      - name: describe_vpc_endpoints
        with: *in_vpc
        select: VpcEndpoints[?!contains({{ gone }}, State) && !{{ aws_is_own }}].VpcEndpointId
      - name: describe_internet_gateways
        select: InternetGateways[?(Attachments[?VpcId=='{{ aws_vpc_id }}']) && !{{ aws_is_own }}].InternetGatewayId
      - name: describe_egress_only_internet_gateways
        select: EgressOnlyInternetGateways[?Attachments[?VpcId=='{{ aws_vpc_id }}']].EgressOnlyInternetGatewayId
      - name: describe_vpn_gateways
        select: VpnGateways[?VpcAttachments[?VpcId=='{{ aws_vpc_id }}' && State!='detached']].VpnGatewayId
      - name: describe_vpc_peering_connections
        select: >-
          VpcPeeringConnections[?contains([AccepterVpcInfo.VpcId, RequesterVpcInfo.VpcId], '{{ aws_vpc_id }}')
          && !contains({{ gone }}, Status.Code)].VpcPeeringConnectionId
  register: aws_foreign
  when: aws_old_network | length > 0
  vars:
    gone: "'deleted failed rejected expired'"

- name: List the cluster's own parts of the network
  aws_calls:
    calls:
      - name: describe_vpc_endpoints
        with: *in_vpc
        select: VpcEndpoints[?State!='deleted' && {{ aws_is_own }}].VpcEndpointId
      - name: describe_route_tables
        with: *in_vpc
        select: RouteTables[?!(Associations[?Main]) && {{ aws_is_own }}].RouteTableId
      - name: describe_nat_gateways
        with: *in_vpc
        select: >-
          NatGateways[?State!='deleted' && State!='failed' && {{ aws_is_own }}].{id: NatGatewayId,
          interfaces: NatGatewayAddresses[].NetworkInterfaceId}
      - name: describe_security_groups
        with: *in_vpc
        select: sort_by(SecurityGroups, &GroupName)[?GroupName!='default' && {{ aws_is_own }}].GroupId
      - name: describe_subnets
        with: *in_vpc
        select: Subnets[?{{ aws_is_own }}].CidrBlock
  register: aws_found_parts
  when: aws_old_network | length > 0

- name: Check that everything can be deleted
  ansible.builtin.assert:
    that: obstacles | length == 0
    fail_msg: >-
      Nothing was deleted, and the cluster is still billed. Remove these, which do not belong to it, and run the
      playbook again: {{ obstacles | join(', ') }}.{{ ' To delete only the hosts, add -e aws_keep_network=true.'
      if aws_old_network else '' }}
    quiet: true
  vars:
    obstacles: >-
      {%- set ids = aws_protected.found | flatten -%}
      {%- for volume in aws_old_volumes -%}
      {%- for attachment in volume.attachment_set
        if attachment.instance_id not in aws_old_instances | map(attribute='instance_id') | list -%}
      {%- set _ = ids.append('the attachment of ' ~ volume.id ~ ' to ' ~ attachment.instance_id) -%}
      {%- endfor -%}
      {%- endfor -%}
      {%- if aws_old_network -%}
      {%- set own = aws_parts.nats | map(attribute='interfaces') | flatten -%}
      {%- set _ = ids.extend(aws_foreign.found | flatten | reject('in', own)) -%}
      {%- set _ = ids.extend(aws_records | reject('in', aws_old_records) | map(attribute='name')) -%}
      {%- endif -%}
      {{ ids }}
