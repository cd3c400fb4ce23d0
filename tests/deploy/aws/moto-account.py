"""
Runs moto on loopback, with additional routes that inspect the account and act as its other users. Each of them returns
all resources of the account. See account.ts.
"""
import json
import logging
import os
import sys
from http.server import BaseHTTPRequestHandler, HTTPServer

import boto3
from moto.ec2.models import elastic_network_interfaces
from moto.ec2.models.elastic_block_store import Volume
from moto.server import ThreadedMotoServer

# AWS returns an empty SnapshotId for a volume that has no snapshot. moto omits the field, which ec2_vol_info requires.
Volume.snapshot_id = property(lambda self: self.origin or "", lambda self, value: setattr(self, "origin", value))
# moto would invent a real public address for the bastion. It receives the address of the test's first host instead.
elastic_network_interfaces.random_public_ip = lambda: sys.argv[2]

REGION = "ap-northeast-2"
endpoint = os.environ["AWS_ENDPOINT_URL"]
logging.getLogger("werkzeug").setLevel(logging.ERROR)
ThreadedMotoServer("127.0.0.1", int(endpoint.rsplit(":")[-1]), verbose=False).start()
ec2, dns, iam, s3 = (boto3.client(name, REGION, endpoint_url=endpoint) for name in ("ec2", "route53", "iam", "s3"))
iam.create_instance_profile(InstanceProfileName="connect")
image = ec2.register_image(Name="host", RootDeviceName="/dev/xvda")["ImageId"]
# The function that removes each obstacle, by the id that aws-down.yml must report.
obstacles = {}
# moto lacks the Free Tier API, so the server of the actions answers its one call.
plan_state = {"accountPlanType": "PAID"}


def resources():
    instances = [one for group in ec2.describe_instances()["Reservations"] for one in group["Instances"]]
    zones = dns.list_hosted_zones()["HostedZones"]
    records = [dns.list_resource_record_sets(HostedZoneId=zone["Id"])["ResourceRecordSets"] for zone in zones]
    return {
        "image": image,
        "instances": [one for one in instances if one["State"]["Name"] != "terminated"],
        "volumes": ec2.describe_volumes()["Volumes"],
        "groups": ec2.describe_security_groups()["SecurityGroups"],
        "records": [record for zone in records for record in zone if record["Type"] == "A"],
        "zones": zones,
        "vpcs": ec2.describe_vpcs()["Vpcs"],
        "subnets": ec2.describe_subnets()["Subnets"],
        "tables": ec2.describe_route_tables()["RouteTables"],
        "gateways": ec2.describe_internet_gateways()["InternetGateways"],
        "nats": [one for one in ec2.describe_nat_gateways()["NatGateways"] if one["State"] != "deleted"],
        "endpoints": [one for one in ec2.describe_vpc_endpoints()["VpcEndpoints"] if one["State"] != "deleted"],
        "obstacles": list(obstacles),
        "addresses": ec2.describe_addresses()["Addresses"],
        "profiles": {
            one["InstanceProfileName"]: [role["RoleName"] for role in one["Roles"]]
            for one in iam.list_instance_profiles()["InstanceProfiles"]
        },
        "roles": {one["RoleName"]: statements_of(one["RoleName"]) for one in iam.list_roles()["Roles"]},
        "buckets": {one["Name"]: settings_of(one["Name"]) for one in s3.list_buckets()["Buckets"]},
    }


def statements_of(role):
    names = iam.list_role_policies(RoleName=role)["PolicyNames"]
    policies = [iam.get_role_policy(RoleName=role, PolicyName=name)["PolicyDocument"] for name in names]
    return [f"{' '.join(one['Action'])} on {one['Resource']}" for policy in policies for one in policy["Statement"]]


def settings_of(bucket):
    def read(call, field):
        try:
            return call(Bucket=bucket).get(field)
        except s3.exceptions.ClientError:
            return None

    return {
        "versioning": read(s3.get_bucket_versioning, "Status"),
        "blocks": read(s3.get_public_access_block, "PublicAccessBlockConfiguration"),
        "rules": read(s3.get_bucket_lifecycle_configuration, "Rules"),
    }


def plan(kind):
    plan_state["accountPlanType"] = kind


def launch(subnet):
    return ec2.run_instances(ImageId=image, MinCount=1, MaxCount=1, SubnetId=subnet)["Instances"][0]["InstanceId"]


def stop(instance):
    ec2.stop_instances(InstanceIds=[instance])


def terminate(instance):
    ec2.terminate_instances(InstanceIds=[instance])


