import type { Descriptions } from '../harness/listing.ts';

export const descriptions: Descriptions = {
  checks: 'Playbooks, shell scripts and units, checked with their linters and with systemd',
  ansible: 'The playbooks without hosts: conditions and facts, checks.yml on existing data, disks, and apply.yml',
  container: 'The Compose files, the image with killed and replaced services, Testcontainers, and the publishing',
  kubernetes: 'The manifests against schemas and rules. The parts kubernetes-… run on a real Kubernetes',
  'kubernetes-install': 'The installation with the topics and users of a file, and a rollout behind a drained machine',
  'kubernetes-accepted': 'The API server accepts the components, and each overlay over that of every release',
  'kubernetes-lifecycle':
    'An upgrade from 0.6.0, a lost machine, full volumes, a renewal, and a copy through an export',
  'kubernetes-rollout': 'Rollouts with a wrong setting, an interruption, a new volume, and kubectl apply',
  'kubernetes-damage':
    "A rollout stops at the first node on a wrong directory, also with a user's defaults for kubectl",
  'kubernetes-scaling': 'From five brokers to three as the refusals advise, and other counts of coordinators',
  'kubernetes-resume': 'Refused, failed and interrupted rollouts, which their advice completes',
  'kubernetes-gitops': 'Manifests that another tool applies or reverts, a shutdown, and a file of 2,000 topics',
  'kubernetes-sharing': 'A cluster of 0.7.0 with the Secrets of another and a locked-out admin, and its repair',
  'kubernetes-secrets': 'A renewal with a fourth broker, a foreign CA, and the replacement of the CA and the passwords',
  'kubernetes-recovery': 'Stopped nodes, new clients without a majority, and the three recoveries of the coordinators',
  'kubernetes-restore': 'A backup to SeaweedFS, and its restore onto empty volumes',
  'kubernetes-memory': 'Nodes warn and refuse before they reach the memory limits of their containers',
  'kubernetes-to-tls': 'A plaintext cluster, and its migration to TLS while clients write',
  'kubernetes-laptop': 'The single server, and clients behind kubectl port-forward',
  'kubernetes-services': 'Three zones with only IPv6: external clients, Connect, the schema registry and the console',
  monitoring: 'The files in deploy/monitoring, with a real Prometheus that scrapes a cluster',
  aws: 'aws-up.yml and aws-down.yml create, grow, repair and delete resources in moto, and change no foreign ones',
  'aws-hosts': 'All of aws-up.yml: a sign-in to the console, a further host, an unmounted volume and its alert',
  'aws-edits': 'A change of each variable for AWS is refused or keeps all instances and volumes',
  hosts: 'The playbooks, applied over ssh to hosts that run systemd',
  mistakes: 'Lost hosts, foreign keys and --limit on running hosts, and the advice of the refusals. Not with --short',
  damage: 'A run stops at the first broker that loses its data, and continues after the revert. Not with --short',
  disks: 'A move to other disks and a failed disk as in the manual, and unmounted or emptied disks. Not with --short',
  edits: 'A change and a removal of each variable of site.yml is refused or keeps all records. Not with --short',
  'edits-services': 'The same for the variables of connect.yml and monitoring.yml. Not with --short',
  replacement:
    'Each host is powered off and replaced under load, with interruptions and a second fault. Not with --short',
  upgrade: 'The upgrade of hosts from 0.9.1, and their migration to TLS and authentication. Not with --short',
};
