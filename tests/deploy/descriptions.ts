import type { Descriptions } from '../harness/listing.ts';

export const descriptions: Descriptions = {
  checks: 'Playbooks, shell scripts and units, checked with their linters and with systemd',
  ansible: 'The playbooks without hosts: every condition and fact, checks.yml on existing data, the choice of disks',
  container: 'The Compose files, the image with killed and replaced services, and the commands of Testcontainers',
  kubernetes: 'The manifests against schemas and rules, and their pods as processes on a network with only IPv6',
  'kubernetes-to-tls': 'The migration of running pods to TLS while clients write. Not with --short',
  'kubernetes-restore': 'The backup of pods, and their restore onto empty volumes. Not with --short',
  monitoring: 'The files in deploy/monitoring, with a real Prometheus that scrapes a cluster',
  aws: 'aws-up.yml and aws-down.yml create, grow, repair and delete resources in moto, and change no foreign ones',
  'aws-hosts': 'All of aws-up.yml: a sign-in to the console, a further host, an unmounted volume and its alert',
  hosts: 'The playbooks, applied over ssh to hosts that run systemd',
  upgrade: 'The upgrade of hosts from 0.1.0, and their migration to TLS and authentication. Not with --short',
};
