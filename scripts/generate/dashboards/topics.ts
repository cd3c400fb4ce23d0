import type { Dashboard } from './model.ts';
import { clusterVariables, inCluster, topicVariable } from './variables.ts';

const here = `${inCluster},topic=~"$topic",topic!=""`;

function perSecond(name: string): string {
  return `sum by (topic) (rate(kafka_server_brokertopicmetrics_${name}_total{${here}}[$__rate_interval]))`;
}

export const topics: Dashboard = {
  name: 'topics',
  title: 'Topics',
  variables: [...clusterVariables, topicVariable],
  rows: [
    [
      {
        kind: 'stat',
        title: 'Topics',
        unit: 'short',
        queries: { topics: `count(kafka_topic_partitions{${here}})` },
      },
      {
        kind: 'stat',
        title: 'Partitions',
        unit: 'short',
        queries: { partitions: `sum(kafka_topic_partitions{${here}})` },
      },
      {
        kind: 'stat',
        title: 'Under-replicated partitions',
        unit: 'short',
        queries: { partitions: `sum(kafka_topic_partition_under_replicated_partition{${here}})` },
        warnAt: 1,
      },
      {
        kind: 'stat',
        title: 'Not led by the preferred broker',
        help: 'The load may be uneven. kafka-leader-election.sh moves the leaders back.',
        unit: 'short',
        queries: { partitions: `sum(1 - kafka_topic_partition_leader_is_preferred{${here}})` },
        warnAt: 1,
      },
    ],
    [
      {
        kind: 'stack',
        title: 'Records written per second',
        unit: 'short',
        queries: { '{{topic}}': perSecond('messagesin') },
      },
      {
        kind: 'stack',
        title: 'Size on disk, all replicas',
        unit: 'bytes',
        queries: { '{{topic}}': `sum by (topic) (kafka_log_log_size{${here}})` },
      },
    ],
    [
      { kind: 'stack', title: 'Bytes written', unit: 'Bps', queries: { '{{topic}}': perSecond('bytesin') } },
      { kind: 'stack', title: 'Bytes read', unit: 'Bps', queries: { '{{topic}}': perSecond('bytesout') } },
    ],
  ],
};
