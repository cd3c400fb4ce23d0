import type { Cluster } from '../cluster/cluster.ts';
import { type ConsumerConfig, parseResetPolicy } from '../config.ts';
import { RecordDeserializationError } from '../consumer-record.ts';
import { IllegalStateError, TimeoutError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkPartitions } from '../usage.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import type { ConsumerLifecycle } from './consumer-lifecycle.ts';
import type { ConsumerParts, OffsetAtTime, PartitionLag, PartitionOffset, PollOptions } from './consumer-options.ts';
import type { Fetcher } from './fetcher.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import {
  earliestTimestamp,
  type FoundOffset,
  latestTimestamp,
  lookupOffsets,
  offsetAtTime,
  withOffset,
} from './offset-lookup.ts';
import type { PartitionState } from './partition-state.ts';
import type { DeliveryParts, RecordDelivery } from './record-delivery.ts';

export interface PositionsParts<K, V> extends Omit<DeliveryParts<K, V>, keyof ConsumerParts<K, V>> {
  readonly delivery: RecordDelivery<K, V>;
}

/** Reads and moves the positions of a consumer, pauses its partitions, and looks up offsets. See `Consumer`. */
export class ConsumerPositions<K, V> {
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #lifecycle: ConsumerLifecycle;
  readonly #partitions: AssignedPartitions<K, V>;
  readonly #fetcher: Fetcher<K, V>;
  readonly #delivery: RecordDelivery<K, V>;
  readonly #group: () => ConsumerGroup | undefined;

  constructor(parts: PositionsParts<K, V>) {
    this.#cluster = parts.cluster;
    this.#config = parts.config;
    this.#lifecycle = parts.lifecycle;
    this.#partitions = parts.partitions;
    this.#fetcher = parts.fetcher;
    this.#delivery = parts.delivery;
    this.#group = parts.group;
  }

  seek(partition: TopicPartition, offset: bigint | number): void {
    this.#lifecycle.checkOpen();
    const target = Number(offset);
    if (!Number.isSafeInteger(target) || target < 0)
      throw new IllegalStateError(`${offset} is not an offset`, partition);
    const state = this.#partitions.get(partition);
    // Deserializers run ahead of the handlers, so skipping a record there must not discard the records before it.
    const isAhead = state.isInDeserializer || (state.isDecoding && partition instanceof RecordDeserializationError);
    if (isAhead && state.hasPosition && target >= state.readOffset) state.advanceTo(target, -1);
    else this.#beforeMove(partition).seek(target);
    this.#fetcher.wake();
  }

  reset(call: string, partitions: readonly TopicPartition[], policy: 'earliest' | 'latest'): void {
    this.#lifecycle.checkOpen();
    checkPartitions(call, partitions);
    for (const partition of partitions.length === 0 ? this.#partitions.list() : partitions) {
      this.#beforeMove(partition).resetTo(parseResetPolicy(policy));
    }
    this.#fetcher.wake();
  }

  /** A position that the application chooses refers to the topic that currently has this name. */
  #beforeMove(partition: TopicPartition): PartitionState<K, V> {
    const state = this.#partitions.get(partition);
    const { pinned } = this.#partitions.activity;
    // An application may seek only to look at the position.
    if (!this.#delivery.isReading && !pinned.has(state)) pinned.set(state, state.progress.toCommit);
    state.source = 'application';
    state.isTouched = true;
    state.progress.discard();
    this.#delivery.runs.runner?.onMoved(state);
    return state;
  }

  async position(given: TopicPartition, options: PollOptions): Promise<bigint> {
    const partition = { topic: given.topic, partition: given.partition };
    const deadlineMs = this.#apiDeadline();
    for (;;) {
      this.#lifecycle.checkInGroup();
      const state = this.#partitions.get(partition);
      if (state.hasPosition) return state.progress.next.offset;
      if (state.isAwaitingCommitted) this.#group()?.loadCommitted();
      if (state.failure !== undefined) throw state.failure;
      if (this.#cluster.nowMs() >= deadlineMs) {
        const { reason } = this.#cluster.problems;
        const cause = reason === undefined ? '' : `; ${reason}`;
        throw new TimeoutError(`the position was not found within default.api.timeout.ms${cause}`, partition);
      }
      await this.#delivery.polling.arrival(Math.min(deadlineMs, this.#cluster.nowMs() + 50), options.signal);
    }
  }

  pause(partitions: readonly TopicPartition[]): void {
    this.#lifecycle.checkOpen();
    checkPartitions('pause', partitions);
    for (const partition of partitions) this.#partitions.get(partition).isPaused = true;
  }

  resume(partitions: readonly TopicPartition[]): void {
    this.#lifecycle.checkOpen();
    checkPartitions('resume', partitions);
    for (const partition of partitions) this.#partitions.get(partition).isPaused = false;
    this.#fetcher.wake();
    this.#delivery.polling.wake();
  }

  async beginningOffsets(partitions: readonly TopicPartition[]): Promise<PartitionOffset[]> {
    checkPartitions('beginningOffsets', partitions);
    return (await this.#lookup(partitions.map((p) => ({ ...p, timestamp: earliestTimestamp })))).map(withOffset);
  }

  async endOffsets(partitions: readonly TopicPartition[]): Promise<PartitionOffset[]> {
    checkPartitions('endOffsets', partitions);
    return (await this.#lookup(partitions.map((p) => ({ ...p, timestamp: latestTimestamp })))).map(withOffset);
  }

  async offsetsForTimes(
    queries: readonly (TopicPartition & { readonly timestamp: number })[],
  ): Promise<OffsetAtTime[]> {
    checkPartitions('offsetsForTimes', queries, ', timestamp: 1_700_000_000_000');
    for (const { timestamp, topic, partition } of queries) {
      if (!(Number.isSafeInteger(timestamp) && timestamp >= 0))
        throw new IllegalStateError(`${timestamp} is not a time in milliseconds`, { topic, partition });
    }
    return (
      await this.#lookup(queries.map(({ topic, partition, timestamp }) => ({ topic, partition, timestamp })))
    ).map(offsetAtTime);
  }

  lag(): PartitionLag[] {
    const { isolationLevel } = this.#fetcher;
    return [...this.#partitions.values()].map((state) => {
      const { topic, partition } = state;
      return { topic, partition, lag: state.lag(isolationLevel) };
    });
  }

  currentLag(partition: TopicPartition): bigint | undefined {
    return this.#partitions.get(partition).lag(this.#fetcher.isolationLevel);
  }

  currentEnds(partition: TopicPartition): { readable: number; highWatermark: number } {
    const { lastStableOffset, highWatermark } = this.#partitions.get(partition);
    return { readable: this.#fetcher.isolationLevel === 1 ? lastStableOffset : highWatermark, highWatermark };
  }

  #lookup(queries: readonly (TopicPartition & { readonly timestamp: number })[]): Promise<FoundOffset[]> {
    this.#lifecycle.checkOpen();
    const options = { isolationLevel: this.#fetcher.isolationLevel, deadlineMs: this.#apiDeadline() };
    return lookupOffsets(this.#cluster, queries, options);
  }

  #apiDeadline(): number {
    return this.#cluster.nowMs() + this.#config['default.api.timeout.ms'];
  }
}
