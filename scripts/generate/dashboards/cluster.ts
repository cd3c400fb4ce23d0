import type { Dashboard, Panel } from './model.ts';
import { allTopics, clusterVariables, inCluster } from './variables.ts';

const health: readonly Panel[] = [
  {
    kind: 'stat',
    title: 'Brokers running',
    unit: 'none',
    queries: { brokers: `count(kafka_server_kafkaserver_brokerstate{${inCluster}} == 3)` },
  },
  {
    kind: 'stat',
    title: 'Coordinators running',
    unit: 'none',
    queries: { coordinators: `count(naru_coordinator_leads{${inCluster}})` },
  },
  {
    kind: 'stat',
    title: 'Partitions without leader',
    help: 'These partitions cannot be written or read.',
    unit: 'none',
    queries: { partitions: `sum(kafka_controller_kafkacontroller_offlinepartitionscount{${inCluster}})` },
    badAt: 1,
  },
  {
    kind: 'stat',
    title: 'Partitions that reject writes',
    help: 'Fewer replicas than min.insync.replicas are in sync.',
    unit: 'none',
    queries: { partitions: `sum(kafka_server_replicamanager_underminisrpartitioncount{${inCluster}})` },
    badAt: 1,
  },
  {
    kind: 'stat',
    title: 'Under-replicated partitions',
    help: 'These partitions are available, but a replica is out of sync. Usually a broker is down or restarting.',
    unit: 'none',
    queries: { partitions: `sum(kafka_server_replicamanager_underreplicatedpartitions{${inCluster}})` },
    warnAt: 1,
  },
  {
    kind: 'stat',
    title: 'Conditions',
    help: 'Problems that nodes report. The table below lists them.',
    unit: 'none',
    queries: { conditions: `sum(naru_condition{${inCluster}})` },
    warnAt: 1,
  },
];

export const cluster: Dashboard = {
  name: 'cluster',
  title: 'Cluster',
  variables: clusterVariables,
  rows: [
    health,
    [
      {
        kind: 'stack',
        title: 'Records written per second',
        unit: 'short',
        queries: {
          '{{instance}}': `sum by (instance) (rate(kafka_server_brokertopicmetrics_messagesin_total{${allTopics}}[$__rate_interval]))`,
        },
      },
      {
        kind: 'graph',
        title: 'Client traffic',
        unit: 'Bps',
        queries: {
          written: `sum(rate(kafka_server_brokertopicmetrics_bytesin_total{${allTopics}}[$__rate_interval]))`,
          read: `sum(rate(kafka_server_brokertopicmetrics_bytesout_total{${allTopics}}[$__rate_interval]))`,
        },
      },
    ],
    [
      {
        kind: 'graph',
        title: 'Produce response time, 95 %',
        help: 'With acks=all, this includes the syncs of all in-sync replicas. The broker dashboard shows the phases.',
        unit: 'ms',
        queries: {
          '{{instance}}': `kafka_network_requestmetrics_totaltimems{${inCluster},request="Produce",quantile="0.95"}`,
        },
      },
      {
        kind: 'graph',
        title: 'Time to sync a disk, 95 %',
        help: 'Every acknowledgement waits for a sync.',
        unit: 's',
        queries: { '{{instance}}': `naru_disk_sync_seconds{${inCluster},quantile="0.95"}` },
        warnAt: 0.25,
      },
    ],
    [
      {
        kind: 'table',
        title: 'Active conditions',
        help: 'naru doctor shows the cause and the fix.',
        unit: 'none',
        queries: { conditions: `naru_condition{${inCluster}} == 1` },
      },
      {
        kind: 'graph',
        title: 'Free space for logs',
        unit: 'bytes',
        queries: { '{{instance}}': `naru_disk_free_bytes{${inCluster}}` },
      },
    ],
    [
      {
        kind: 'graph',
        title: 'Offline data directories',
        unit: 'short',
        queries: { '{{instance}} {{directory}}': `naru_log_dir_offline{${inCluster}}` },
      },
      {
        kind: 'graph',
        title: 'Disk use of each data directory',
        unit: 'percentunit',
        queries: {
          '{{instance}} {{directory}}': `1 - naru_log_dir_free_bytes{${inCluster}} / naru_log_dir_capacity_bytes{${inCluster}}`,
        },
      },
    ],
  ],
};
