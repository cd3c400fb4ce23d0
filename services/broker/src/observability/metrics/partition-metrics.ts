import type { Column, Metrics } from '@naru/observability';
import type { PartitionImage, TopicImage } from '../../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { noLeader } from '../../metadata/partition-state.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';

/** The maximum number of partitions with their own series. Kafka deployments have up to 4,000 per broker. */
export const partitionSeriesMax = 5_000;

/**
 * A partition that has a replica on this broker, or a leaderless partition that this broker reports as the controller.
 */
interface Row {
  readonly topic: string;
  readonly index: number;
  readonly replica: Partition | undefined;
  /** Undefined while the metadata does not have the partition. */
  readonly image: PartitionImage | undefined;
  /**
   * This broker reports the partition for the whole cluster, either as its leader or, if it has no leader, as the
   * controller.
   */
  readonly isDescribed: boolean;
}

export interface PartitionSources {
  readonly replicas: ReplicaManager;
  readonly publisher: MetadataPublisher;
  readonly isController: () => boolean;
}

/**
 * One row per partition. Each cluster-level series of a partition comes from exactly one broker, so that sums over all
 * brokers are correct.
 */
export function registerPartitionMetrics(metrics: Metrics, sources: PartitionSources): void {
  metrics.table({
    labelNames: ['topic', 'partition'],
    rows: () => rowsOf(sources),
    labelsOf: ({ topic, index }) => [topic, String(index)],
    rowsMax: partitionSeriesMax,
    columns: [...logColumns, ...inSyncColumns, ...exporterColumns],
  });
}

function* rowsOf({ replicas, publisher, isController }: PartitionSources): Generator<Row> {
  const { topics } = publisher.image;
  for (const { identity, partition: replica } of replicas.hosted) {
    const { topic, partition: index } = identity;
    const image = topics.get(topic)?.partitions[index];
    const isDescribed = replica?.isLeader === true || (isController() && isLeaderless(image));
    yield { topic, index, replica, image, isDescribed };
  }
  if (!isController()) return;
  for (const topic of topics.values()) yield* leaderless(topic, replicas);
}

/** Leaderless partitions that have no replica on this broker. */
function* leaderless({ name, id, partitions }: TopicImage, replicas: ReplicaManager): Generator<Row> {
  for (const [index, image] of partitions.entries()) {
    if (!isLeaderless(image) || replicas.partitionById(id, index) !== undefined) continue;
    yield { topic: name, index, replica: undefined, image, isDescribed: true };
  }
}

function isLeaderless(image: PartitionImage | undefined): boolean {
  return image?.state !== undefined && image.state.leader === noLeader;
}

/** Number of assigned replicas, without those that a reassignment is still adding. */
function replicasCount(image: PartitionImage | undefined): number {
  return (image?.replicas.length ?? 0) - (image?.adding.length ?? 0);
}

export function isUnderReplicated(image: PartitionImage | undefined): boolean {
  return (image?.state?.isr.length ?? 0) < replicasCount(image);
}

const logColumns: readonly Column<Row>[] = [
  {
    name: 'kafka.log:type=Log,name=Size',
    kind: 'gauge',
    help: 'Bytes of the log of a replica. Every broker reports its own replicas',
    read: ({ replica }) => replica?.log.sizeBytes,
  },
  {
    name: 'kafka.log:type=Log,name=LogStartOffset',
    kind: 'gauge',
    help: 'First offset in the log of a replica',
    read: ({ replica }) => replica?.log.logStartOffset,
  },
  {
    name: 'kafka.log:type=Log,name=LogEndOffset',
    kind: 'gauge',
    help: 'Offset after the last record in the log of a replica',
    read: ({ replica }) => replica?.log.logEndOffset,
  },
  {
    name: 'kafka.log:type=Log,name=NumLogSegments',
    kind: 'gauge',
    help: 'Segments of the log of a replica',
    read: ({ replica }) => replica?.log.segmentsCount,
  },
];

const inSyncColumns: readonly Column<Row>[] = [
  {
    name: 'kafka.cluster:type=Partition,name=UnderMinIsr',
    kind: 'gauge',
    help: '1 if fewer replicas than min.insync.replicas are in sync: writes with acks=all are rejected',
    read: ({ replica }) => flag(replica?.state.leader?.isUnderMinInSync),
  },
  {
    name: 'kafka.cluster:type=Partition,name=AtMinIsr',
    kind: 'gauge',
    help: '1 if exactly min.insync.replicas replicas are in sync, so one more failure blocks writes with acks=all',
    read: ({ replica }) => flag(replica && isAtMinInSync(replica)),
  },
  {
    name: 'kafka.cluster:type=Partition,name=LastStableOffsetLag',
    kind: 'gauge',
    help: 'Replicated offsets that consumers with read_committed cannot read yet, because a transaction is open',
    read: ({ replica }) => (replica?.isLeader ? replica.highWatermark - replica.lastStableOffset : undefined),
  },
];

export function isAtMinInSync({ state: { leader } }: Partition): boolean | undefined {
  return leader && leader.inSync.committed.length === leader.minInSync;
}

const exporterColumns: readonly Column<Row>[] = [
  {
    name: 'kafka_topic_partition_current_offset',
    kind: 'gauge',
    help: 'High watermark of a partition: the offset of the next committed record',
    read: ({ replica }) => (replica?.isLeader ? replica.highWatermark : undefined),
  },
  {
    name: 'kafka_topic_partition_oldest_offset',
    kind: 'gauge',
    help: 'First offset that consumers can read',
    read: ({ replica }) => (replica?.isLeader ? replica.logStartOffset : undefined),
  },
  {
    name: 'kafka_topic_partition_leader',
    kind: 'gauge',
    help: 'Id of the broker that leads a partition, -1 if there is none',
    isSummable: false,
    read: ({ isDescribed, image }) => (isDescribed ? image?.state?.leader : undefined),
  },
  {
    name: 'kafka_topic_partition_replicas',
    kind: 'gauge',
    help: 'Replicas of a partition',
    read: ({ isDescribed, image }) => (isDescribed ? image?.replicas.length : undefined),
  },
  {
    name: 'kafka_topic_partition_in_sync_replica',
    kind: 'gauge',
    help: 'Replicas of a partition that are in sync',
    read: ({ isDescribed, image }) => (isDescribed ? image?.state?.isr.length : undefined),
  },
  {
    name: 'kafka_topic_partition_leader_is_preferred',
    kind: 'gauge',
    help: '1 if the preferred replica leads the partition',
    read: ({ isDescribed, image }) => (isDescribed ? flag(image?.state?.leader === image?.replicas[0]) : undefined),
  },
  {
    name: 'kafka_topic_partition_under_replicated_partition',
    kind: 'gauge',
    help: '1 if a replica of the partition is not in sync',
    read: ({ isDescribed, image }) => (isDescribed ? flag(isUnderReplicated(image)) : undefined),
  },
];

function flag(value: boolean | undefined): number | undefined {
  return value === undefined ? undefined : Number(value);
}
