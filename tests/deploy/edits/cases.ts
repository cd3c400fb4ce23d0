/** What an operator may do to each variable of an installed cluster. cases.test.ts fails if a variable has no edit. */
import type { Edit } from './edit.ts';

const leaves = (node: string, from: string, to: string): RegExp =>
  new RegExp(`${node} has data in ${from}, but the inventory gives it ${to}`);

const refusedBySite: readonly Edit[] = [
  {
    set: { data_dirs: ['/data/naru/disk1', '/data/naru/disk2'] },
    refused: new RegExp(
      `${leaves('coordinator', '/data/naru/coordinator', '/data/naru/disk1/coordinator').source}; ` +
        leaves('broker-1', '/data/naru/broker-1', '/data/naru/disk1/broker-1, /data/naru/disk2/broker-1').source,
    ),
  },
  { set: { coordinator_dir: '/srv/c' }, refused: leaves('coordinator', '/data/naru/coordinator', '/srv/c') },
  ...inBatch('overrides', [
    { set: { coordinator_settings: { 'data.dir': '/srv/c' } }, refused: leaves('coordinator', '\\S+', '/srv/c') },
    { set: { broker_settings: { 'log.dirs': '/srv/b' } }, refused: leaves('broker-2', '\\S+', '/srv/b') },
  ]),
  ...inBatch('kinds', [
    { set: { data_dirs: '/data/naru' }, refused: /data_dirs must be a list/ },
    { set: { give_up_dirs: '/data/naru' }, refused: /give_up_dirs must be a list/ },
    { set: { broker_settings: null }, refused: /broker_settings must map names to values/ },
    { set: { broker_heap_mb: '2G' }, refused: /broker_heap_mb must be auto or a number/ },
    { set: { coordinator_memory_max: 2048 }, refused: /coordinator_memory_max must be a size with a unit/ },
    { set: { start_seconds: '2m' }, refused: /start_seconds must be a number/ },
    { set: { is_restoring: true }, refused: /only restore.yml sets it/ },
  ]),
  ...inBatch('protected settings', [
    { set: { http_host: '10.73.0.11' }, refused: /changes metrics.host .* connect to 127.0.0.1/ },
    { set: { replication_factor: 5 }, refused: /changes default.replication.factor in \S+ from '3' to '5'/ },
    { set: { coordinator_settings: { 'node.id': 9, 'client.port': 2182 } }, refused: /node.id .* client.port / },
    {
      set: { broker_settings: { 'broker.id': 9, listeners: 'PLAINTEXT://:9092', 'sasl.enabled.mechanisms': 'PLAIN' } },
      refused: /allow_settings=\S*broker.id,listeners,\S*sasl.enabled.mechanisms/,
    },
  ]),
  { set: { broker_settings: { 'super.users': 'User:admins' } }, refused: /changes super.users .* need User:admin/ },
  ...inBatch('ids', [
    { set: { naru_uid: 4242 }, refused: /naru_uid is 4242, but/ },
    { set: { naru_gid: 4242 }, refused: /naru_gid is 4242, but/ },
  ]),
  { set: { node_id: '{{ inventory_hostname[5] }}0' }, refused: /belongs to coordinator 1 .* specifies 10 / },
  { set: { advertised_host: '10.73.0.9{{ node_id }}' }, refused: /cannot be reached at their new address 10.73.0.91:/ },
  { set: { cluster_name: 'other' }, refused: /belongs to the cluster 'naru'/ },
  { set: { cluster_name: undefined }, refused: /Set cluster_name/ },
  { set: { naru_version: '99.0.0' }, refused: /naru-99.0.0-\S+ does not exist/ },
  { set: { naru_version: undefined }, refused: /Set naru_version/ },
  { set: { naru_release: '/etc/hosts' }, refused: /installed from an archive that differs/ },
  { set: { node_included: false }, refused: /needs Node 24/ },
  { set: { disk_free_min_mb: 1e9 }, refused: /1000000000 MB is required/ },
  { set: { format_disks: [{ device: '/dev/disk/by-id/absent', mount: '/data/naru' }] }, refused: /does not exist/ },
  { set: { security: 'plaintext' }, refused: /Remove security=plaintext/ },
  { set: { security_stage: 0 }, refused: /in security stage 4, but the inventory sets security_stage to 0/ },
  { set: { security_dir: '/absent' }, refused: /\/absent is not on this machine/ },
  { set: { backup_url: 'https://example.com' }, refused: /backup_url must be s3/ },
];

