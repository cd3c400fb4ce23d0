import { lagOf } from '@naru/kafka-protocol';
import type { Metrics } from '@naru/observability';
import type { Steps } from '@naru/runtime';
import type { GroupCoordinator } from '../../groups/coordinator/group-coordinator.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { committedTopics } from '../committed-topics.ts';
import { sharePositions } from '../share-positions.ts';
import type { BoundsByTopic, EndOffsets } from './end-offsets.ts';
import { partitionSeriesMax } from './partition-metrics.ts';

/** The maximum number of groups with their own series. */
export const groupSeriesMax = 1_000;

/** With more pairs of a group and a topic, reading the ends of all topics is cheaper than listing those in use. */
const listedTopicsMax = 10_000;

/** The position of a group in a partition, or a sum of positions. */
class Row {
  readonly labels: readonly string[];
  count = 0;
  /** Undefined for a share group, which commits no offset. */
  offset: number | undefined;
  /** Undefined when the end of the partition is unknown. */
  lag: number | undefined;

  constructor(labels: readonly string[]) {
    this.labels = labels;
  }

  add(offset: number | undefined, lag: number | undefined): void {
    if (offset !== undefined) this.offset = (this.offset ?? 0) + offset;
    if (lag !== undefined) this.lag = (this.lag ?? 0) + lag;
  }
}

/** Each list ends with one row for everything beyond its limit. */
type Rows = Readonly<Record<'partitions' | 'sums', Row[]>>;

/** Positions and lag of the groups that this broker coordinates, under the names of kafka_exporter. */
export function registerGroupMetrics(
  metrics: Metrics,
  coordinator: GroupCoordinator,
  ends: EndOffsets,
  publisher: MetadataPublisher,
): void {
  let rows: Rows = { partitions: [], sums: [] };
  metrics.beforeScrape(async () => {
    const bounds = await ends.ask(await metrics.scheduler.run(consumedTopics(coordinator, publisher)));
    rows = await metrics.scheduler.run(rowsOf(coordinator, bounds, publisher));
  });
  const ofRows = { labelsOf: ({ labels }: Row) => labels, countOf: ({ count }: Row) => count };
  const offset = 'The offset that a group has committed';
  const lag = 'Retained records that a group has not committed or finished yet';
  metrics.table({
    labelNames: ['consumergroup', 'topic', 'partition'],
    rows: () => rows.partitions,
    ...ofRows,
    rowsMax: partitionSeriesMax,
    columns: [
      { name: 'kafka_consumergroup_current_offset', kind: 'gauge', help: offset, read: (row) => row.offset },
      { name: 'kafka_consumergroup_lag', kind: 'gauge', help: lag, read: (row) => row.lag },
    ],
  });
  metrics.table({
    labelNames: ['consumergroup', 'topic'],
    rows: () => rows.sums,
    ...ofRows,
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

function* consumedTopics(coordinator: GroupCoordinator, { image }: MetadataPublisher): Steps<Iterable<string>> {
  const topics = new Set<string>();
  let count = 0;
  for (const list of [committedTopics(coordinator), sharePositions(coordinator, image)]) {
    for (const { topic } of list) {
      if (++count > listedTopicsMax) return image.topics.keys();
      topics.add(topic);
      yield;
    }
  }
  return topics;
}

function* rowsOf(coordinator: GroupCoordinator, bounds: BoundsByTopic, { image }: MetadataPublisher): Steps<Rows> {
  const rows: Rows = { partitions: [], sums: [] };
  const add = (sum: Row, labels: readonly string[], index: number, offset?: number, lag?: number): void => {
    nextRow(rows.partitions, partitionSeriesMax, labels, index).add(offset, lag);
    sum.add(offset, lag);
  };
  for (const { group, topic, offsets } of committedTopics(coordinator)) {
    const labels = [group, topic];
    const logs = bounds.get(topic);
    const sum = nextRow(rows.sums, groupSeriesMax, labels);
    for (const [partition, { offset }] of offsets) {
      const log = logs?.[partition];
      add(sum, labels, partition, offset, log && lagOf(offset, log.logStartOffset, log.highWatermark));
    }
    yield;
  }
  for (const { group, topic, partitions, offsets } of sharePositions(coordinator, image)) {
    const labels = [group, topic];
    const sum = nextRow(rows.sums, groupSeriesMax, labels);
    for (const [i, partition] of partitions.entries()) {
      const log = bounds.get(topic)?.[partition];
      // The leader removes deleted jobs from the progress, but a running job can outlive its record.
      add(sum, labels, partition, undefined, log && lagOf(offsets[i] as number, 0, log.highWatermark));
    }
    yield;
  }
  return rows;
}

function nextRow(rows: Row[], rowsMax: number, labels: readonly string[], partition?: number): Row {
  if (rows.length <= rowsMax) rows.push(new Row(partition === undefined ? labels : [...labels, String(partition)]));
  const row = rows[rows.length - 1] as Row;
  row.count++;
  return row;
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
