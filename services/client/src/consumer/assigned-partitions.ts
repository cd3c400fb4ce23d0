import type { Cluster } from '../cluster/cluster.ts';
import type { CommittedOffset, OffsetToCommit } from '../committed-offset.ts';
import { IllegalStateError } from '../errors.ts';
import { partitionKey, type TopicPartition } from '../topic-partition.ts';
import { PartitionActivity } from './partition-activity.ts';
import type { Finishing } from './partition-progress.ts';
import { PartitionState } from './partition-state.ts';
import { followTopic } from './recreated-topics.ts';

export interface AssignedPartitionsParts<K, V> {
  /**
   * Sets the start position of a partition that has no committed offset, or that has lost its position because of
   * `reason`.
   */
  readonly begin: (state: PartitionState<K, V>, reason?: string) => void;
  /** Discards the open records of a partition that was revoked, or whose topic was replaced. */
  readonly drop: (state: PartitionState<K, V>) => void;
  /** Called when a partition needs the group's committed offset again. */
  readonly loadCommitted: () => void;
  /** Called when the assignment or a position has changed, so that a fetch may be needed. */
  readonly onChange: () => void;
  readonly finishing: Finishing;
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
      this.#parts.drop(state);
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

  /** Returns the offsets for an automatic commit of these partitions, unless they are already committed. */
  processed(partitions: readonly TopicPartition[]): OffsetToCommit[] {
    const { pinned } = this.activity;
    return partitions.flatMap(({ topic, partition }) => {
      const state = this.find(topic, partition);
      const mark = state && pinned.has(state) ? pinned.get(state) : state?.progress.toCommit;
      if (mark === undefined || !state?.hasPosition || Number(mark.offset) === state.committed) return [];
      return { topic, partition, offset: Number(mark.offset), leaderEpoch: mark.leaderEpoch };
    });
  }

  /** Returns, for every partition, the offset after the last delivered or acknowledged record. */
  positions(): OffsetToCommit[] {
    const known = [...this.#states.values()].filter((state) => state.hasPosition);
    // Callbacks of `commitAsync` receive these offsets, as numbers unless records are waiting.
    return known.map(({ topic, partition, position, progress: { committable: next } }) => {
      return { topic, partition, ...next, offset: Number(next.offset) === position ? position : next.offset };
    });
  }

  /**
   * Returns the positions of those partitions in which the committed offset covers every record that the application
   * has received, and is followed only by offsets without such records. With `includeNew`, a partition without a
   * committed offset qualifies if it has had no such record yet.
   */
  skipped(includeNew: boolean): OffsetToCommit[] {
    const offsets: OffsetToCommit[] = [];
    for (const state of this.#states.values()) {
      // Who finishes ranges commits `toCommit`, which covers these offsets, with metadata of its own.
      if (!state.hasSkipped || this.#parts.finishing.mode === 'ranges') continue;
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
      const mark = { offset: BigInt(state.committed), leaderEpoch: leaderEpoch ?? -1 };
      const { pinned } = this.activity;
      // A commit beyond the position may have been made before a seek, and says nothing about the records since.
      if (state.committed <= state.position) state.progress.finish(mark.offset);
      const next = pinned.has(state) ? pinned.get(state) : state.progress.toCommit;
      if (mark.offset > (next?.offset ?? -1)) pinned.set(state, mark);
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
      const { startWithoutOffset: start, repeatedUpTo, committed } = state;
      const found = Number(offset);
      const applies =
        repeatedUpTo === undefined || (found !== committed && found > Number(start) && found <= repeatedUpTo);
      if (start !== undefined && (offset === undefined || !applies)) {
        state.seek(start);
      } else if (offset === undefined) {
        this.#parts.begin(state);
      } else {
        state.seek(found, leaderEpoch);
        state.source = 'group';
        state.committed = found;
        state.committedMetadata = metadata;
      }
    }
    this.#parts.onChange();
  }

  #added(topic: string, partition: number, awaitCommitted: boolean): PartitionState<K, V> {
    const state = new PartitionState<K, V>(topic, partition, this.activity, this.#parts.finishing);
    this.activity.unfetched.add(state);
    if (awaitCommitted) state.isAwaitingCommitted = true;
    else this.#parts.begin(state);
    followTopic(this.#cluster, state, this.#parts);
    state.isPaused = this.#pausedBefore.has(partitionKey(topic, partition));
    return state;
  }
}