def lookalikes():
    """Creates resources with the names and addresses of the cluster's, without tags and as part of another cluster."""
    other = {"naru:cluster": "naru-2", "naru:node-id": "1", "naru:volume": "1", "naru:host": "node-1.naru.internal"}
    s3.create_bucket(Bucket="foreign", CreateBucketConfiguration={"LocationConstraint": REGION})
    for tags in ({}, other):
        vpc = ec2.create_vpc(CidrBlock="10.42.0.0/16")["Vpc"]["VpcId"]
        subnet = ec2.create_subnet(VpcId=vpc, CidrBlock="10.42.0.0/20")["Subnet"]["SubnetId"]
        names = {
            vpc: "naru",
            subnet: "naru-private-1",
            launch(subnet): "node-1.naru.internal",
            ec2.create_volume(AvailabilityZone=f"{REGION}a", Size=100)["VolumeId"]: "node-1.naru.internal disk1",
            ec2.create_security_group(GroupName="naru-nodes", Description="other", VpcId=vpc)["GroupId"]: "naru-nodes",
            ec2.allocate_address(Domain="vpc")["AllocationId"]: "naru",
        }
        for resource, name in names.items():
            pairs = {**tags, "Name": name}.items()
            ec2.create_tags(Resources=[resource], Tags=[{"Key": key, "Value": value} for key, value in pairs])
        zone = dns.create_hosted_zone(
            Name="naru.internal.",
            CallerReference=vpc,
            VPC={"VPCRegion": REGION, "VPCId": vpc},
            HostedZoneConfig={"PrivateZone": True},
        )["HostedZone"]["Id"]
        record = {"Name": "node-1.naru.internal.", "Type": "A", "TTL": 30, "ResourceRecords": [{"Value": "192.0.2.1"}]}
        change = {"Action": "CREATE", "ResourceRecordSet": record}
        dns.change_resource_record_sets(HostedZoneId=zone, ChangeBatch={"Changes": [change]})


def obstruct(instance):
    """Creates one of each kind of resource that prevents the deletion of the instance or of its VPC."""
    host = ec2.describe_instances(InstanceIds=[instance])["Reservations"][0]["Instances"][0]
    vpc = {"VpcId": host["VpcId"]}
    other = ec2.describe_vpcs(Filters=[{"Name": "is-default", "Values": ["true"]}])["Vpcs"][0]["VpcId"]

    def add(kind, create, delete, **parameters):
        key = f"{kind}Id"
        made = create(**parameters)[kind][key]
        obstacles[made] = lambda: delete(**{key: made})
        return made

    def protect(value):
        ec2.modify_instance_attribute(InstanceId=instance, DisableApiTermination={"Value": value})

    application = launch(host["SubnetId"])
    obstacles[application] = lambda: terminate(application)
    protect(True)
    obstacles[instance] = lambda: protect(False)
    add("NetworkInterface", ec2.create_network_interface, ec2.delete_network_interface, SubnetId=host["SubnetId"])
    add("NetworkAcl", ec2.create_network_acl, ec2.delete_network_acl, **vpc)
    add("RouteTable", ec2.create_route_table, ec2.delete_route_table, **vpc)
    add("Subnet", ec2.create_subnet, ec2.delete_subnet, CidrBlock="10.42.200.0/24", **vpc)
    egress = ec2.create_egress_only_internet_gateway, ec2.delete_egress_only_internet_gateway
    add("EgressOnlyInternetGateway", *egress, **vpc)
    peering = ec2.create_vpc_peering_connection, ec2.delete_vpc_peering_connection
    add("VpcPeeringConnection", *peering, PeerVpcId=other, **vpc)
    vpn = add("VpnGateway", ec2.create_vpn_gateway, lambda **ids: ec2.detach_vpn_gateway(**ids, **vpc), Type="ipsec.1")
    ec2.attach_vpn_gateway(VpnGatewayId=vpn, **vpc)
    endpoints = ec2.create_vpc_endpoint, lambda **ids: ec2.delete_vpc_endpoints(VpcEndpointIds=list(ids.values()))
    add("VpcEndpoint", *endpoints, ServiceName=f"com.amazonaws.{REGION}.dynamodb", VpcEndpointType="Gateway", **vpc)
    group = ec2.create_security_group(GroupName="application", Description="other", **vpc)["GroupId"]
    obstacles[group] = lambda: ec2.delete_security_group(GroupId=group)
    zone = next(one["Id"] for one in dns.list_hosted_zones()["HostedZones"] if one["Config"].get("Comment"))
    association = {"HostedZoneId": zone, "VPC": {"VPCRegion": REGION, "VPCId": other}}
    dns.associate_vpc_with_hosted_zone(**association)
    obstacles[other] = lambda: dns.disassociate_vpc_from_hosted_zone(**association)


def clear(obstacle):
    obstacles.pop(obstacle)()


ACTIONS = {"list": lambda: None, **{one.__name__: one for one in (stop, terminate, lookalikes, obstruct, clear, plan)}}


class Actions(BaseHTTPRequestHandler):
    def do_POST(self):
        action, *arguments = self.path.strip("/").split("/")
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if action:
            ACTIONS[action](*arguments)
        self.send_response_only(200)
        self.end_headers()
        self.wfile.write(json.dumps(resources() if action else plan_state, default=str).encode())


HTTPServer(("127.0.0.1", int(sys.argv[1])), Actions).serve_forever()
