import type { Metrics } from '@naru/observability';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { topicSeriesMax } from './topic-metrics.ts';

/** Cluster-wide metrics that the controller reports, under the names of kafka_exporter. */
export function registerClusterMetrics(
  metrics: Metrics,
  publisher: MetadataPublisher,
  isController: () => boolean,
): void {
  const image = () => publisher.image;
  metrics.gauge('kafka_brokers', 'Registered brokers. Reported by the controller', () =>
    isController() ? image().brokers.size : undefined,
  );
  metrics.table({
    labelNames: ['id', 'address'],
    rows: () => (isController() ? image().brokers.values() : []),
    labelsOf: ({ id, endpoints }) => [String(id), endpoints.map(({ address }) => `${address.host}:${address.port}`)[0]],
    columns: [{ name: 'kafka_broker_info', kind: 'gauge', help: 'A registered broker, always 1', read: () => 1 }],
  });
  metrics.table({
    labelNames: ['topic'],
    rows: () => (isController() ? image().topics.values() : []),
    labelsOf: ({ name }) => [name],
    rowsMax: topicSeriesMax,
    columns: [
      {
        name: 'kafka_topic_partitions',
        kind: 'gauge',
        help: 'Partitions of a topic. Reported by the controller',
        read: ({ partitions }) => partitions.length,
      },
    ],
  });
}
