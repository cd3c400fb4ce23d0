import { errorCodes } from '@naru/kafka-protocol';
import { CommittedBatches } from '@naru/record';
import type { broker } from '@naru/rpc';
import type { Cluster } from '../cluster/cluster.ts';
import { Wakeups } from '../cluster/wakeups.ts';
import { type ConsumerConfig, parseResetPolicy, type ResetPolicy } from '../config.ts';
import type { Deserializers } from '../consumer-record.ts';
import {
  InvalidMetadataError,
  type KafkaError,
  LogTruncationError,
  NoOffsetForPartitionError,
  OffsetOutOfRangeError,
} from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import { FetchLane, type FetchTerms } from './fetch-lane.ts';
import { FetchedData, lastBatch } from './fetched-data.ts';
import type { PartitionState } from './partition-state.ts';
import { isolationLevelOf, PositionLookup } from './position-lookup.ts';

export interface FetcherParts<K, V> {
  readonly deserializers: Deserializers<K, V>;
  readonly partitions: () => AssignedPartitions<K, V>;
  /** Called when records, an error or a position become available to the application. */
  readonly onArrival: () => void;
  /** Called before `auto.offset.reset` replaces a position that is outside the log. */
  readonly onOutOfRange?: (state: PartitionState<K, V>, logStartOffset: number) => void;
}

const firstEnd: ResetPolicy = { kind: 'latest', isDefault: true };

/**
 * Prefetches records for the application. A partition is fetched again as soon as less than `max.partition.fetch.bytes`
 * of it are buffered, so that the next response is in flight while the application processes the previous one. The
 * buffer is bounded. No fetch is sent while `fetch.max.bytes` are buffered, and the fetches in flight can return at
 * most about the same amount again.
 *
 * Each broker has one fetch session, which is its stream (`FetchLane`). A request names a partition when its position
 * moves, and a response contains the partition when there is something to return. A response for an offset other than
 * the partition's fetch offset predates a seek and is discarded, regardless of its content.
 *
 * Each fetch carries the leader epoch of the record before the position (KIP-320). If the log has a different epoch at
 * that offset, it was truncated. The current leader therefore validates every position, including a position that
 * another consumer committed.
 *
 * With `client.rack`, a leader can redirect a partition to a follower (KIP-392). After any failure there, the partition
 * returns to the leader, so only the leader's response can reset a position.
 */
export class Fetcher<K, V> {
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #parts: FetcherParts<K, V>;
  readonly #resetPolicy: ResetPolicy;
  readonly #isolationLevel: number;
  readonly #positions: PositionLookup<K, V>;
  readonly #lanes = new Map<number, FetchLane<K, V>>();
  readonly #stopListening: () => void;
  readonly #wakeups: Wakeups;

