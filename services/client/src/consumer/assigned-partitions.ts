import type { Cluster } from '../cluster/cluster.ts';
import { IllegalStateError } from '../errors.ts';
import { partitionKey, type TopicPartition } from '../topic-partition.ts';
import type { CommittedOffset, OffsetToCommit } from './groups/committed-offset.ts';
import { PartitionActivity } from './partition-activity.ts';
import { PartitionState } from './partition-state.ts';
import { followTopic } from './recreated-topics.ts';

/** The first record of a partition that was polled and not processed yet. */
export interface UnprocessedRecord {
  readonly offset: bigint;
  readonly leaderEpoch: number;
}

export interface AssignedPartitionsParts<K, V> {
  /**
   * Sets the start position of a partition that has no committed offset, or that has lost its position because of
   * `reason`.
   */
  readonly begin: (state: PartitionState<K, V>, reason?: string) => void;
  readonly firstUnprocessed: (topic: string, partition: number) => UnprocessedRecord | undefined;
  /** Discards polled records of the partition that were not delivered yet. */
  readonly drop: (topic: string, partition: number) => void;
  /** Called when a partition needs the group's committed offset again. */
  readonly loadCommitted: () => void;
  /** Called when the assignment or a position has changed, so that a fetch may be needed. */
  readonly onChange: () => void;
}

/** The partitions assigned to a consumer, with their positions. */
export class AssignedPartitions<K, V> {
  readonly activity = new PartitionActivity<PartitionState<K, V>>();
  readonly #cluster: Cluster;
  readonly #parts: AssignedPartitionsParts<K, V>;
  #states = new Map<string, PartitionState<K, V>>();
  /** The same states by topic and partition number, so that a lookup builds no key. */
  readonly #byTopic = new Map<string, PartitionState<K, V>[]>();
  /** Paused partitions that a rebalance has revoked. They remain paused if the next assignment contains them. */
  #pausedBefore: ReadonlySet<string> = new Set();

