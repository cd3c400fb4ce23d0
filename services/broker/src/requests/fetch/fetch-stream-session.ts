import { errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { type Deadlines, type Expiring, releaseAll, type TurnEnd } from '@naru/runtime';
import type { AbortedTransaction, FetchedBatches } from '../../log/log-types.ts';
import type { Holding } from '../../memory/holding.ts';
import { itemBytes } from '../../memory/sizes.ts';
import { codeOf, type Outcome } from '../../replication/error-codes.ts';
import type { LeaderConfirmation } from '../../replication/leader-confirmation.ts';
import type { Isolation, Partition } from '../../replication/partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import type { Authorizer } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import { Access } from '../authorization/access.ts';
import { need } from '../authorization/required-acls.ts';
import { isolationOf } from '../isolation.ts';
import type { ResponseShare } from '../limits/response-memory.ts';
import { fetchRemote, markDelivered, needsDownload, type RemoteLimits } from './remote-fetch.ts';
import type { ReplicaSelector } from './replica-selector.ts';
import { StreamPartition } from './stream-partition.ts';
import { type Wait, WaitingPositions } from './waiting-positions.ts';

type PartitionResult = broker.PartitionFetched;

/** Checked when a partition is requested, and again before its records are sent. */
export const fetchNeeds = [need('read', 'topic')];

export interface FetchStreamSessionOptions {
  readonly authorizer: Authorizer;
  readonly caller: Caller;
  /** Partitions leave and return with each response, so the session holds the memory for the most that it has had. */
  readonly memory: Holding;
  readonly replicas: ReplicaManager;
  readonly leaders: Pick<LeaderConfirmation, 'confirm'>;
  readonly selector: ReplicaSelector;
  /** See `SlowHostMonitor.addedWaitMs`. */
  readonly addedWaitMs?: () => number;
  readonly deadlines: Deadlines;
  readonly turnEnd: TurnEnd;
  /** `fetch.max.bytes`: the maximum size of a response. The first batch may exceed it (KIP-74). */
  readonly responseBytesMax: number;
  /** Limits the records while responses are unread. Undefined if there is no limit. */
  readonly share?: ResponseShare | undefined;
  /** The records are borrowed. */
  readonly send: (results: PartitionResult[], recordBytes: number) => void;
}

/** The records read for a response, in the order of the request. */
type Read = Map<StreamPartition, Pick<FetchedBatches, 'records' | 'sizeBytes' | 'nextOffset' | 'aborted'>>;

const nothingRead = { records: [], sizeBytes: 0, nextOffset: 0 };

/** A read returns a complete batch regardless of its limit, so a disk read counts as at least this many bytes. */
const diskReadBytesMin = 1_048_576;
/** The reads for one response count as at most this many bytes, unless `fetch.max.bytes` is larger. */
const readBytesMax = 64 * diskReadBytesMin;
const memoryStepBytes = 8 * itemBytes.sessionPartition;
const followerCheckIntervalMs = 250;
/** As in Kafka, a fetch waits this long for remote records, whatever its `max_wait_ms`. Local records do not wait. */
const remoteWaitMs = 500;

/**
 * The fetch session of a gRPC stream. Fetches of Kafka's protocol use it through
 * `requests/kafka/fetch/session-reader.ts`.
 *
 * The session lives as long as its stream and stores the partitions that the client reads, so that the cost of a poll
 * depends only on the changes. A consumer of 1,000 partitions names a partition only when its position has moved.
 * Records, an error, a divergence or a redirection remove a partition from the session. To continue reading, the client
 * sends the next position.
 *
 * Invariant: **a partition that the client considers part of the session is in the session, or a response for it is in
 * flight.** This holds because the stream is reliable and ordered, the session ends with its stream, and a partition
 * leaves the session only with a response or at the client's request. Messages can cross:
 *
 * - The client seeks while a response is in flight, and has sent or will send another position. The response contains
 *   the position that it refers to, so the client discards it.
 * - The client seeks away and back. Both responses contain the same records, and the second response is discarded.
 * - The leader changes. The partition is rejected once, with a hint that names the new leader. An isolated leader is
 *   not notified of the change, so a client that learns of a newer leader removes the partition from this session.
 *
 * A response is sent when `min_bytes` are available, a partition has an error, or `max_wait_ms` have passed. Until then
 * no code runs. A partition wakes the session when its high watermark advances, which also moves the last stable offset
 * for read_committed. Records in the tail of the log are returned in the same turn, without a promise.
 */
export class FetchStreamSession implements Expiring {
  readonly #options: FetchStreamSessionOptions;
  readonly #partitions = new Map<Partition, StreamPartition>();
  /** Partitions that may have records, or may have lost their leader. */
  readonly #ready = new Set<StreamPartition>();
  /** Partitions whose current high watermark has not been sent to the client. */
  readonly #unreported = new Set<StreamPartition>();
  readonly #waiting: WaitingPositions;
  #failed: PartitionResult[] = [];
  #want: broker.FetchRequest | undefined;
  #slot: number | undefined;
  #isExpired = false;
  /** The authorizer's version at the last check of all partitions. */
  #aclVersion: unknown;
  /** Undefined until the session reads from a follower. */
  #followersCheckedAtMs: number | undefined;
  #isReading = false;
  #isClosed = false;

  constructor(options: FetchStreamSessionOptions) {
    this.#options = options;
    this.#waiting = new WaitingPositions(options);
    this.#aclVersion = options.authorizer.version;
  }

  get partitionsCount(): number {
    return this.#partitions.size;
  }

  get refusalsCount(): number {
    return this.#failed.length;
  }

  get isWanted(): boolean {
    return this.#want !== undefined;
  }

  /** Returns false if another fetch is already waiting, which indicates a bug in the client. */
  handle(request: broker.FetchRequest): boolean {
    for (const { topic, partition } of request.forgotten) {
      this.#waiting.remove({ topic, partition });
      this.#forget(topic, partition);
    }
    for (const requested of request.partitions) this.#add(requested);
    if (request.wantData) {
      if (this.#want !== undefined) return false;
      this.#want = request;
      this.#isExpired = request.maxWaitMs <= 0 || request.minBytes <= 0;
      this.#checkFollowers();
    }
    this.#respondIfDue();
    const isWaiting = request.wantData && this.#want === request && !this.#isExpired;
    const { deadlines, addedWaitMs } = this.#options;
    if (isWaiting) this.#slot = deadlines.set(this, request.maxWaitMs + (addedWaitMs?.() ?? 0));
    return true;
  }

  expired(): void {
    this.#slot = undefined;
    this.#isExpired = true;
    this.#respondIfDue();
  }

  close(): void {
    this.#isClosed = true;
    this.#options.memory.resize(0);
    this.#want = undefined;
    this.#stopWaiting();
    for (const entry of this.#partitions.values()) entry.release();
    this.#partitions.clear();
    this.#ready.clear();
    this.#unreported.clear();
    this.#waiting.removeAll();
  }

  /**
   * Adds a partition to the session, or rejects it:
   *
   * - OFFSET_OUT_OF_RANGE below the log start or above the log end. Between the high watermark and the log end the
   *   client waits, because it may have seen a higher high watermark from another leader.
   * - FENCED_LEADER_EPOCH or UNKNOWN_LEADER_EPOCH if the client's leader epoch differs from this leader's. A divergence
   *   if the records that the client has read are not in this log (KIP-320).
   */
  #add(requested: broker.PartitionFetch, waitedFor?: Wait): void {
    const { replicas } = this.#options;
    this.#waiting.remove(requested);
    if (!this.#mayRead(requested.topic)) {
      this.#forget(requested.topic, requested.partition);
      this.#deny(requested);
      return;
    }
    const found = replicas.find(requested.topic, requested.topicId, requested.partition);
    const outcome = found.kind === 'partition' ? found.partition.checkLeader(requested.currentLeaderEpoch) : found.kind;
    if (found.kind === 'partition') this.#remove(this.#partitions.get(found.partition));
    if (found.kind === 'partition' && outcome === 'not-leader' && this.#addAtFollower(found.partition, requested))
      return;
    if (found.kind !== 'partition' || outcome !== 'leader') {
      const isEarly = outcome !== 'fenced-leader-epoch' && outcome !== 'storage-failed';
      const mayWait = isEarly && waitedFor === undefined;
      if (mayWait && replicas.leadership.isDue(requested.topic, requested.partition)) this.#expect(requested);
      else this.#reject(requested, outcome as Exclude<typeof outcome, 'leader' | 'partition'>);
      return;
    }
    const { partition } = found;
    const position = partition.checkPosition(requested);
    const isInLog = position.kind === 'consistent' && requested.fetchOffset <= partition.log.logEndOffset;
    if (!isInLog && requested.fetchOffset >= partition.logStartOffset && waitedFor !== 'confirmation') {
      this.#confirm(requested, partition);
      return;
    }
    partition.traffic.fetchRequests.add();
    if (position.kind === 'diverging') {
      this.#failed.push({ ...emptyResult(requested, partition), diverging: position.end });
    } else if (!isInLog) {
      partition.traffic.failedFetchRequests.add();
      partition.deletions.missed(requested.fetchOffset, partition.logStartOffset);
      this.#failed.push({ ...emptyResult(requested, partition), errorCode: codeOf['out-of-range'] });
    } else {
      const { selector, caller } = this.#options;
      const preferredReadReplica = selector.selectFollower(partition, requested, caller.listener);
      if (preferredReadReplica === undefined) this.#serve(partition, requested);
      else this.#failed.push({ ...emptyResult(requested, partition), preferredReadReplica });
    }
  }

  /**
   * Returns false if this replica does not serve the position. A follower never reports a position as out of range or
   * diverging, because its log may be behind and the client would reset a valid position. The leader decides that.
   */
  #addAtFollower(partition: Partition, requested: broker.PartitionFetch): boolean {
    const { selector } = this.#options;
    if (!selector.isNear(requested) || !selector.servesAsFollower(partition)) return false;
    if (requested.fetchOffset > partition.log.logEndOffset) return false;
    if (partition.checkPosition(requested).kind !== 'consistent') return false;
    partition.traffic.fetchRequests.add();
    partition.consumerFetchedFromFollower();
    this.#followersCheckedAtMs ??= selector.clock.monotonicMs();
    this.#serve(partition, requested);
    return true;
  }

  #serve(partition: Partition, requested: broker.PartitionFetch): void {
    const { memory } = this.#options;
    const hasRoom = this.#partitions.size * itemBytes.sessionPartition < memory.bytes;
    if (!hasRoom && memory.resize(memory.bytes + memoryStepBytes) !== undefined) {
      this.#failed.push({ ...emptyResult(requested, partition), errorCode: errorCodes.REPLICA_NOT_AVAILABLE });
      return;
    }
    const entry = new StreamPartition(partition, requested, this.#options.selector, this.#onWake);
    this.#partitions.set(partition, entry);
    this.#ready.add(entry);
    this.#unreported.add(entry);
  }

  /** No event wakes the session when a follower loses contact with its leader or leaves the ISR. */
  #checkFollowers(): void {
    if (this.#followersCheckedAtMs === undefined) return;
    const nowMs = this.#options.selector.clock.monotonicMs();
    if (nowMs - this.#followersCheckedAtMs < followerCheckIntervalMs) return;
    this.#followersCheckedAtMs = nowMs;
    for (const entry of this.#partitions.values()) if (!entry.isServed) this.#withdraw(entry);
  }

  readonly #onWake = (entry: StreamPartition): void => {
    // A download can outlast its position.
    if (this.#partitions.get(entry.partition) !== entry) return;
    this.#ready.add(entry);
    this.#unreported.add(entry);
    if (this.#want !== undefined) this.#options.turnEnd.schedule(this.#respondIfDue);
  };

  #expect(requested: broker.PartitionFetch): void {
    this.#waiting.awaitElection(requested, () => {
      this.#add(requested, 'election');
      this.#options.turnEnd.schedule(this.#respondIfDue);
    });
  }

  /**
   * The client may have obtained its position from a successor of this leader, and would reset the position after an
   * error (row 65). The response is delayed until the confirmation. Otherwise a busy partition could prevent the client
   * from ever receiving the error.
   */
  #confirm(requested: broker.PartitionFetch, partition: Partition): void {
    this.#waiting.awaitConfirmation(requested, partition, (isLeader) => {
      if (isLeader) this.#add(requested, 'confirmation');
      else this.#reject(requested, 'not-leader');
      this.#options.turnEnd.schedule(this.#respondIfDue);
    });
  }

  #mayRead(topic: string): boolean {
    const { authorizer, caller } = this.#options;
    return authorizer.allows(caller, 'read', 'topic', topic);
  }

  #deny(requested: broker.PartitionFetch): void {
    const { authorizer, caller } = this.#options;
    const errorMessage = new Access(authorizer, caller).refusal(fetchNeeds, { topic: requested.topic })?.message ?? '';
    const errorCode = errorCodes.TOPIC_AUTHORIZATION_FAILED;
    this.#failed.push({ ...emptyResult(requested, undefined), errorCode, errorMessage });
  }

  /** A permission can be revoked while the client waits. The affected partitions are then rejected. */
  #checkPermissions(): void {
    const { version } = this.#options.authorizer;
    if (version === this.#aclVersion) return;
    this.#aclVersion = version;
    for (const entry of this.#partitions.values()) {
      if (this.#mayRead(entry.requested.topic)) continue;
      this.#remove(entry);
      this.#deny(entry.requested);
    }
  }

  #forget(topic: string, partition: number): void {
    const found = this.#options.replicas.find(topic, '', partition);
    if (found.kind === 'partition') this.#remove(this.#partitions.get(found.partition));
  }

  /**
   * A consumer in this broker's rack may have been redirected here. It is redirected back to the leader, because some
   * clients keep their read replica for minutes after an error. If its leader epoch is current, its metadata needs no
   * refresh, and it receives no error.
   */
  #reject(requested: broker.PartitionFetch, outcome: Outcome): void {
    const { replicas, selector } = this.#options;
    const hint = replicas.leaderOf(requested.topic, requested.partition);
    const result = Object.assign(emptyResult(requested, undefined), hint);
    result.errorCode = codeOf[outcome];
    const isAboutReplica = outcome !== 'unknown-topic-id' && outcome !== 'fenced-leader-epoch';
    if (isAboutReplica && selector.isNear(requested) && hint.leaderId >= 0 && hint.leaderId !== selector.brokerId) {
      result.preferredReadReplica = hint.leaderId;
      if (requested.currentLeaderEpoch === hint.leaderEpoch) result.errorCode = errorCodes.NONE;
    }
    this.#failed.push(result);
  }

  #remove(entry: StreamPartition | undefined): void {
    if (entry === undefined) return;
    entry.release();
    this.#partitions.delete(entry.partition);
    this.#ready.delete(entry);
    this.#unreported.delete(entry);
  }

  readonly #respondIfDue = (): void => {
    if (this.#want === undefined || this.#isReading || this.#waiting.isConfirming) return;
    this.#checkPermissions();
    const isolation = isolationOf(this.#want);
    for (const entry of this.#ready) {
      if (!entry.isServed) this.#withdraw(entry);
      else if (!entry.hasRecords(isolation)) this.#watch(entry);
    }
    if (this.#ready.size === 0 && this.#failed.length === 0 && !this.#isDue(0)) return;
    this.#read(this.#want);
  };

  /**
   * A fetch that waits only for a leader election completes when the election has ended, even with a `max_wait_ms` of
   * 0. This is typical of the first fetch from a new topic.
   */
  #isDue(bytes: number): boolean {
    return this.#isExpired && (bytes > 0 || this.#waiting.isEmpty);
  }

  /** Waits until the partition's high watermark advances. */
  #watch(entry: StreamPartition): void {
    this.#ready.delete(entry);
    entry.watch();
  }

  #withdraw(entry: StreamPartition): void {
    this.#remove(entry);
    const check = entry.partition.checkLeader(entry.requested.currentLeaderEpoch);
    this.#reject(entry.requested, check === 'leader' ? 'not-leader' : check);
  }

  #responseBytesMax(want: broker.FetchRequest): number {
    return Math.min(want.maxBytes, this.#options.responseBytesMax);
  }

  /** The number of bytes that the response memory allows. If it allows none, the fetch is retried until it expires. */
  #roomBytes(): number {
    const { share } = this.#options;
    if (share === undefined || this.#ready.size === 0) return Number.POSITIVE_INFINITY;
    const bytes = share.memory.fetchBytesFor(share.reader);
    if (bytes === 0) share.memory.retry(this.#respondIfDue);
    return bytes;
  }

  #read(want: broker.FetchRequest): void {
    const read: Read = new Map();
    const fromDisk: Promise<number>[] = [];
    const isolation = isolationOf(want);
    const { share, responseBytesMax } = this.#options;
    const roomBytes = Math.min(this.#roomBytes(), Math.max(responseBytesMax, readBytesMax));
    let left = Math.min(this.#responseBytesMax(want), roomBytes);
    let bytes = 0;
    let diskBytes = 0;
    let waitMs: number | undefined;
    for (const entry of this.#ready) {
      if (left <= 0 || bytes + diskBytes >= roomBytes) break;
      const { partition, requested } = entry;
      const limit = Math.min(requested.maxBytes, left);
      const now = partition.readNow(requested.fetchOffset, limit, isolation);
      left -= now?.sizeBytes ?? limit;
      bytes += now?.sizeBytes ?? 0;
      read.set(entry, now ?? nothingRead);
      if (now !== undefined) continue;
      diskBytes += Math.max(limit, diskReadBytesMin);
      if (entry.isRemote) {
        waitMs ??= [...this.#ready].every((each) => needsDownload(each, isolation)) ? remoteWaitMs : 1;
        fromDisk.push(this.#readRemote(entry, { maxBytes: limit, isolation, waitMs }, read));
      } else fromDisk.push(this.#readDisk(entry, { maxBytes: limit, isolation }, read));
    }
    // More records would not fit, so the response does not wait for them.
    const isFull = roomBytes > 0 && bytes + diskBytes >= roomBytes && read.size < this.#ready.size;
    const minBytes = Math.min(want.minBytes, isFull ? 1 : Math.max(1, roomBytes / 2));
    const requested = minBytes === want.minBytes ? want : { ...want, minBytes };
    if (fromDisk.length === 0) {
      this.#decide(requested, read, bytes);
      return;
    }
    this.#isReading = true;
    share?.memory.reserve(bytes + diskBytes);
    void Promise.all(fromDisk).then((sizes) => {
      this.#isReading = false;
      share?.memory.reserve(-(bytes + diskBytes));
      const total = sizes.reduce((sum, size) => sum + size, bytes);
      if (!this.#isClosed) this.#decide(requested, read, total);
      // A remote partition that yielded nothing may have taken the place of one that has records.
      if (waitMs !== undefined && total === 0) this.#options.turnEnd.schedule(this.#respondIfDue);
    });
  }

  /** Resolves with the number of bytes. A corrupt batch is never returned (L4); the log has reported it. */
  async #readDisk(
    entry: StreamPartition,
    { maxBytes, isolation }: { readonly maxBytes: number; readonly isolation: Isolation },
    read: Read,
  ): Promise<number> {
    const { partition, requested } = entry;
    let outcome: Outcome = 'storage-failed';
    try {
      const result = await partition.read(requested.fetchOffset, maxBytes, isolation);
      if (result.kind === 'batches') {
        read.set(entry, result);
        return result.sizeBytes;
      }
      if (result.kind === 'out-of-range') outcome = 'out-of-range';
    } catch {
      // The log has reported the error.
    }
    if (this.#partitions.get(partition) === entry) this.#fail(entry, outcome);
    return 0;
  }

  /** Resolves with the number of bytes. A failure waits until a response is due, because clients retry immediately. */
  async #readRemote(entry: StreamPartition, limits: RemoteLimits, read: Read): Promise<number> {
    const result = await fetchRemote(entry, limits, this.#options.deadlines);
    if (result.kind === 'batches') {
      read.set(entry, result);
      return result.sizeBytes;
    }
    read.delete(entry);
    if (this.#partitions.get(entry.partition) !== entry) return 0;
    if (result.kind !== 'diverging') {
      if (result.kind === 'failed') entry.remoteFailure = result.message;
      this.#unreported.add(entry);
      this.#watch(entry);
    } else if (entry.isAtFollower || !entry.isServed) this.#withdraw(entry);
    else {
      this.#remove(entry);
      this.#failed.push({ ...emptyResult(entry.requested, entry.partition), diverging: result.end });
    }
    return 0;
  }

  #fail(entry: StreamPartition, outcome: Outcome, errorMessage = ''): void {
    this.#remove(entry);
    entry.partition.traffic.failedFetchRequests.add();
    if (outcome === 'out-of-range')
      entry.partition.deletions.missed(entry.requested.fetchOffset, entry.partition.logStartOffset);
    if (entry.isAtFollower) this.#reject(entry.requested, 'not-leader');
    else
      this.#failed.push({ ...emptyResult(entry.requested, entry.partition), errorCode: codeOf[outcome], errorMessage });
  }

  /**
   * The response describes the state of each partition after the read (row 16). The records were below the high
   * watermark when they were read, and that part of the log only grows at its end. The records are dropped if this
   * broker no longer serves the partition, or if the log start has passed them.
   *
   * Only the first partition with records may exceed the limits (KIP-74). A later partition whose first batch exceeds
   * them comes first in the next response.
   */
  #decide(want: broker.FetchRequest, read: Read, bytes: number): void {
    this.#checkPermissions();
    let left = this.#responseBytesMax(want);
    let isFirst = true;
    for (const [entry, { records, sizeBytes }] of read) {
      const { partition, requested } = entry;
      const isCurrent = this.#partitions.get(partition) === entry;
      const isGood =
        isCurrent && entry.isServed && requested.fetchOffset >= partition.logStartOffset && records.length > 0;
      if (isGood && (isFirst || sizeBytes <= Math.min(left, requested.maxBytes))) {
        isFirst = false;
        left -= sizeBytes;
        continue;
      }
      read.delete(entry);
      releaseAll(records);
      if (isGood || !isCurrent) continue;
      if (!entry.isServed) this.#withdraw(entry);
      else if (records.length === 0) this.#watch(entry);
      else this.#fail(entry, 'out-of-range');
    }
    if (this.#isDue(bytes) || this.#failed.length > 0 || bytes >= want.minBytes) this.#respond(read);
    else for (const entry of this.#ready) entry.watch();
    for (const { records } of read.values()) releaseAll(records);
  }

  #respond(read: Read): void {
    if (this.#want !== undefined) for (const entry of read.keys()) markDelivered(entry, isolationOf(this.#want));
    this.#want = undefined;
    this.#stopWaiting();
    const results: PartitionResult[] = [];
    let bytes = 0;
    for (const [entry, { records, sizeBytes, nextOffset, aborted }] of read) {
      bytes += sizeBytes;
      this.#remove(entry);
      entry.partition.traffic.bytesOut.add(sizeBytes);
      entry.partition.traffic.messagesOut.add(nextOffset - entry.requested.fetchOffset);
      const result = emptyResult(entry.requested, entry.partition);
      result.records = records as Uint8Array[];
      // KafkaJS requires this order to find overlapping transactions.
      if (aborted !== undefined) {
        result.abortedTransactions = aborted.map(abortedOf).sort((a, b) => a.firstOffset - b.firstOffset);
      }
      results.push(result);
    }
    for (const entry of this.#unreported) {
      if (entry.remoteFailure !== undefined) this.#fail(entry, 'storage-failed', entry.remoteFailure);
      else if (entry.isServed) results.push(emptyResult(entry.requested, entry.partition));
      else this.#withdraw(entry);
    }
    this.#unreported.clear();
    // A response in Kafka's protocol must contain all requested partitions.
    for (const requested of this.#waiting.removeAll()) this.#reject(requested, 'not-leader');
    results.push(...this.#failed);
    this.#failed = [];
    this.#options.send(results, bytes);
  }

  #stopWaiting(): void {
    if (this.#slot !== undefined) this.#options.deadlines.clear(this, this.#slot);
    this.#slot = undefined;
  }
}

/** A result without records or an error. `partition` is undefined if its state is unknown. */
function emptyResult(
  { topic, partition: index, fetchOffset }: broker.PartitionFetch,
  partition: Partition | undefined,
): PartitionResult {
  const highWatermark = partition?.highWatermark ?? -1;
  return {
    topic,
    partition: index,
    fetchOffset,
    errorCode: errorCodes.NONE,
    errorMessage: '',
    highWatermark,
    logStartOffset: partition?.logStartOffset ?? -1,
    lastStableOffset: partition?.lastStableOffset ?? -1,
    leaderId: -1,
    leaderEpoch: partition?.leaderEpoch ?? -1,
    diverging: undefined,
    records: [],
    abortedTransactions: [],
  };
}

function abortedOf({ producerId, firstOffset }: AbortedTransaction): broker.AbortedTransaction {
  return { producerId, firstOffset };
}
