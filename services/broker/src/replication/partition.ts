import { batchesOf, encodeMarker, isSequenceUpTo, isTransactional, readBatchHeader } from '@naru/record';
import { assert } from '@naru/runtime';
import { StorageError } from '../log/log-errors.ts';
import type { EndOffset, FetchedBatches, LeaderAppend, ReadResult } from '../log/log-types.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { MarkerRequest, ProducerVerdict } from '../log/producers/producer-state.ts';
import { assertSpaceForRecords } from '../log/shortage.ts';
import type { VerificationGuard } from '../log/transactions/verifications.ts';
import type { Member } from '../metadata/partition-state.ts';
import type { TopicTraffic } from '../traffic/topic-traffic.ts';
import type { AckWaiter } from './ack-queue.ts';
import { type FollowerLogEnd, type Reconciliation, reconcile } from './core/log-reconciliation.ts';
import { deletedEnd } from './core/removal-rules.ts';
import type { FollowerLogStarts } from './follower-log-starts.ts';
import { LocalReplica, type LocalReplicaOptions, type ReplicaState } from './local-replica.ts';
import { PartitionFollower, type PartitionFollowerOptions } from './partition-follower.ts';
import type { AppendOutcome, FollowerRequest, LeaderCheck, MarkersOutcome } from './partition-outcomes.ts';
import type { DeletedRecords } from './removal/deleted-records.ts';
import type { RemoteReader } from './tiering/remote-reader.ts';
import { RetainedLog } from './tiering/retained-log.ts';
import type { Watchers } from './watchers.ts';

export interface PartitionOptions extends Omit<LocalReplicaOptions, 'onFollowerProgress'>, PartitionFollowerOptions {
  readonly remote: RemoteReader;
  /** Called on a follower when its flushed offset or log start offset has increased, or consumers have arrived. */
  readonly onFollowerProgress: (partition: Partition) => void;
}

/** A follower counts as read by consumers for this long after their last fetch. */
const consumerIdleMs = 10_000;

const noOffsets: readonly number[] = [];

/** `isolation.level` of a consumer. */
export type Isolation = 'read_uncommitted' | 'read_committed';

/**
 * A partition with a replica on this broker, as request handlers see it. This class is the leader's side: appends by
 * producers, and reads by consumers and followers. An append is synchronous up to the write into the page cache.
 */
export class Partition {
  readonly log: PartitionLog;
  readonly retained: RetainedLog;
  readonly topic: string;
  readonly topicId: string;
  readonly index: number;
  readonly traffic: TopicTraffic;
  /** Changes the role, and maintains the ISR and the high watermark. */
  readonly replica: LocalReplica;
  readonly follower: PartitionFollower;
  readonly state: ReplicaState;
  readonly highWatermarkWatchers: Watchers;
  readonly followerLogStarts: FollowerLogStarts;
  readonly #options: PartitionOptions;
  #consumerFetchedAtMs: number | undefined;

  constructor(options: PartitionOptions) {
    const { log } = options;
    this.log = log;
    this.retained = new RetainedLog(log, options.remote, () => this.#hiddenEnd);
    this.topic = log.topic;
    this.topicId = log.topicId;
    this.index = log.partition;
    this.traffic = options.traffic.ofTopic(log);
    this.#options = options;
    this.replica = new LocalReplica({ ...options, onFollowerProgress: () => options.onFollowerProgress(this) });
    this.follower = new PartitionFollower(this.replica, options);
    this.state = this.replica.state;
    this.highWatermarkWatchers = this.replica.highWatermarkWatchers;
    this.followerLogStarts = this.replica.followerLogStarts;
  }

  get highWatermark(): number {
    return this.state.highWatermark;
  }

  /** The start that clients see. Replication uses `localStartOffset`, which is later if there are remote records. */
  get logStartOffset(): number {
    return this.retained.startOffset;
  }

  get localStartOffset(): number {
    return this.log.logStartOffset;
  }

  /**
   * Clients see no records below this offset. It is 0 unless the log has records that another leader has deleted. A
   * leader uses the state of its election, because its own deletions take effect when it performs them.
   */
  get #hiddenEnd(): number {
    const state = this.state.leader?.leadership.state ?? this.#options.remote.saved.stateOf(this.log);
    const end = deletedEnd(state?.leaderDeletion, this.log);
    return end > this.log.logStartOffset ? end : 0;
  }

