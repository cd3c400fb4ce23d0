import type { Cluster } from '../cluster/cluster.ts';
import type { CommittedOffset, OffsetToCommit } from '../committed-offset.ts';
import { IllegalStateError } from '../errors.ts';
import { partitionKey, type TopicPartition } from '../topic-partition.ts';
import { type Acknowledgements, UnacknowledgedRecords } from './acknowledgements.ts';
import { PartitionActivity } from './partition-activity.ts';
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
  readonly acknowledgements: Acknowledgements | undefined;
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
  #hasWarnedOfPassed = false;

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

  /** Called at each poll. A position that has moved is committed only if the application polls again. */
  markProcessed(): void {
    // Acknowledgements do not depend on polls, and are evaluated for each commit.
    if (this.#parts.acknowledgements !== undefined) return;
    for (const state of this.activity.moved) if (state.progress.open.size === 0) this.#mark(state);
  }

  /** Also covers partitions with open records, which costs a search of those records. */
  markAllProcessed(): void {
    for (const state of this.#states.values()) this.#mark(state);
  }

  #mark(state: PartitionState<K, V>): void {
    if (!state.hasPosition) return;
    state.progress.advance({ offset: BigInt(state.position), leaderEpoch: state.positionEpoch });
    if (state.progress.open.size === 0) this.activity.moved.delete(state);
  }

  /**
   * Same as `markProcessed`, for the positions that can move while a poll is waiting: past transaction markers or
   * aborted records, or to the result of the application's `seekToEnd`.
   */
  markSkipped(): void {
    if (this.#parts.acknowledgements !== undefined) return;
    for (const state of this.activity.moved) {
      if (state.progress.open.size === 0 && (state.hasSkipped || state.isTouched)) this.#mark(state);
    }
  }

  /**
   * Returns the offsets up to which the application has processed these partitions, unless they are already committed.
   */
  processed(partitions: readonly TopicPartition[]): OffsetToCommit[] {
    const offsets: OffsetToCommit[] = [];
    for (const { topic, partition } of partitions) {
      const state = this.find(topic, partition);
      const processed = state?.hasPosition ? state.progress.processed : undefined;
      if (processed === undefined || Number(processed.offset) === state?.committed) continue;
      offsets.push({ topic, partition, offset: Number(processed.offset), leaderEpoch: processed.leaderEpoch });
    }
    return offsets;
  }

  /** Returns, for every partition, the offset after the last delivered or acknowledged record. */
  positions(): OffsetToCommit[] {
    const known = [...this.#states.values()].filter((state) => state.hasPosition);
    // Callbacks of `commitAsync` receive these offsets, as numbers unless records are waiting.
    return known.map(({ topic, partition, position, committable: next }) => {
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
      const { progress } = state;
      const mark = { offset: BigInt(state.committed), leaderEpoch: leaderEpoch ?? -1 };
      // A commit beyond the position may have been made before a seek, and says nothing about the records since.
      if (state.committed <= state.position) {
        for (const open of progress.open) open.onCommitted(mark);
        progress.unacknowledged?.removeBetween(0, state.committed);
      }
      if (progress.passed !== undefined && progress.passed < mark.offset) this.#warnOfPassed(state);
      // Committing an offset declares the records before it processed, so an automatic commit must not commit an
      // earlier offset.
      if (mark.offset <= (progress.processed?.offset ?? -1)) continue;
      this.activity.moved.add(state);
      progress.processed = mark;
    }
  }

  #warnOfPassed({ topic, partition, progress }: PartitionState<K, V>): void {
    if (this.#hasWarnedOfPassed) return;
    this.#hasWarnedOfPassed = true;
    const message =
      'a commit has passed a record at which a loop was left by break or an error; to receive such records again, ' +
      'pass { repeatUnfinished: true } to the consumer, records() or batches()';
    this.#cluster.logger.warn({ topic, partition, offset: String(progress.passed) }, message);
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
        state.progress.advance({ offset, leaderEpoch: leaderEpoch ?? -1 });
      }
    }
    this.#parts.onChange();
  }

  #added(topic: string, partition: number, awaitCommitted: boolean): PartitionState<K, V> {
    const state = new PartitionState<K, V>(topic, partition, this.activity);
    const { acknowledgements } = this.#parts;
    state.progress.unacknowledged =
      acknowledgements && new UnacknowledgedRecords(acknowledgements, { topic, partition });
    this.activity.unfetched.add(state);
    if (awaitCommitted) state.isAwaitingCommitted = true;
    else this.#parts.begin(state);
    followTopic(this.#cluster, state, this.#parts);
    state.isPaused = this.#pausedBefore.has(partitionKey(topic, partition));
    return state;
  }
}