  constructor(cluster: Cluster, parts: AssignedPartitionsParts<K, V>) {
    this.#cluster = cluster;
    this.#parts = parts;
    cluster.metadata.onImage(() => {
      for (const state of this.#states.values()) followTopic(cluster, state, parts);
      parts.onChange();
    });
  }

  get size(): number {
    return this.#states.size;
  }

  values(): IterableIterator<PartitionState<K, V>> {
    return this.#states.values();
  }

  find(topic: string, partition: number): PartitionState<K, V> | undefined {
    return this.#byTopic.get(topic)?.[partition];
  }

  /**
   * Moves to an offset that the application has chosen. The offset refers to the topic that currently has this name.
   */
  seek(partition: TopicPartition, offset: number): void {
    const state = this.get(partition);
    state.seek(offset);
    state.source = 'application';
    state.isTouched = true;
  }

  /** Throws `IllegalStateError` for a partition that is not assigned. */
  get({ topic, partition }: TopicPartition): PartitionState<K, V> {
    const state = this.find(topic, partition);
    if (state === undefined) throw new IllegalStateError(`${topic}-${partition} is not assigned`, { topic, partition });
    return state;
  }

  list(): TopicPartition[] {
    return [...this.#states.values()].map(({ topic, partition }) => ({ topic, partition }));
  }

  /**
   * Retained partitions keep their state. Added partitions start at the group's committed offset (`awaitCommitted`), or
   * at the position that `begin` sets.
   */
  replace(partitions: readonly TopicPartition[], awaitCommitted: boolean): void {
    const next = new Map<string, PartitionState<K, V>>();
    for (const { topic, partition } of partitions) {
      if (!Number.isInteger(partition) || partition < 0)
        throw new IllegalStateError(`${partition} is not a partition`, { topic });
    }
    for (const { topic, partition } of partitions) {
      const key = partitionKey(topic, partition);
      next.set(key, next.get(key) ?? this.#states.get(key) ?? this.#added(topic, partition, awaitCommitted));
      this.#cluster.metadata.track(topic);
    }
    for (const [key, state] of this.#states) {
      if (next.has(key)) continue;
      state.leave();
      this.#parts.drop(state.topic, state.partition);
    }
    this.#byTopic.clear();
    for (const state of next.values()) {
      const states = this.#byTopic.get(state.topic) ?? [];
      states[state.partition] = state;
      this.#byTopic.set(state.topic, states);
    }
    for (const { topic } of this.#states.values()) if (!this.#byTopic.has(topic)) this.#cluster.metadata.untrack(topic);
    this.#states = next;
    this.#cluster.metadata.requestRefresh();
    this.#parts.onChange();
  }

  /**
   * Currently paused partitions remain paused if the next assignment contains them. Later assignments are not affected.
   */
  rememberPaused(): void {
    this.#pausedBefore = new Set([...this.#states].filter(([, state]) => state.isPaused).map(([key]) => key));
  }

  forgetPaused(): void {
    this.#pausedBefore = new Set();
  }

  /** Marks all delivered records as processed. */
  markProcessed(): void {
    for (const state of this.activity.moved) this.#mark(state);
  }

  /** Same as `markProcessed`, up to the record that `firstUnprocessed` returns, which may have been marked before. */
  markAllProcessed(firstUnprocessed: AssignedPartitionsParts<K, V>['firstUnprocessed']): void {
    for (const state of this.#states.values()) this.#mark(state, firstUnprocessed);
  }

  #mark(state: PartitionState<K, V>, firstUnprocessed = this.#parts.firstUnprocessed): void {
    if (!state.hasPosition) return;
    const open = firstUnprocessed(state.topic, state.partition);
    state.processed = open === undefined ? state.position : Number(open.offset);
    state.processedEpoch = open === undefined ? state.positionEpoch : open.leaderEpoch;
    if (open === undefined) this.activity.moved.delete(state);
    else this.activity.moved.add(state);
  }

  /**
   * Same as `markProcessed`, for the positions that can move while a poll is waiting: past transaction markers or
   * aborted records, or to the result of the application's `seekToEnd`.
   */
  markSkipped(): void {
    for (const state of this.activity.moved) if (state.hasSkipped || state.isTouched) this.#mark(state);
  }

  /**
   * Returns the offsets up to which the application has processed these partitions, unless they are already committed.
   */
  processed(partitions: readonly TopicPartition[]): OffsetToCommit[] {
    const offsets: OffsetToCommit[] = [];
    for (const { topic, partition } of partitions) {
      const state = this.find(topic, partition);
      if (state === undefined || !state.hasPosition || state.processed < 0) continue;
      if (state.processed === state.committed) continue;
      offsets.push({ topic, partition, offset: state.processed, leaderEpoch: state.processedEpoch });
    }
    return offsets;
  }

  /** Returns, for every partition, the offset after the last delivered record. */
  positions(): OffsetToCommit[] {
    const offsets: OffsetToCommit[] = [];
    for (const { topic, partition, hasPosition, position, positionEpoch } of this.#states.values()) {
      if (!hasPosition) continue;
      const open = this.#parts.firstUnprocessed(topic, partition);
      if (open === undefined) offsets.push({ topic, partition, offset: position, leaderEpoch: positionEpoch });
      else offsets.push({ topic, partition, offset: open.offset, leaderEpoch: open.leaderEpoch });
    }
    return offsets;
  }

  /**
   * Returns the positions of those partitions in which the committed offset covers every record that the application
   * has received, and is followed only by offsets without such records. With `includeNew`, a partition without a
   * committed offset qualifies if it has had no such record yet.
   */
  skipped(includeNew: boolean): OffsetToCommit[] {
    const offsets: OffsetToCommit[] = [];
    for (const state of this.#states.values()) {
      if (!state.hasSkipped) continue;
      const { topic, partition, committed, position, positionEpoch, committedMetadata: metadata } = state;
      const isCovered = committed < 0 ? includeNew && !state.isTouched : committed >= state.skippedFrom;
      if (!isCovered || committed >= position) continue;
      offsets.push({ topic, partition, offset: position, leaderEpoch: positionEpoch, metadata });
    }
    return offsets;
  }

  onCommitted(offsets: readonly OffsetToCommit[]): void {
    for (const { topic, partition, offset, leaderEpoch, metadata } of offsets) {
      const state = this.find(topic, partition);
      if (state === undefined || state.isOfFormerTopic(Number(offset))) continue;
      state.committed = Number(offset);
      state.committedMetadata = metadata;
      // Committing an offset declares the records before it processed, so an automatic commit must not commit an
      // earlier offset.
      if (state.committed <= state.processed) continue;
      this.activity.moved.add(state);
      state.processed = state.committed;
      state.processedEpoch = leaderEpoch ?? -1;
    }
  }

  /**
   * Rewinds these partitions to their committed offsets. A partition without a committed offset uses the given offset.
   */
  restart(partitions: ReadonlyMap<string, number>): void {
    for (const [key, offset] of partitions) {
      const state = this.#states.get(key);
      if (state !== undefined && !state.isOfFormerTopic(offset)) state.awaitCommitted(offset);
    }
    this.#parts.onChange();
  }

  /** The partitions that wait for the group's committed offset. */
  awaitingCommitted(): TopicPartition[] {
    return [...this.#states.values()]
      .filter((state) => state.isAwaitingCommitted)
      .map(({ topic, partition }) => ({ topic, partition }));
  }

  /** Sets the start positions from the committed offsets. A position that was set meanwhile is kept. */
  applyCommitted(offsets: readonly CommittedOffset[]): void {
    for (const { topic, partition, offset, leaderEpoch, metadata } of offsets) {
      const state = this.find(topic, partition);
      if (!state?.isAwaitingCommitted) continue;
      if (offset === undefined && state.startWithoutOffset !== undefined) {
        state.seek(state.startWithoutOffset);
      } else if (offset === undefined) {
        this.#parts.begin(state);
      } else {
        state.seek(Number(offset), leaderEpoch);
        state.source = 'group';
        state.committed = Number(offset);
        state.committedMetadata = metadata;
        state.processed = state.committed;
        state.processedEpoch = leaderEpoch ?? -1;
      }
    }
    this.#parts.onChange();
  }

  #added(topic: string, partition: number, awaitCommitted: boolean): PartitionState<K, V> {
    const state = new PartitionState<K, V>(topic, partition, this.activity);
    this.activity.unfetched.add(state);
    if (awaitCommitted) state.isAwaitingCommitted = true;
    else this.#parts.begin(state);
    followTopic(this.#cluster, state, this.#parts);
    state.isPaused = this.#pausedBefore.has(partitionKey(topic, partition));
    return state;
  }
}