const appliedBySite: readonly Edit[] = [
  {
    set: { data_dirs: ['/data/second', '/data/naru/'] },
    shows: /^log.dirs=\/data\/naru\/\/broker-1,\/data\/second/m,
    removal: leaves('broker-2', '/data/second/broker-2', '/data/naru/broker-2'),
  },
  {
    set: { brokers_per_host: '{{ 2 if inventory_hostname == groups.brokers[0] else 1 }}' },
    shows: /^broker.id=101$/m,
    removal: /belongs to broker 101/,
  },
  { set: { broker_settings: { 'super.users': 'User:ops;User:admin' } }, shows: /^super.users=User:ops;User:admin$/m },
  { set: { coordinator_settings: { 'log.level': 'warn' } }, shows: /^log.level=warn$/m },
  { set: { advertised_host: '10.73.0.1{{ inventory_hostname[5] }}' }, shows: /CLIENTS:\/\/10.73.0.11:9094/ },
  { set: { certificate_names: ['balancer.example.com'] }, shows: /DNS:balancer.example.com/, lasts: true },
  { set: { zone: undefined }, shows: /^broker.rack=naru-1/m },
  { set: { node_id: undefined } },
  { set: { replication_factor: 2 }, shows: /^default.replication.factor=2$/m },
  { set: { admin_password: 'a "new" password' }, shows: /a "new" password/, lasts: true },
  { set: { metrics_token: 'a-token-of-the-operator' }, shows: /a-token-of-the-operator/ },
  { set: { broker_heap_mb: 600 }, shows: /max-old-space-size=600/ },
  { set: { coordinator_heap_mb: 500 }, shows: /max-old-space-size=500/ },
  { set: { broker_memory_max: '3G' }, shows: /MemoryMax=3G/ },
  { set: { coordinator_memory_max: '2G' }, shows: /MemoryMax=2G/ },
  { set: { http_host: '0.0.0.0' }, shows: /^metrics.host=0.0.0.0$/m },
  { set: { all_interfaces: '0.0.0.0' }, shows: /^listen.host=0.0.0.0$/m },
  { set: { coordinator_http_port: 9505 }, shows: /^metrics.port=9505$/m },
  { set: { coordinator_hosts: '{{ groups.coordinators | reverse | list }}' }, shows: /^members=3@/m },
  { set: { backup_environment: { AWS_REGION: 'eu-west-1' } }, shows: /EnvironmentFile=/ },
  { set: { backup_location: '/srv/backup' }, shows: /ReadWritePaths=-\/srv\/backup/ },
  { set: { naru_services: { connect: { members: ['naru-1.example.com'], port: 8083 } } }, shows: /connect.url=/ },
  {
    set: { apply_file: 'cluster.yaml', apply_passwords: { declared: 'secret' }, apply_options: '--allow-data-loss' },
    shows: /user-principal 'declared'/,
    lasts: true,
  },
  // These have no visible effect on a healthy cluster whose release is installed, and must not have a harmful one.
  { set: { security: 'tls', uses_metrics_token: true, naru_hosts: '{{ groups.brokers }}' } },
  { set: { naru_releases: '/absent', naru_release_sha256: '0', broker_default_count_max: 2 } },
  { set: { start_seconds: 120, wait_seconds: 120, move_bytes_per_second: 1000 } },
  { set: { restore_options: '--at=2026-01-01T00:00Z', backup_url_decoration: '/$' } },
  { set: { restart_all: true, coordinators_are_new: true, allow_unlisted_nodes: true, accept_damage: true } },
  { set: { replace_ca: true, reuse_security_dir: true, give_up_dirs: ['/data/unused'], allow_settings: 'listeners' } },
];

const ofConnect: readonly Edit[] = [
  ...inBatch('topics', [
    {
      set: { connect_settings: { 'config.storage.topic': 'a', 'offset.storage.topic': 'b' } },
      refused: /from 'connect-configs' to 'a'.* from 'connect-offsets' to 'b'/,
    },
    { set: { schema_registry_settings: { 'kafkastore.topic': 'c' } }, refused: /from '_schemas' to 'c'/ },
  ]),
  { set: { connect_plugins: '/absent.tar.gz' }, refused: /is not a readable file/ },
  { set: { connect_settings: { 'offset.flush.interval.ms': 5000 } }, shows: /^offset.flush.interval.ms=5000$/m },
  { set: { schema_registry_settings: { 'schema.compatibility.level': 'full' } }, shows: /compatibility.level=full/ },
  { set: { connect_secrets: { database: 'secret' } }, shows: /^database=secret$/m },
  { set: { connect_memory_max: '1500M' }, shows: /MemoryMax=1500M/ },
  { set: { schema_registry_memory_max: '600M' }, shows: /MemoryMax=600M/ },
];

