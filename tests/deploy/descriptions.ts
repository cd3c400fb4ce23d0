import type { Descriptions } from '../harness/listing.ts';

export const descriptions: Descriptions = {
  checks: 'Playbooks, shell scripts and units, checked with their linters and with systemd',
  ansible: 'The playbooks without hosts: conditions and facts, checks.yml on existing data, disks, and apply.yml',
  container: 'The Compose files, the image with killed and replaced services, and the commands of Testcontainers',
  kubernetes: 'The manifests against schemas and rules. The parts kubernetes-… run on a real Kubernetes',
  'kubernetes-install': 'The installation with the topics and users of a file, and a rollout behind a drained machine',
  'kubernetes-accepted': 'The API server accepts the components, and each overlay over that of every release',
  'kubernetes-lifecycle':
    'An upgrade from 0.6.0, a lost machine, full volumes, a renewal, and a copy through an export',
  'kubernetes-rollout': 'Rollouts with a wrong setting, an interruption, a new volume, and kubectl apply',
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
  hosts: 'The playbooks, applied over ssh to hosts that run systemd',
  mistakes: 'Lost hosts, foreign keys and --limit on running hosts, and the advice of the refusals. Not with --short',
  upgrade: 'The upgrade of hosts from 0.1.0, and their migration to TLS and authentication. Not with --short',
};
