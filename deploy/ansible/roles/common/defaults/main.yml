---
# Variables shared by all roles. Set them in the inventory or in group_vars.

# Id of this host's coordinator and of its first broker. Default: the host's position in the inventory.
node_id: "{{ naru_hosts.index(inventory_hostname) + 1 }}"
naru_hosts: "{{ (groups.coordinators + groups.brokers) | unique }}"
# The inventory for AWS lists the hosts by instance id. A new instance must not change the settings of all nodes.
coordinator_hosts: "{{ groups.coordinators | sort if 'naru_aws' in groups else groups.coordinators }}"
# Name or address at which clients and other nodes reach this host.
advertised_host: "{{ inventory_hostname }}"

# Numeric ids of the user and the group naru, by which NFS grants access. By default, each host chooses its own.
naru_uid: ""
naru_gid: ""

# Mount points or directories for data. The brokers receive them in turn, and a new coordinator uses the first.
data_dirs: [/data/naru]
# Empty devices to format and mount: [{device: /dev/disk/by-id/…, mount: /data/naru/disk1}]. No other device is
# formatted. An entry for an instance store also needs `instance_store: true`.
format_disks: []
disk_free_min_mb: 2048

# "tls" enables encryption and authentication, and "plaintext" disables both. By default, a new cluster uses tls and an
# installed cluster keeps its mode.
security: ""
# The stage of the migration to TLS, as described in secure.yml. A new cluster defaults to plaintext if it has
# custom listeners.
security_stage: >-
  {{ security_found if security_found | int >= 0 else 4 if security == 'tls' else 0 if security == 'plaintext'
     or 'listeners' in broker_settings | default({}) else 4 }}
# Directory on the control machine for the certificates, the keys and the password of the user admin.
security_dir: "{{ ansible_inventory_sources | first | dirname }}/{{ cluster_name }}-security"
# Additional names and addresses for a host's certificates, such as a load balancer.
certificate_names: []
# Password of the user admin. Default: a random password.
admin_password: ""
# The token with which Prometheus reads the metrics that name topics. The lookup creates its file.
metrics_token: "{{ lookup('stored_password', security_dir ~ '/metrics-token') }}"
uses_metrics_token: "{{ security_stage | int >= 3 }}"

# Where the cluster is backed up: s3://BUCKET/PREFIX, or the path of a mount that all brokers share.
backup_url: >-
  {{ 's3://' ~ aws_backup_bucket ~ '?region=' ~ aws_backup_region | default(ec2_placement.availability_zone[:-1])
     if aws_backup_bucket | default('') else '' }}
# Variables for AWS's library, such as AWS_ACCESS_KEY_ID. A host with an instance profile needs none.
backup_environment: {}
# The directory or the bucket with its prefix, in the form in which two URLs are compared.
backup_location: "{{ backup_url | regex_replace(backup_url_decoration, '') }}"
backup_url_decoration: ^file://|/*([?].*)?$
# Options of `naru backup restore`, such as --at=TIME. Only restore.yml sets is_restoring.
restore_options: ""
is_restoring: false

# Time allowed for a node to open its ports, and time allowed for it to become ready or safe to stop.
start_seconds: 90
wait_seconds: 600
# Throttle per broker while partitions are reassigned.
move_bytes_per_second: 50000000
# Restarts nodes even if nothing has changed.
restart_all: false
# Each of these overrides one refusal. Set them with -e for one run; see docs/operations/ansible-checks.md.
allow_unlisted_nodes: false
replace_ca: false
reuse_security_dir: false
give_up_dirs: []
allow_settings: ""

# An empty bind address covers IPv4 and IPv6.
all_interfaces: ""
# Bind address of the HTTP ports (metrics, health and console). Prometheus and browsers must be able to reach it.
http_host: >-
  {{ all_interfaces if groups.monitoring | default([]) or broker_has_console | default(false) | bool else '127.0.0.1' }}
coordinator_http_port: 9405

# The services that connect.yml installs. `port` has the REST API, and `http_port` is for health checks and metrics.
naru_services:
  connect: {members: "{{ groups.connect | default([]) }}", port: 8083, http_port: 9406, health: health}
  schema-registry: {members: "{{ groups.schema_registry | default([]) }}", port: 8081, http_port: 9407, health: readyz}
