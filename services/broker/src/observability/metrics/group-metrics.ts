import { lagOf } from '@naru/kafka-protocol';
import type { Metrics } from '@naru/observability';
import type { GroupCoordinator } from '../../groups/coordinator/group-coordinator.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { sharePositions } from '../share-positions.ts';
import type { EndOffsets } from './end-offsets.ts';
import { partitionSeriesMax } from './partition-metrics.ts';

/** The maximum number of groups with their own series. */
export const groupSeriesMax = 1_000;

interface CommittedPartition {
  readonly group: string;
  readonly topic: string;
  readonly partition: number;
  /** Undefined for a share group, which commits no offset. */
  readonly offset: number | undefined;
  /** Undefined when the end of the partition is unknown. */
  readonly lag: number | undefined;
}

/** Positions and lag of the groups that this broker coordinates, under the names of kafka_exporter. */
export function registerGroupMetrics(
  metrics: Metrics,
  coordinator: GroupCoordinator,
  ends: EndOffsets,
  publisher: MetadataPublisher,
): void {
  const rows = (): Iterable<CommittedPartition> => committed(coordinator, ends, publisher);
  metrics.beforeScrape(() => ends.ask(rows()));
  const offset = 'The offset that a group has committed';
  const lag = 'Retained records that a group has not committed or finished yet';
  metrics.table({
    labelNames: ['consumergroup', 'topic', 'partition'],
    rows,
    labelsOf: ({ group, topic, partition }) => [group, topic, String(partition)],
    rowsMax: partitionSeriesMax,
    columns: [
      { name: 'kafka_consumergroup_current_offset', kind: 'gauge', help: offset, read: (row) => row.offset },
      { name: 'kafka_consumergroup_lag', kind: 'gauge', help: lag, read: (row) => row.lag },
    ],
  });
  metrics.table({
    labelNames: ['consumergroup', 'topic'],
    rows: () => sumsOf(rows()),
    labelsOf: ({ group, topic }) => [group, topic],
    rowsMax: groupSeriesMax,
    columns: [
      {
        // Prometheus reserves the suffix _sum for summaries.
        name: 'kafka_consumergroup_current_offset_sum',
        kind: 'untyped',
        help: `${offset}, over all partitions of a topic`,
        read: (row) => row.offset,
      },
      {
        name: 'kafka_consumergroup_lag_sum',
        kind: 'untyped',
        help: `${lag}, over all partitions of a topic`,
        read: (row) => row.lag,
      },
    ],
  });
  metrics.table({
    labelNames: ['consumergroup'],
    rows: () => membersOf(coordinator),
    labelsOf: ({ group }) => [group],
    rowsMax: groupSeriesMax,
    columns: [
      {
        name: 'kafka_consumergroup_members',
        kind: 'gauge',
        help: 'Members of a group',
        read: ({ membersCount }) => membersCount,
      },
    ],
  });
}

function* committed(
  coordinator: GroupCoordinator,
  ends: EndOffsets,
  { image }: MetadataPublisher,
): Generator<CommittedPartition> {
  for (const { committed: state } of coordinator.shards) {
    for (const group of state.groupsWithOffsets) {
      for (const { topic, partition, value } of state.allOffsetsOf(group)) {
        const log = ends.of(topic, partition);
        const lag = log && lagOf(value.offset, log.logStartOffset, log.highWatermark);
        yield { group, topic, partition, offset: value.offset, lag };
      }
    }
  }
  for (const { group, topic, partitions, offsets } of sharePositions(coordinator, image)) {
    for (const [i, partition] of partitions.entries()) {
      const log = ends.of(topic, partition);
      // The leader removes deleted jobs from the progress, but a running job can outlive its record.
      const lag = log && lagOf(offsets[i] as number, 0, log.highWatermark);
      yield { group, topic, partition, offset: undefined, lag };
    }
  }
}

/** The rows of one group and topic are adjacent. */
function* sumsOf(partitions: Iterable<CommittedPartition>): Generator<Omit<CommittedPartition, 'partition'>> {
  let sum: Omit<CommittedPartition, 'partition'> | undefined;
  for (const { group, topic, offset, lag } of partitions) {
    if (sum?.group === group && sum.topic === topic) {
      const lags = lag === undefined ? sum.lag : lag + (sum.lag ?? 0);
      sum = { group, topic, offset: offset === undefined ? sum.offset : offset + (sum.offset ?? 0), lag: lags };
    } else {
      if (sum !== undefined) yield sum;
      sum = { group, topic, offset, lag };
    }
  }
  if (sum !== undefined) yield sum;
}

function* membersOf({
  shards,
}: GroupCoordinator): Generator<{ readonly group: string; readonly membersCount: number }> {
  for (const shard of shards) {
    for (const groups of [shard.classicGroups, shard.serverAssignedGroups, shard.streamsGroups]) {
      for (const [group, { membersCount }] of groups) yield { group, membersCount };
    }
    for (const [group, { membersCount }] of shard.shareGroups)
      if (shard.isShareGroup(group)) yield { group, membersCount };
  }
}