  constructor(cluster: Cluster, config: ConsumerConfig, parts: FetcherParts<K, V>) {
    this.#cluster = cluster;
    this.#config = config;
    this.#parts = parts;
    this.#resetPolicy = parseResetPolicy(config['auto.offset.reset']);
    this.#isolationLevel = isolationLevelOf(config);
    this.#wakeups = new Wakeups(cluster.runtime, () => this.#runPass());
    this.#positions = new PositionLookup(cluster, config, {
      isClosed: () => this.#wakeups.isClosed,
      onRetry: (state, error) => this.#retry(state, error, false),
      onDone: () => {
        parts.onArrival();
        this.wake();
      },
    });
    this.#stopListening = cluster.metadata.onRefresh(() => {
      for (const lane of this.#lanes.values()) this.#dropFormerReplica(lane);
      if (config.startsAtEnd) this.#beginMissingTopics();
      this.wake();
    });
  }

  get isolationLevel(): number {
    return this.#isolationLevel;
  }

  /** Sets the start of a partition without a position according to `auto.offset.reset`. */
  begin(state: PartitionState<K, V>, reason?: string): void {
    const policy = this.#config.startsAtEnd && reason === undefined ? firstEnd : this.#resetPolicy;
    state.resetTo(policy);
    if (policy.kind !== 'none') return;
    const { topic, partition } = state;
    const message = `${topic}-${partition} has no position and auto.offset.reset is none; seek first`;
    state.failure = new NoOffsetForPartitionError(reason ? `${reason}: ${message}` : message, { topic, partition });
    if (reason !== undefined) this.#parts.onArrival();
  }

  /** All records of a topic that does not exist yet follow the consumer's start. */
  #beginMissingTopics(): void {
    for (const state of this.#parts.partitions().activity.unfetched) {
      const isMissing =
        this.#cluster.metadata.image.topicErrors.get(state.topic) === errorCodes.UNKNOWN_TOPIC_OR_PARTITION;
      if (isMissing && state.reset?.kind === 'latest' && state.reset.isDefault) state.resetTo(this.#resetPolicy);
    }
  }

  /** Schedules a pass after the code of the current turn. */
  wake(): void {
    this.#wakeups.wake();
  }

  close(): void {
    this.#wakeups.close();
    this.#stopListening();
  }

  #runPass(): void {
    const nowMs = this.#cluster.nowMs();
    let nextMs = this.#resetUnresponsiveLanes(nowMs);
    const byBroker = new Map<number, PartitionState<K, V>[]>();
    const toReset: PartitionState<K, V>[] = [];
    const { unfetched, bufferedBytes } = this.#parts.partitions().activity;
    for (const state of unfetched) {
      const ownBytes = state.bufferedBytes;
      if (state.session !== undefined) unfetched.delete(state);
      if (state.session !== undefined || state.isInLookup || state.isAwaitingCommitted) continue;
      // The position of a paused partition is still looked up, so that `seekToEnd` does not wait for `resume`.
      if (state.failure !== undefined || (state.isPaused && state.reset === undefined)) continue;
      if (state.retryAtMs > nowMs) nextMs = Math.min(nextMs, state.retryAtMs);
      else if (state.reset !== undefined) toReset.push(state);
      else if (ownBytes < this.#config['max.partition.fetch.bytes']) this.#assignToBroker(state, byBroker, nowMs);
    }
    if (toReset.length > 0) this.#positions.lookUp(toReset);
    const roomBytes = this.#config['fetch.max.bytes'] - bufferedBytes;
    if (roomBytes > 0) for (const [brokerId, states] of byBroker) this.#addToSession(brokerId, states, nowMs);
    this.#fetch(roomBytes);
    this.#wakeups.wakeAt(nextMs);
  }

  #assignToBroker(state: PartitionState<K, V>, byBroker: Map<number, PartitionState<K, V>[]>, nowMs: number): void {
    const brokerId = state.replica.choose(this.#cluster.metadata.partition(state.topic, state.partition), nowMs);
    if (brokerId < 0) {
      this.#onNoLeader(state);
      return;
    }
    const states = byBroker.get(brokerId);
    if (states === undefined) byBroker.set(brokerId, [state]);
    else states.push(state);
  }

  /** Waits for a leader, unless the topic can never be read because its name is invalid or access is denied. */
  #onNoLeader(state: PartitionState<K, V>): void {
    const { topic } = state;
    const code = this.#cluster.metadata.image.topicErrors.get(topic);
    const error = code === undefined ? undefined : errorFromCode(code, '', { topic });
    // Also after a refusal, because the permission may have been granted since.
    this.#cluster.metadata.requestRefresh();
    if (error === undefined || error.retriable) {
      const describe = (): string | undefined => this.#cluster.metadata.unavailableReason(topic, state.partition);
      this.#cluster.problems.report(problemKey(state), describe);
    } else {
      state.failure = error;
      this.#parts.onArrival();
    }
  }

  #resetUnresponsiveLanes(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const lane of this.#lanes.values()) {
      const { openFetch: pending, brokerId } = lane;
      if (pending === undefined) continue;
      const { metadata } = this.#cluster;
      // Partitions leave the lane with the refresh that names their new leader.
      pending.check(metadata, brokerId, nowMs);
      const isReplaced = pending.isLate && [...lane.partitions].every((one) => metadata.hasOtherLeader(one, brokerId));
      if (pending.isTimedOut || isReplaced) {
        this.#cluster.logger.warn({ broker: brokerId }, 'fetch timed out');
        lane.reset();
        continue;
      }
      if (pending.isLate) this.#leaveFollower(brokerId, lane.partitions);
      nextMs = Math.min(nextMs, pending.nextCheckMs);
    }
    return nextMs;
  }

  /**
   * A leader that is disconnected from the cluster does not know that it was replaced. As soon as the metadata names
   * the new leader, the partition is fetched there. The same applies to a follower that has left the ISR.
   */
  #dropFormerReplica(lane: FetchLane<K, V>): void {
    const nowMs = this.#cluster.nowMs();
    for (const state of lane.partitions) {
      const { replica } = state;
      const info = this.#cluster.metadata.partition(state.topic, state.partition);
      const isAtFollower = replica.followerId !== undefined;
      if (isAtFollower && !info?.isr.includes(lane.brokerId)) replica.fallBack('declined', nowMs);
      const brokerId = replica.choose(info, nowMs);
      if (brokerId !== lane.brokerId && (brokerId >= 0 || isAtFollower)) lane.forget(state);
    }
  }

  #addToSession(brokerId: number, states: readonly PartitionState<K, V>[], nowMs: number): void {
    const lane = this.#lane(brokerId);
    if (lane?.isOpen) {
      for (const state of states) lane.add(state);
      return;
    }
    const wait = lane?.ensureOpen(nowMs);
    if (wait === undefined) this.#cluster.metadata.requestRefresh();
    else this.#wakeups.wakeAt(wait.check(this.#cluster.metadata, brokerId, nowMs));
    const connectByMs = states.find(({ replica }) => replica.followerId === brokerId)?.replica.connectByMs;
    if (connectByMs === undefined) return;
    if (nowMs < connectByMs) this.#wakeups.wakeAt(connectByMs);
    else if (wait?.isOverdue !== false) this.#leaveFollower(brokerId, states);
  }

  /** Returns the partitions that are read from an unreachable follower to their leaders. */
  #leaveFollower(brokerId: number, states: Iterable<PartitionState<K, V>>): void {
    const affected = [...states].filter(({ replica }) => replica.followerId === brokerId);
    if (affected.length === 0) return;
    this.#cluster.logger.warn(
      { broker: brokerId },
      'the replica in client.rack is unreachable; reading from the leader',
    );
    for (const state of affected) {
      state.replica.fallBack('unreachable', this.#cluster.nowMs());
      state.session?.forget(state);
    }
    this.wake();
  }

  /** Buffered records and the open fetches share the memory limit. */
  #fetch(roomBytes: number): void {
    const lanes = [...this.#lanes.values()];
    const idle = roomBytes > 0 ? lanes.filter((lane) => lane.isIdle) : [];
    const terms: FetchTerms = {
      maxWaitMs: this.#config['fetch.max.wait.ms'],
      minBytes: this.#config['fetch.min.bytes'],
      maxBytes: Math.max(1, Math.floor(roomBytes / Math.max(1, idle.length))),
      isolationLevel: this.#isolationLevel,
    };
    const timeoutMs = this.#config['request.timeout.ms'];
    for (const lane of idle) this.#wakeups.wakeAt(lane.fetch(timeoutMs, terms, this.#partitionFetch));
    for (const lane of lanes) lane.sendChanges(terms, this.#partitionFetch);
  }

  readonly #partitionFetch = (state: PartitionState<K, V>): broker.PartitionFetch => {
    const { topic, partition, fetchOffset, fetchEpoch } = state;
    const info = this.#cluster.metadata.image.topics.get(topic);
    const rack = this.#config['client.rack'];
    return {
      topic,
      topicId: state.topicId,
      partition,
      fetchOffset,
      currentLeaderEpoch: info?.partitions[partition]?.leaderEpoch ?? -1,
      lastFetchedEpoch: fetchEpoch,
      maxBytes: this.#config['max.partition.fetch.bytes'],
      clientRack: rack !== '' && state.replica.acceptsRedirection(this.#cluster.nowMs()) ? rack : undefined,
    };
  };

  #lane(brokerId: number): FetchLane<K, V> | undefined {
    const link = this.#cluster.connections.link(brokerId);
    const known = this.#lanes.get(brokerId);
    if (link === undefined) return undefined;
    if (known?.link === link) return known;
    known?.reset();
    const lane = new FetchLane<K, V>(brokerId, link, {
      nowMs: () => this.#cluster.nowMs(),
      onResponse: (responded, response) => this.#onResponse(responded, response),
      onWritable: () => this.wake(),
      onBroken: (broken, error) => this.#onBroken(broken, error),
    });
    this.#lanes.set(brokerId, lane);
    return lane;
  }

  #onResponse(lane: FetchLane<K, V>, response: broker.FetchResponse): void {
    let hasArrived = false;
    if (!this.#cluster.problems.isEmpty) this.#cluster.problems.clear(`fetch ${lane.brokerId}`);
    for (const result of response.partitions) {
      const state = this.#parts.partitions().find(result.topic, result.partition);
      if (state?.session !== lane || state.fetchOffset !== result.fetchOffset) continue;
      if (this.#take(lane, state, result)) hasArrived = true;
    }
    if (hasArrived) this.#parts.onArrival();
    this.wake();
  }

  /** Returns true when something arrived for the application. */
  #take(lane: FetchLane<K, V>, state: PartitionState<K, V>, result: broker.PartitionFetched): boolean {
    if (this.#changeReplica(state, result)) {
      lane.remove(state);
      return false;
    }
    if (result.errorCode !== 0) {
      lane.remove(state);
      return this.#onError(state, result);
    }
    state.failedAttempts = 0;
    if (!this.#cluster.problems.isEmpty) this.#cluster.problems.clear(problemKey(state));
    state.wasOutOfRange = false;
    state.source = 'leader';
    state.highWatermark = result.highWatermark;
    state.lastStableOffset = result.lastStableOffset;
    state.logStartOffset = result.logStartOffset;
    if (result.diverging !== undefined) {
      lane.remove(state);
      return this.#onDiverging(state, result.diverging);
    }
    if (result.records.length === 0) return false;
    lane.remove(state);
    const { deserializers } = this.#parts;
    const checkCrcs = this.#config['check.crcs'];
    const { abortedTransactions } = result;
    const committed = abortedTransactions.length > 0 ? new CommittedBatches(abortedTransactions) : undefined;
    const before = state.fetchOffset;
    for (const bytes of result.records) {
      const last = lastBatch(bytes);
      if (last === undefined || last.lastOffset < state.fetchOffset) continue;
      const data = new FetchedData(state, bytes, { deserializers, checkCrcs, committed });
      state.fetched(data, last.lastOffset + 1, last.partitionLeaderEpoch);
    }
    return state.fetchOffset > before;
  }

  /** Returns true if the response requires a fetch from another replica. */
  #changeReplica(state: PartitionState<K, V>, result: broker.PartitionFetched): boolean {
    const { errorCode, diverging, preferredReadReplica } = result;
    const { replica, topic, partition } = state;
    const isFailed = errorCode !== 0 || diverging !== undefined;
    if (replica.followerId !== undefined && (isFailed || preferredReadReplica !== undefined)) {
      this.#cluster.logger.debug({ topic, partition, errorCode }, 'reading from the leader');
      replica.fallBack('declined', this.#cluster.nowMs());
      this.#cluster.metadata.applyLeaderHint(result);
      this.#cluster.metadata.requestRefresh();
      return true;
    }
    if (isFailed || preferredReadReplica === undefined) return false;
    this.#cluster.logger.debug({ topic, partition, broker: preferredReadReplica }, 'reading from a follower');
    const leaderEpoch = this.#cluster.metadata.partition(topic, partition)?.leaderEpoch ?? -1;
    replica.redirect(preferredReadReplica, leaderEpoch, this.#cluster.nowMs(), this.#config['metadata.max.age.ms']);
    return true;
  }

  /** Returns true if the error must be reported to the application. */
  #onError(state: PartitionState<K, V>, result: broker.PartitionFetched): boolean {
    const { topic, partition } = state;
    const error = errorFromCode(result.errorCode, result.errorMessage, { topic, partition });
    if (error instanceof OffsetOutOfRangeError) return this.#onOutOfRange(state, result, error);
    if (!error.retriable) {
      state.failure = error;
      return true;
    }
    this.#retry(state, error, this.#cluster.metadata.applyLeaderHint(result));
    return false;
  }

  /**
   * Handles a log that differs from the records read before the fetch offset (KIP-320, rows 22, 54), because it was
   * truncated by an unclean election or lost with a disk. As in Kafka, reading continues at the first divergent offset,
   * so that no new record is skipped. With the reset policy `none`, reading fails instead.
   */
  #onDiverging(state: PartitionState<K, V>, end: broker.EpochEnd): boolean {
    const { topic, partition, position, positionEpoch } = state;
    // A broker that identifies topics only by name sends the same response for a re-created topic.
    this.#cluster.metadata.requestRefresh();
    // Prefetched records are discarded and fetched again. The next response shows whether the application has read
    // records that no longer exist.
    if (state.fetchOffset !== position) {
      state.seek(position, positionEpoch);
      return false;
    }
    const message = `${topic}-${partition} was truncated: the log that was read up to offset ${position}, of leader epoch ${positionEpoch}, diverges from offset ${end.endOffset} on`;
    if (this.#resetPolicy.kind === 'none') {
      const offsets = { offset: BigInt(position), divergentOffset: BigInt(end.endOffset) };
      state.failure = new LogTruncationError(`${message}; seek to continue`, { topic, partition, ...offsets });
      return true;
    }
    this.#cluster.logger.warn({ topic, partition, offset: position, divergentOffset: end.endOffset }, message);
    state.seek(end.endOffset, end.epoch);
    return false;
  }

  /**
   * Handles a position outside the log. Retention may have deleted the records before the log start offset. A position
   * beyond the end either has an unknown origin or was reported by a stale leader. Fresh metadata resolves the latter
   * case, so the reset policy is applied only when the offset is out of range a second time (row 54).
   */
  #onOutOfRange(state: PartitionState<K, V>, result: broker.PartitionFetched, error: KafkaError): boolean {
    const wasDeleted = state.fetchOffset < result.logStartOffset;
    if (!wasDeleted && !state.wasOutOfRange) {
      this.#retry(state, error, false);
      state.wasOutOfRange = true;
      this.#cluster.metadata.requestRefresh();
      return false;
    }
    const { topic, partition, fetchOffset } = state;
    // The records before the position are still valid, and the application reads them first.
    if (state.buffered.length + state.decoded.length > 0) {
      state.retryAtMs = this.#cluster.nowMs() + this.#cluster.retryPauseMs(1);
      return false;
    }
    if (this.#resetPolicy.kind === 'none') {
      state.failure = new OffsetOutOfRangeError(`offset ${fetchOffset} of ${topic}-${partition} is out of range`, {
        topic,
        partition,
      });
      return true;
    }
    // Apache Kafka does not report the start of the log with this error.
    const policy: ResetPolicy = this.#config.startsAtEnd
      ? { kind: 'earliest', lostOffset: fetchOffset }
      : this.#resetPolicy;
    this.#cluster.logger.warn({ topic, partition, offset: fetchOffset, reset: policy.kind }, 'offset out of range');
    this.#parts.onOutOfRange?.(state, result.logStartOffset);
    state.resetTo(policy);
    return false;
  }

  #retry(state: PartitionState<K, V>, error: KafkaError, isLeaderKnown: boolean): void {
    state.failedAttempts++;
    if (error instanceof InvalidMetadataError) this.#cluster.metadata.requestRefresh();
    const { topic, partition } = state;
    this.#cluster.logger.debug({ err: error, topic, partition }, 'retrying fetch');
    const describe = (): string => `${topic}-${partition} cannot be read: ${error.message}`;
    this.#cluster.problems.report(problemKey(state), describe);
    state.retryAtMs = isLeaderKnown
      ? 0
      : this.#cluster.nowMs() + this.#cluster.retryPauseMs(state.failedAttempts, error);
  }

  #onBroken(lane: FetchLane<K, V>, error: KafkaError): void {
    if (this.#wakeups.isClosed) return;
    this.#cluster.logger.debug({ err: error, broker: lane.brokerId }, 'fetch stream failed');
    this.#leaveFollower(lane.brokerId, this.#parts.partitions().values());
    const hasMoved = (state: TopicPartition): boolean => this.#cluster.metadata.hasOtherLeader(state, lane.brokerId);
    const describe = (): string | undefined =>
      [...this.#parts.partitions().values()].every(hasMoved)
        ? undefined
        : `records cannot be fetched: ${error.message}`;
    this.#cluster.problems.report(`fetch ${lane.brokerId}`, describe);
    this.#cluster.metadata.requestRefresh();
    this.#wakeups.wakeAt(this.#cluster.nowMs() + Math.max(1, lane.link.pauseMs));
  }
}

function problemKey({ topic, partition }: TopicPartition): string {
  return `fetch ${topic}-${partition}`;
}
