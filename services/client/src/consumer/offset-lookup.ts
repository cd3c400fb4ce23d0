import { type broker, brokerMethods } from '@naru/rpc';
import { sleep } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import { type KafkaError, LeaderNotAvailableError, TimeoutError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import { partitionKey, type TopicPartition, withoutRepeats } from '../topic-partition.ts';
import type { OffsetAtTime, PartitionOffset } from './consumer-options.ts';

/** Special timestamps of ListOffsets (Kafka: ListOffsetsRequest). */
export const latestTimestamp = -1;
export const earliestTimestamp = -2;
export const maxTimestamp = -3;

export interface OffsetQuery extends TopicPartition {
  /** Milliseconds since the epoch, or one of the special timestamps. */
  readonly timestamp: number;
}

export interface FoundOffset extends TopicPartition {
  /** -1 when no record is that recent. */
  readonly offset: number;
  readonly timestamp: number;
  readonly leaderEpoch: number;
}

export interface LookupOptions {
  readonly isolationLevel: number;
  /** Monotonic milliseconds. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
}

/**
 * Looks up offsets at the leaders. Returns them in the order of the queries. Retriable errors are retried until the
 * deadline; the first remaining error is thrown.
 */
export async function lookupOffsets(
  cluster: Cluster,
  queries: readonly OffsetQuery[],
  options: LookupOptions,
): Promise<FoundOffset[]> {
  // Otherwise each unknown topic would wait for a metadata refresh of its own.
  for (const { topic } of queries) cluster.metadata.track(topic);
  const found = new Map<OffsetQuery, FoundOffset | undefined>();
  const lookUp = async (part: readonly OffsetQuery[]): Promise<void> => {
    const byPartition = await lookupUntilFound(cluster, part, options);
    for (const query of part) found.set(query, byPartition.get(keyOf(query)));
  };
  await Promise.all(withoutRepeats(queries, (query) => query).map(lookUp));
  return queries.map((query) => found.get(query) as FoundOffset);
}

async function lookupUntilFound(
  cluster: Cluster,
  queries: readonly OffsetQuery[],
  options: LookupOptions,
): Promise<Map<string, FoundOffset>> {
  const found = new Map<string, FoundOffset>();
  let open = queries;
  for (let attempt = 1; ; attempt++) {
    const failure = await lookupOnce(cluster, open, options, found);
    open = open.filter((query) => !found.has(keyOf(query)));
    if (open.length === 0) {
      cluster.problems.clear('offsets');
      return found;
    }
    const pauseMs = cluster.retryPauseMs(attempt, failure);
    const isLate = cluster.nowMs() + pauseMs >= options.deadlineMs;
    if (failure !== undefined && (!failure.retriable || isLate)) throw failure;
    if (isLate) throw new TimeoutError('the offsets were not returned in time');
    if (failure !== undefined) cluster.problems.report('offsets', () => `cannot look up offsets: ${failure.message}`);
    cluster.metadata.requestRefresh();
    await sleep(cluster.runtime.timers, pauseMs, options.signal);
  }
}

async function lookupOnce(
  cluster: Cluster,
  queries: readonly OffsetQuery[],
  options: LookupOptions,
  found: Map<string, FoundOffset>,
): Promise<KafkaError | undefined> {
  let failure: KafkaError | undefined;
  const byLeader = new Map<number, broker.PartitionTimestamp[]>();
  for (const query of queries) {
    const { topic, partition, timestamp } = query;
    if (cluster.metadata.partition(topic, partition) === undefined)
      await cluster.metadata.topic(topic, options.deadlineMs, { partitionsMin: partition + 1, signal: options.signal });
    const info = cluster.metadata.partition(topic, partition);
    if (info === undefined || info.leaderId < 0) {
      failure ??= new LeaderNotAvailableError(`${topic}-${partition} has no leader`, { topic, partition });
      continue;
    }
    const asked = byLeader.get(info.leaderId) ?? [];
    asked.push({ topic, partition, currentLeaderEpoch: info.leaderEpoch, timestamp });
    byLeader.set(info.leaderId, asked);
  }
  const responses = [...byLeader].map(([leaderId, partitions]) =>
    askLeader(cluster, leaderId, partitions, options, found),
  );
  for (const error of await Promise.all(responses)) failure ??= error;
  return failure;
}

async function askLeader(
  cluster: Cluster,
  leaderId: number,
  partitions: broker.PartitionTimestamp[],
  options: LookupOptions,
  found: Map<string, FoundOffset>,
): Promise<KafkaError | undefined> {
  let failure: KafkaError | undefined;
  try {
    const request = { isolationLevel: options.isolationLevel, partitions };
    const { deadlineMs } = options;
    const hasMoved = async (): Promise<boolean> => {
      await cluster.metadata.nextRefresh(cluster.nowMs() + cluster.config['request.timeout.ms']);
      return partitions.some((one) => cluster.metadata.hasElectedOther(one, leaderId));
    };
    const response = await cluster.calls.sendOnce(leaderId, brokerMethods.listOffsets, request, deadlineMs, hasMoved);
    for (const result of response.partitions) {
      const { topic, partition, errorCode, offset, timestamp, leaderEpoch } = result;
      if (errorCode === 0) found.set(keyOf(result), { topic, partition, offset, timestamp, leaderEpoch });
      else failure ??= errorFromCode(errorCode, result.errorMessage, { topic, partition, broker: leaderId });
    }
  } catch (error) {
    failure = error as KafkaError;
  }
  return failure;
}

function keyOf({ topic, partition }: TopicPartition): string {
  return partitionKey(topic, partition);
}

export function withOffset({ topic, partition, offset }: FoundOffset): PartitionOffset {
  return { topic, partition, offset: BigInt(offset) };
}

export function offsetAtTime({ topic, partition, offset, timestamp, leaderEpoch }: FoundOffset): OffsetAtTime {
  return offset < 0
    ? { topic, partition, offset: undefined, timestamp: undefined, leaderEpoch: undefined }
    : { topic, partition, offset: BigInt(offset), timestamp, leaderEpoch };
}
