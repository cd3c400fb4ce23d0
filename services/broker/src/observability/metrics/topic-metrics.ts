import type { Column, Metrics } from '@naru/observability';
import type { ReplicaTraffic, TopicTraffic } from '../../traffic/topic-traffic.ts';

/** The maximum number of topics with their own series. */
export const topicSeriesMax = 1_000;

/** Client traffic: one row per topic, and one unlabelled row for all topics. */
export function registerTopicMetrics(metrics: Metrics, traffic: ReplicaTraffic): void {
  metrics.table({
    labelNames: ['topic'],
    rows: () => [traffic.all, ...traffic.topics],
    labelsOf: ({ topic }) => [topic === '' ? undefined : topic],
    rowsMax: topicSeriesMax + 1,
    columns,
  });
  metrics.table<ReplicaTraffic>({
    labelNames: [],
    rows: () => [traffic],
    labelsOf: () => [],
    columns: [
      bean('ReplicationBytesInPerSec', 'Bytes that this broker fetched from leaders', (of) => of.replicationBytesIn),
      bean('ReplicationBytesOutPerSec', 'Bytes that this broker sent to followers', (of) => of.replicationBytesOut),
      {
        name: 'kafka.server:type=ReplicaManager,name=IsrShrinksPerSec',
        kind: 'counter',
        help: 'How often a replica left the ISR of a partition that this broker leads',
        read: (of) => of.isrShrinks,
      },
      {
        name: 'kafka.server:type=ReplicaManager,name=IsrExpandsPerSec',
        kind: 'counter',
        help: 'How often a replica joined the ISR of a partition that this broker leads',
        read: (of) => of.isrExpands,
      },
    ],
  });
}

const columns: readonly Column<TopicTraffic>[] = [
  bean('MessagesInPerSec', 'Records that producers have written', (of) => of.messagesIn),
  bean('BytesInPerSec', 'Bytes of records that producers have written, as compressed by them', (of) => of.bytesIn),
  bean('BytesOutPerSec', 'Bytes of records that consumers have read', (of) => of.bytesOut),
  bean('BytesRejectedPerSec', 'Bytes of records that the leader rejected', (of) => of.bytesRejected),
  bean('TotalProduceRequestsPerSec', 'Writes to a partition', (of) => of.produceRequests),
  bean('FailedProduceRequestsPerSec', 'Writes that the leader rejected', (of) => of.failedProduceRequests),
  bean('TotalFetchRequestsPerSec', 'Partition reads that consumers have requested', (of) => of.fetchRequests),
  bean('FailedFetchRequestsPerSec', 'Reads that the leader rejected', (of) => of.failedFetchRequests),
];

function bean<Row>(name: string, help: string, read: Column<Row>['read']): Column<Row> {
  return { name: `kafka.server:type=BrokerTopicMetrics,name=${name}`, kind: 'counter', help, read };
}
