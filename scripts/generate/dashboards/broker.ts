import type { Dashboard, Panel } from './model.ts';
import { brokerVariable, clusterVariables, inCluster } from './variables.ts';

const here = `${inCluster},instance=~"$broker"`;

/** The 95th percentile of one phase of request processing. */
function part(name: string, request: string): string {
  return `max(kafka_network_requestmetrics_${name}{${here},request="${request}",quantile="0.95"})`;
}

function parts(title: string, request: string, help: string): Panel {
  const queries = {
    'waits for earlier requests': part('requestqueuetimems', request),
    'is handled': part('localtimems', request),
    'waits for replicas or records': part('remotetimems', request),
    'waits for earlier responses': part('responsequeuetimems', request),
    'is sent': part('responsesendtimems', request),
  };
  return { kind: 'stack', title, help, unit: 'ms', queries };
}

const state: readonly Panel[] = [
  {
    kind: 'stat',
    title: 'State',
    unit: 'none',
    queries: { '{{instance}}': `kafka_server_kafkaserver_brokerstate{${here}}` },
    texts: { 1: 'starts', 2: 'recovers its logs', 3: 'runs', 6: 'moves its leaders away', 7: 'stops' },
  },
  {
    kind: 'stat',
    title: 'Partitions led',
    unit: 'short',
    queries: { '{{instance}}': `kafka_server_replicamanager_leadercount{${here}}` },
  },
  {
    kind: 'stat',
    title: 'Connections',
    unit: 'short',
    queries: { '{{instance}}': `naru_connections{${here}}` },
  },
  {
    kind: 'stat',
    title: 'Uptime',
    unit: 's',
    queries: { '{{instance}}': `time() - process_start_time_seconds{${here}}` },
  },
];

const traffic: readonly Panel[] = [
  {
    kind: 'graph',
    title: 'Bytes',
    unit: 'Bps',
    queries: Object.fromEntries(
      Object.entries({
        'from producers': 'bytesin',
        'to consumers': 'bytesout',
        'from leaders': 'replicationbytesin',
        'to followers': 'replicationbytesout',
      }).map(([legend, name]) => [
        legend,
        `sum(rate(kafka_server_brokertopicmetrics_${name}_total{${here},topic=""}[$__rate_interval]))`,
      ]),
    ),
  },
  {
    kind: 'graph',
    title: 'Requests',
    unit: 'reqps',
    queries: {
      // Fetch counts FetchConsumer and FetchFollower a second time.
      '{{request}}': `sum by (request) (rate(kafka_network_requestmetrics_requests_total{${here},request!="Fetch"}[$__rate_interval])) > 0`,
    },
  },
];

const load: readonly Panel[] = [
  {
    kind: 'graph',
    title: 'Idle share of the event loop',
    help: 'A broker uses one core for requests. Near 0, that core is saturated: rebalance leaders or add brokers.',
    unit: 'percentunit',
    queries: { '{{instance}}': `kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent{${here}}` },
    badAt: 0.1,
    isLowBad: true,
  },
  {
    kind: 'graph',
    title: 'Time to sync the disk',
    unit: 's',
    queries: {
      // Prometheus 3 stores the label 0.50 as 0.5.
      '{{instance}} 50 %': `naru_disk_sync_seconds{${here},quantile=~"0.50|0.5"}`,
      '{{instance}} 99 %': `naru_disk_sync_seconds{${here},quantile="0.99"}`,
    },
  },
  {
    kind: 'graph',
    title: 'Memory',
    unit: 'bytes',
    queries: {
      '{{instance}} resident': `process_resident_memory_bytes{${here}}`,
      '{{instance}} heap': `jvm_memory_used_bytes{${here},area="heap"}`,
      '{{instance}} heap limit': `jvm_memory_max_bytes{${here},area="heap"}`,
    },
  },
  {
    kind: 'graph',
    title: 'State in memory',
    unit: 'bytes',
    queries: { '{{instance}} {{kind}}': `naru_memory_state_bytes{${here}}` },
  },
];

export const broker: Dashboard = {
  name: 'broker',
  title: 'Broker',
  variables: [...clusterVariables, brokerVariable],
  rows: [
    state,
    traffic,
    [
      parts('Where a produce request spends its time, 95 %', 'Produce', 'Replicas: syncs of followers, network.'),
      parts('Where a fetch of a consumer spends its time, 95 %', 'FetchConsumer', 'Waiting for records is normal.'),
    ],
    load,
  ],
};