  /** Called on a new leader. Deletes the hidden records as soon as they are committed. Retention tries again. */
  repeatDeletion(): void {
    if (this.#hiddenEnd === 0) return;
    const watcher = {
      wake: (): void => {
        if (this.isLeader && this.highWatermark < this.#hiddenEnd) return;
        this.highWatermarkWatchers.delete(watcher);
        if (this.isLeader) this.#options.gate.start.repeatDeletion(this.log);
      },
    };
    this.highWatermarkWatchers.add(watcher);
    watcher.wake();
  }

  /** On a leader: work on the records below this offset may be given up. See `StartGate.confirmedStart`. */
  get confirmedStartOffset(): number {
    return this.retained.startBefore(this.#options.gate.start.confirmedStart(this.log, this.followerLogStarts));
  }

  get deletions(): DeletedRecords {
    return this.#options.gate.start.deletionsOf(this.log);
  }

  get leaderEpoch(): number {
    return this.state.leaderEpoch;
  }

  get isLeader(): boolean {
    return this.state.role === 'leader';
  }

  // Requests from clients.

  checkLeader(clientEpoch: number): LeaderCheck {
    if (clientEpoch >= 0 && clientEpoch < this.state.leaderEpoch) return 'fenced-leader-epoch';
    if (clientEpoch > this.state.leaderEpoch) return 'unknown-leader-epoch';
    if (this.state.role !== 'leader') return this.log.state.kind === 'failed' ? 'storage-failed' : 'not-leader';
    return 'leader';
  }

  /**
   * `records` must have passed `validateBatch` for producers. The log retains the bytes. Duplicates are not appended
   * again (KIP-98), but with acks=all they wait for replication like new records, because the first attempt may not be
   * replicated yet. Transactional batches require acks=all, because records that only the leader has can be lost after
   * the commit.
   */
  append(records: Uint8Array, requiresAll: boolean, guard?: VerificationGuard): AppendOutcome {
    const leader = this.state.leader;
    if (leader === undefined) return { kind: 'not-leader' };
    if (!requiresAll && isTransactional(records)) return { kind: 'invalid-required-acks' };
    // This is checked before the append, because a rejected record must not be in the log (C13, row 7).
    if (requiresAll && leader.isUnderMinInSync) return { kind: 'not-enough-replicas' };
    const verdict = this.log.producers.check(records, guard);
    if (verdict.kind === 'duplicate') return this.#appendRest(records, verdict);
    return verdict.kind === 'new' ? this.#appendNew(records, requiresAll) : verdict;
  }

  /**
   * Like `append` with acks=all, for a producer that sends a batch only when its previous one is committed. If the log
   * has lost or forgotten that one, it will never be sent again, so the batch is appended without it.
   */
  appendAcrossGap(batch: Uint8Array): AppendOutcome {
    const outcome = this.append(batch, true);
    const { producerId, producerEpoch, baseSequence } = readBatchHeader(batch);
    const isAhead = isSequenceUpTo(this.log.producers.nextSequence(producerId, producerEpoch), baseSequence);
    const hasGap = outcome.kind === 'unknown-producer-id' || (outcome.kind === 'out-of-order-sequence' && isAhead);
    return hasGap ? this.#appendNew(batch) : outcome;
  }

  /**
   * Called before `append`. Returns undefined if the records can be appended immediately. Otherwise they begin a
   * transaction in this partition. The caller must then ask the transaction coordinator whether the partition belongs
   * to the transaction, and pass the guard to `append` only if it does (KIP-890).
   */
  prepareVerification(records: Uint8Array): VerificationGuard | undefined {
    return this.isLeader ? this.log.producers.prepareVerification(records, this.#options.clock.wallMs()) : undefined;
  }

  /**
   * Ends transactions, with one write for all markers and at most one marker per producer. The coordinator's decision
   * must be final, because consumers see the result as soon as the markers are replicated.
   */
  appendMarkers(markers: readonly MarkerRequest[]): MarkersOutcome {
    const { leader } = this.state;
    if (leader === undefined) return { kind: 'not-leader' };
    if (leader.isUnderMinInSync) return { kind: 'not-enough-replicas' };
    const verdicts = markers.map((marker) => this.log.producers.checkMarker(marker));
    const nowMs = this.#options.clock.wallMs();
    const batches = markers.filter((_, i) => verdicts[i] === 'written').map((marker) => encodeMarker(marker, nowMs));
    try {
      if (batches.length > 0) this.#appendToLog(Buffer.concat(batches));
      return { kind: 'appended', verdicts, endOffset: batches.length > 0 ? this.log.logEndOffset : 0 };
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return { kind: 'storage-failed', error };
    }
  }

  #appendToLog(records: Uint8Array, requiresAll = false): LeaderAppend {
    const appended = this.log.appendAsLeader(
      records,
      this.state.leaderEpoch,
      this.#options.clock.wallMs(),
      requiresAll,
    );
    this.replica.appendedAsLeader();
    return appended;
  }

  #appendNew(records: Uint8Array, requiresAll = false): AppendOutcome {
    try {
      assertSpaceForRecords(this.log, records.length);
      const appended = this.#appendToLog(records, requiresAll);
      this.traffic.messagesIn.add(appended.lastOffset + 1 - appended.baseOffset);
      this.traffic.bytesIn.add(records.length);
      return {
        kind: 'appended',
        baseOffset: appended.baseOffset,
        batchBaseOffsets: noOffsets,
        endOffset: appended.lastOffset + 1,
        logAppendTimeMs: appended.logAppendTimeMs,
        logStartOffset: this.logStartOffset,
      };
    } catch (error) {
      if (!(error instanceof StorageError)) throw error;
      return { kind: 'storage-failed', error };
    }
  }

  #appendRest(
    records: Uint8Array,
    { baseOffsets, endOffset, newFrom }: ProducerVerdict & { kind: 'duplicate' },
  ): AppendOutcome {
    const [baseOffset = -1] = baseOffsets;
    const { logStartOffset } = this;
    if (newFrom === records.length) {
      return {
        kind: 'appended',
        baseOffset,
        batchBaseOffsets: baseOffsets,
        endOffset,
        logAppendTimeMs: -1,
        logStartOffset,
      };
    }
    const rest = records.subarray(newFrom);
    const outcome = this.#appendNew(rest);
    if (outcome.kind !== 'appended') return outcome;
    const batchBaseOffsets = [...baseOffsets];
    for (const { header } of batchesOf(rest)) batchBaseOffsets.push(header.baseOffset);
    return { ...outcome, baseOffset, batchBaseOffsets };
  }

  /** See `LocalReplica.awaitReplication`. */
  awaitReplication(endOffset: number, waiter: AckWaiter): void {
    this.replica.awaitReplication(endOffset, waiter);
  }

  /**
   * Await this before returning the latest offset to a client. With a single replica, the high watermark waits for the
   * disk but acks=1 does not, so a producer that requests the latest offset after its acknowledgement could receive an
   * offset before its own record. Kafka advances the high watermark before it acknowledges. In Naru the offset request
   * waits for the sync in progress instead, so that no returned offset is lost in a power failure and no write is
   * delayed. With several replicas, acks=1 implies nothing about the high watermark, as in Kafka.
   *
   * The wait also ends if the sync lacks disk space, because the request may be the one that frees space.
   */
  acknowledgedIsCommitted(): Promise<void> | undefined {
    const { leader, highWatermark, logEndOffset } = this.state;
    if (!leader?.isAlone || highWatermark >= logEndOffset) return undefined;
    const watchers = this.replica.refusedSyncWatchers;
    return new Promise((resolve) => {
      const watcher = {
        wake: (): void => {
          watchers.delete(watcher);
          resolve();
        },
      };
      watchers.add(watcher);
      this.awaitReplication(logEndOffset, { acknowledged: watcher.wake });
    });
  }

  get lastStableOffset(): EndOffset {
    return this.log.committed.lastStableOffset(this.state.highWatermark);
  }

  /** Returns the end of the range that consumers can read. It advances only together with the high watermark. */
  endFor(isolation: Isolation): EndOffset {
    return isolation === 'read_committed' ? this.lastStableOffset : this.state.highWatermark;
  }

  /** Reads from memory, up to `endFor(isolation)`. Returns undefined if the records must be read from disk. */
  readNow(offset: number, maxBytes: number, isolation: Isolation = 'read_uncommitted'): FetchedBatches | undefined {
    const { log } = this;
    if (offset < this.#hiddenEnd) return undefined;
    return (isolation === 'read_committed' ? log.committed : log).readNow(offset, maxBytes, this.endFor(isolation));
  }

  /** Reads from the disk or from the object store. Throws `StorageError`. */
  async read(offset: number, maxBytes: number, isolation: Isolation = 'read_uncommitted'): Promise<ReadResult> {
    const { log } = this;
    if (offset < this.#hiddenEnd)
      return { kind: 'out-of-range', logStartOffset: this.logStartOffset, logEndOffset: log.logEndOffset };
    const local = await (isolation === 'read_committed' ? log.committed : log).read(
      offset,
      maxBytes,
      this.endFor(isolation),
    );
    if (local.kind !== 'out-of-range' || !this.retained.isRemote(offset)) return local;
    return this.retained.readRemote(offset, maxBytes, isolation === 'read_committed');
  }

  /**
   * Checks whether the records that a client has read before `fetchOffset` match this log (KIP-320), using the same
   * rule as for followers. A remote position is checked when it is read.
   */
  checkPosition(reader: FollowerLogEnd): Reconciliation {
    if (reader.fetchOffset < this.#hiddenEnd) return { kind: 'out-of-range' };
    if (this.retained.isRemote(reader.fetchOffset)) return { kind: 'consistent' };
    return reconcile(reader, this.replica.logView);
  }

  /**
   * Moves the log start offset of a leader, at most to the high watermark, because uncommitted records are never
   * deleted. The waiting fetches of followers are answered at once. See `StartGate.deleteBefore`.
   */
  async deleteRecordsBefore(offset: number): Promise<boolean> {
    assert(offset <= this.state.highWatermark, 'only committed records are deleted');
    const isRecorded = await this.#options.gate.start.deleteBefore(this.log, offset, 'a request');
    this.replica.logStartMoved();
    this.followerLogStarts.watchers.wakeAll();
    this.highWatermarkWatchers.wakeAll();
    return isRecorded;
  }

  // Reads from followers (KIP-392).

  /** On the leader: whether a follower has `offset` in its log, and has been caught up since the given time. */
  isAvailableAt({ brokerId, brokerEpoch }: Member, offset: number, caughtUpSinceMs: number): boolean {
    // Fetch sessions skip a dormant replica, and record their last fetch only now.
    this.replica.wakeWatchers.wakeAll();
    const progress = this.state.leader?.progressOf(brokerId);
    if (!progress?.isFetching || progress.brokerEpoch !== brokerEpoch || progress.caughtUpAtMs < caughtUpSinceMs)
      return false;
    return (this.followerLogStarts.of(brokerId, brokerEpoch) ?? 0) <= offset && offset <= progress.replicatedOffset;
  }

  /** On a follower: whether the leader should send each new high watermark immediately. */
  get hasConsumers(): boolean {
    if (this.#consumerFetchedAtMs === undefined) return false;
    const idleMs = this.#options.clock.monotonicMs() - this.#consumerFetchedAtMs;
    return idleMs < consumerIdleMs || this.highWatermarkWatchers.size > 0;
  }

  consumerFetchedFromFollower(): void {
    const isFirst = !this.hasConsumers;
    this.#consumerFetchedAtMs = this.#options.clock.monotonicMs();
    if (isFirst) this.#options.onFollowerProgress(this);
  }

  // Requests from followers.

  /**
   * Records the follower's progress if the fetch is from this leader epoch and the follower's log is a prefix of this
   * log (rows 3, 4).
   */
  followerFetched(request: FollowerRequest): Exclude<LeaderCheck, 'leader'> | Reconciliation {
    const check = this.checkLeader(request.leaderEpoch);
    if (check !== 'leader') return check;
    this.followerLogStarts.fetched(request.brokerId, request.brokerEpoch, request.logStartOffset);
    const result = reconcile(request, this.replica.logView);
    if (result.kind !== 'consistent') return result;
    this.replica.followerFetched(request);
    this.#options.gate.start.followerFetched(this.log, this.followerLogStarts);
    if (request.logStartOffset < this.log.logStartOffset)
      this.#options.gate.start.compare(this.log, request.brokerId, request.logStartOffset);
    return result;
  }

  readNowForFollower(offset: number, maxBytes: number): FetchedBatches | undefined {
    return this.log.readNow(offset, maxBytes, this.state.logEndOffset);
  }

  readForFollower(offset: number, maxBytes: number): Promise<ReadResult> {
    return this.log.read(offset, maxBytes, this.state.logEndOffset);
  }

  sentToFollower(records: readonly Uint8Array[]): void {
    for (const { length } of records) this.#options.traffic.replicationBytesOut.add(length);
  }
}