/** The mirror has only version 1 of each program. */
const ofMonitoring: readonly Edit[] = [
  ...['prometheus', 'alertmanager', 'node_exporter', 'grafana'].map((program) => ({
    set: { [`${program}_version`]: '2' },
    refused: new RegExp(`${program}-2`),
  })),
  { set: { monitoring_uses_packages: true }, refused: /Restore monitoring_uses_packages/ },
  { set: { alert_webhook_url: 'example.com' }, refused: /must be a URL/ },
  { set: { alert_webhook_url: 'http://10.73.0.1/alerts' }, shows: /10.73.0.1\/alerts/ },
  { set: { prometheus_host: '0.0.0.0' }, shows: /listen-address=0.0.0.0:9090/ },
  { set: { monitoring_installs_grafana: false, monitoring_mirror: 'http://10.73.0.1/other' } },
  { set: { monitoring_files: '{{ playbook_dir }}/../monitoring/' } },
  { set: { monitoring_dir: '/etc/naru-other' }, batch: 'directory', shows: /naru-other/, lasts: true },
];

const ofAws: readonly Edit[] = [
  ...inBatch('fixed', [
    { set: { aws_vpc_cidr: '10.43.0.0/16' }, refused: /aws_vpc_cidr set to 10.42.0.0/ },
    { set: { aws_domain: 'other.internal' }, refused: /aws_domain set to naru.internal/ },
    { set: { aws_coordinators: 1 }, refused: /aws_coordinators set to 3/ },
    { set: { aws_zones: [...'bcd'].map((zone) => `ap-northeast-2${zone}`) }, refused: /aws_zones set to/ },
  ]),
  ...inBatch('invalid', [
    { set: { aws_ssh_cidrs: [] }, refused: /aws_ssh_cidrs must list/ },
    { set: { aws_ssh_key: '/absent' }, refused: /aws_ssh_key must name a key pair/ },
    { set: { aws_node_ids: [1, 2] }, refused: /aws_node_ids must list/ },
  ]),
  { set: { aws_node_ids: [1, 2, 3, 4] }, shows: /node-4/, removal: /has the hosts 4, which/ },
  { set: { aws_service_ids: [11], aws_instance_profile: 'connect' }, shows: /node-11/, removal: /has the hosts 11,/ },
  { set: { aws_ssh_cidrs: ['203.0.113.8/32'] }, shows: /203.0.113.8/ },
  { set: { aws_client_cidrs: ['10.7.0.0/16'] }, shows: /10.7.0.0/ },
  { set: { aws_volumes: 3 }, shows: /xvdcc/, lasts: true },
  { set: { aws_volume_gb: 123, aws_volume_iops: 4000, aws_volume_throughput: 250 }, shows: /"Size":123/, lasts: true },
  { set: { aws_instance_type: 'm7i.xlarge', aws_bastion_type: 't3.medium' }, shows: /m7i.xlarge/, lasts: true },
  {
    set: { aws_backup_bucket: 'saved', aws_backup_region: 'ap-northeast-2', aws_backup_undo_days: 77 },
    shows: /"NoncurrentDays":77/,
    lasts: true,
  },
  { set: { aws_system: 'debian', aws_s3_endpoint: false } },
  { set: { aws_backup_read_only: false, aws_checks_release: false, aws_keep_network: true } },
  // A run that creates no instance does not look at the image.
  { set: { aws_image_id: 'ami-00000000', aws_architecture: 'arm64' }, batch: 'image' },
];

/** The edits by the playbook that reads their variables. */
export const edits: Readonly<Record<'site' | 'connect' | 'monitoring' | 'aws-resources', readonly Edit[]>> = {
  site: [...refusedBySite, ...appliedBySite],
  connect: ofConnect,
  monitoring: ofMonitoring,
  'aws-resources': ofAws,
};

function inBatch(batch: string, members: readonly Edit[]): Edit[] {
  return members.map((edit) => ({ ...edit, batch }));
}
