import { errorCodes, RoleDenials } from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import { type Rpc, type RpcChannel, type RpcStream, type replication, replicationMethods } from '@naru/rpc';
import { type Address, backoffMs, type Clock, type Random, type Timer, type Timers, type TurnEnd } from '@naru/runtime';
import type { Member } from '../metadata/partition-state.ts';
import type { FollowedLeader } from './core/partition-state-machine.ts';
import type { Partition } from './partition.ts';
import { denialsMsMax } from './verified-rpc.ts';

export interface ReplicaFetcherConfig {
  /** The maximum size of one partition's records in a response, in bytes. */
  readonly partitionBytesMax: number;
  readonly responseBytesMax: number;
  readonly waitMaxMs: number;
  /** The maximum backoff after a failure. */
  readonly backoffMaxMs: number;
  /**
   * Returns the throttle delay for a replica that has just received `bytes` bytes (KIP-73), in milliseconds. If absent,
   * nothing is throttled.
   */
  readonly pauseMs?: (topic: string, partition: number, bytes: number) => number;
  /** Returns the size limit for the next fetch of a throttled replica, and undefined for any other replica. */
  readonly fetchBytesMax?: (topic: string, partition: number) => number | undefined;
}

export interface ReplicaFetcherOptions {
  readonly leaderId: number;
  readonly self: () => Member | undefined;
  readonly rpc: Rpc;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly turnEnd: TurnEnd;
  readonly config: ReplicaFetcherConfig;
  readonly logger: Logger;
}

/** The address of the leader, and its incarnation. */
export interface LeaderAddress {
  readonly address: Address;
  readonly brokerEpoch: number;
}

const backoffMinMs = 20;
/**
 * The longest time that a fetch waits for a sync, so that a stalled file does not stop the other partitions. With a
 * much shorter limit, the timer would cost as much as the message that is saved.
 */
const syncWaitMaxMs = 100;
/** The leader may propose an ISR change for each partition that a request adds to its session, all in one turn. */
const additionsPerRequestMax = 200;

interface Assignment {
  readonly partition: Partition;
  readonly followed: FollowedLeader;
  /** The partition is in the leader's session, or the leader has just rejected it. */
  isInSession: boolean;
  /** No fetch is sent before this time, because the leader rejected the fetch or the replica is throttled. */
  notBeforeMs: number;
  failures: number;
  /** A truncation is in progress. */
  isBusy: boolean;
}

type FetchStream = RpcStream<replication.ReplicaFetchRequest, replication.ReplicaFetchResponse>;

/**
 * Fetches all partitions that this broker follows from one leader, over one stream. The leader keeps a fetch session
 * for the stream (`ReplicaFetchSession` describes the invariant). One fetch waits at the leader until there are new
 * records. Its response is appended, and the next fetch is sent immediately with the new positions, while the appended
 * records are being synced. Other changes (a completed sync, an added or removed partition) are sent without a fetch,
 * so the leader's high watermark may wait for a disk, but never for a long poll.
 *
 * If records arrive less often than syncs complete, the next fetch would only wait at the leader. It is then sent with
 * the report of the sync, so that a write costs one message from the follower instead of two.
 *
 * Each request carries all changes since the previous request, except that many additions are spread over requests.
 * Code that changes an assignment must add it to `#changed` in the same turn of the event loop.
 */
export class ReplicaFetcher {
  readonly #options: ReplicaFetcherOptions;
  readonly #assignments = new Map<Partition, Assignment>();
  readonly #byTopicId = new Map<string, Map<number, Assignment>>();
  /** Assignments whose state must be sent to the leader. */
  #changed = new Set<Assignment>();
  /** Partitions in the leader's session that this broker no longer follows. */
  #forgotten: replication.ReplicaPartition[] = [];
  readonly #backingOff = new Set<Assignment>();
  #leader: LeaderAddress | undefined;
  #channel: RpcChannel | undefined;
  #stream: FetchStream | undefined;
  /** Increases with each attempt to connect. Events of earlier attempts are ignored. */
  #attempt = 0;
  #isConnecting = false;
  #failures = 0;
  #lastFailure: Error | undefined;
  /** A fetch is waiting for its response. */
  #isWaiting = false;
  #isLongPoll = false;
  #hasResponded = false;
  #fetchedAtMs = 0;
  /** The time of the last response, or of the start of the stream. */
  #contactAtMs = 0;
  /** Set until the next report of progress. */
  #syncStartedAtMs: number | undefined;
  /** The duration of the last sync. */
  #syncMs = Number.POSITIVE_INFINITY;
  #retry: { readonly timer: Timer; readonly atMs: number } | undefined;
  #isClosed = false;

  constructor(options: ReplicaFetcherOptions) {
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#assignments.size === 0;
  }

  /**
   * The reason why the leader is unreachable although there are partitions to fetch. Undefined while the stream is
   * open.
   */
  get failure(): { readonly address: Address; readonly error: Error } | undefined {
    if (this.#leader === undefined || this.#lastFailure === undefined || this.isEmpty) return undefined;
    return { address: this.#leader.address, error: this.#lastFailure };
  }

  /** Whether the leader has responded since the previous call. */
  takeActivity(): boolean {
    const hasResponded = this.#hasResponded;
    this.#hasResponded = false;
    return hasResponded;
  }

  add(partition: Partition, followed: FollowedLeader): void {
    const assignment = { partition, followed, isInSession: false, notBeforeMs: 0, failures: 0, isBusy: false };
    this.#assignments.set(partition, assignment);
    partition.follower.lastContactMs = () => (assignment.isInSession ? this.#contactAtMs : undefined);
    const topic = this.#byTopicId.get(partition.topicId) ?? new Map<number, Assignment>();
    this.#byTopicId.set(partition.topicId, topic.set(partition.index, assignment));
    // A small replica is complete after its first fetch, so the throttle also applies before that fetch.
    const pauseMs = this.#throttledBytesMax(assignment) === undefined ? 0 : this.#pauseMs(assignment, 0);
    if (pauseMs > 0) this.#pause(assignment, pauseMs);
    this.#markChanged(assignment);
  }

  remove(partition: Partition): void {
    const assignment = this.#assignments.get(partition);
    if (assignment === undefined) return;
    this.#assignments.delete(partition);
    this.#changed.delete(assignment);
    this.#backingOff.delete(assignment);
    const { topicId, index } = partition;
    const topic = this.#byTopicId.get(topicId);
    topic?.delete(index);
    if (topic?.size === 0) this.#byTopicId.delete(topicId);
    if (!assignment.isInSession) return;
    this.#forgotten.push({ topicId, partition: index });
    this.#options.turnEnd.schedule(this.#sendChanges);
  }

  /**
   * `leader` is undefined if the leader is not registered. A new incarnation needs a new connection, even at the same
   * address.
   */
  setLeader(leader: LeaderAddress | undefined): void {
    const before = this.#leader;
    this.#leader = leader;
    if (before?.brokerEpoch === leader?.brokerEpoch) return;
    this.#disconnect();
    this.#failures = 0;
    this.#lastFailure = undefined;
    this.#options.turnEnd.schedule(this.#sendChanges);
  }

  /**
   * More of the partition was synced, or its log start offset has increased. The leader is notified once for all
   * partitions of this turn.
   */
  reportProgress(partition: Partition): void {
    const assignment = this.#assignments.get(partition);
    if (assignment === undefined) return;
    if (this.#syncStartedAtMs !== undefined) this.#syncMs = this.#options.clock.monotonicMs() - this.#syncStartedAtMs;
    this.#syncStartedAtMs = undefined;
    this.#markChanged(assignment);
  }

  close(): void {
    this.#isClosed = true;
    this.#disconnect();
    this.#assignments.clear();
    this.#byTopicId.clear();
    this.#changed.clear();
    this.#backingOff.clear();
  }

  // Requests.

  #markChanged(assignment: Assignment): void {
    this.#changed.add(assignment);
    this.#options.turnEnd.schedule(this.#sendChanges);
  }

  readonly #sendChanges = (): void => {
    if (this.#isClosed || this.isEmpty || this.#leader === undefined) return;
    if (this.#stream === undefined) this.#connect();
    else this.#send(this.#stream);
  };

  /** Sends the changes, and a fetch unless one is already waiting. */
  #send(stream: FetchStream): void {
    const self = this.#options.self();
    if (self === undefined) return;
    const { waitMaxMs, responseBytesMax, partitionBytesMax } = this.#options.config;
    const forgotten = this.#forgotten;
    const partitions: replication.ReplicaPartitionFetch[] = [];
    const nowMs = this.#options.clock.monotonicMs();
    const postponed = new Set<Assignment>();
    let additions = 0;
    for (const assignment of this.#changed) {
      const isWanted = !assignment.isBusy && assignment.notBeforeMs <= nowMs;
      if (isWanted && !assignment.isInSession && ++additions > additionsPerRequestMax) {
        postponed.add(assignment);
        continue;
      }
      if (isWanted) partitions.push(positionOf(assignment, this.#throttledBytesMax(assignment)));
      else if (assignment.isInSession) forgotten.push(nameOf(assignment));
      assignment.isInSession = isWanted;
    }
    this.#changed = postponed;
    this.#forgotten = [];
    // The next additions follow the response, unless they would have to wait for a long poll.
    if (!this.#isWaiting) this.#isLongPoll = postponed.size === 0;
    else if (this.#isLongPoll && postponed.size > 0) this.#retryAt(nowMs + backoffMinMs);
    if (this.#isWaiting && partitions.length === 0 && forgotten.length === 0) return;
    stream.send({
      replicaId: self.brokerId,
      brokerEpoch: self.brokerEpoch,
      wantData: !this.#isWaiting,
      maxWaitMs: this.#isLongPoll ? waitMaxMs : 0,
      maxBytes: responseBytesMax,
      partitionMaxBytes: partitionBytesMax,
      forgotten,
      partitions,
    });
    if (!this.#isWaiting) this.#fetchedAtMs = nowMs;
    this.#isWaiting = true;
  }

  // Responses.

  #handleResponse({ partitions }: replication.ReplicaFetchResponse): void {
    this.#isWaiting = false;
    this.#hasResponded = true;
    this.#failures = 0;
    this.#lastFailure = undefined;
    let startsSync = false;
    for (const fetched of partitions) {
      const assignment = this.#byTopicId.get(fetched.topicId)?.get(fetched.partition);
      // A response for another epoch is ignored. The leader either does not know the current epoch yet, or receives it
      // with the next request.
      if (assignment?.followed.leaderEpoch !== fetched.leaderEpoch) continue;
      this.#handlePartition(assignment, fetched);
      const { replica, log } = assignment.partition;
      startsSync ||= replica.needsSync && log.flushedOffset >= fetched.fetchOffset;
    }
    const nowMs = this.#options.clock.monotonicMs();
    this.#contactAtMs = nowMs;
    if (startsSync) this.#syncStartedAtMs = nowMs;
    if (startsSync && this.#syncMs < nowMs - this.#fetchedAtMs) this.#retryAt(nowMs + syncWaitMaxMs);
    else this.#sendChanges();
  }

  #handlePartition(assignment: Assignment, fetched: replication.ReplicaPartitionFetched): void {
    const { partition, followed } = assignment;
    const { errorCode, diverging } = fetched;
    if (errorCode !== errorCodes.NONE || diverging !== undefined) assignment.isInSession = false;
    if (partition.log.logEndOffset !== fetched.fetchOffset || assignment.isBusy) {
      // The log end has changed since the request. Send the new position.
      this.#changed.add(assignment);
    } else if (errorCode === errorCodes.OFFSET_OUT_OF_RANGE) {
      this.#truncate(assignment, partition.follower.restartAt(followed, fetched.logStartOffset, fetched.superseded));
    } else if (errorCode !== errorCodes.NONE) {
      this.#backOff(assignment, errorCode);
    } else if (diverging !== undefined) {
      this.#truncate(assignment, partition.follower.truncateAtDivergence(followed, diverging, fetched.superseded));
    } else this.#replicate(assignment, fetched);
  }

  #replicate(assignment: Assignment, fetched: replication.ReplicaPartitionFetched): void {
    const { partition, followed } = assignment;
    const outcome = partition.follower.replicate(followed, fetched.fetchOffset, fetched);
    if (outcome === 'starts-earlier') {
      this.#truncate(assignment, partition.follower.restartWithBatch(followed, fetched));
    } else if (outcome === 'earlier-epoch') {
      this.#truncate(assignment, partition.follower.resolveEarlierEpoch(followed, fetched.logStartOffset));
    } else if (outcome === 'uncompared') {
      this.#truncate(assignment, partition.follower.compare());
    } else if (outcome !== 'appended') {
      this.#backOff(assignment, undefined);
    } else {
      assignment.failures = 0;
      // A response that only updates the high watermark needs no further request.
      if (fetched.records.length > 0) this.#continue(assignment, fetched);
    }
  }

  /**
   * A throttled replica leaves the session for the time that its records would have taken at the configured rate. A
   * replica that has caught up stays, because the leader may add it to the ISR, and producers then wait for it.
   */
  #continue(assignment: Assignment, { records, highWatermark }: replication.ReplicaPartitionFetched): void {
    const bytes = records.reduce((sum, part) => sum + part.length, 0);
    const pauseMs = this.#pauseMs(assignment, bytes);
    this.#changed.add(assignment);
    if (pauseMs > 0 && assignment.partition.log.logEndOffset < highWatermark) this.#pause(assignment, pauseMs);
  }

  #throttledBytesMax({ partition }: Assignment): number | undefined {
    const { fetchBytesMax, partitionBytesMax } = this.#options.config;
    const bytes = fetchBytesMax?.(partition.topic, partition.index);
    return bytes && Math.min(bytes, partitionBytesMax);
  }

  /** Returns the throttle delay of this replica, in milliseconds. */
  #pauseMs({ partition }: Assignment, fetchedBytes: number): number {
    return this.#options.config.pauseMs?.(partition.topic, partition.index, fetchedBytes) ?? 0;
  }

  #pause(assignment: Assignment, pauseMs: number): void {
    assignment.notBeforeMs = this.#options.clock.monotonicMs() + pauseMs;
    this.#backingOff.add(assignment);
    this.#retryAt(assignment.notBeforeMs);
  }

  #truncate(assignment: Assignment, truncation: Promise<boolean>): void {
    assignment.isBusy = true;
    truncation.then(
      (isDone) => {
        assignment.isBusy = false;
        if (!isDone) this.#backOff(assignment, undefined);
        else if (this.#assignments.get(assignment.partition) === assignment) this.#markChanged(assignment);
      },
      (error: unknown) => {
        assignment.isBusy = false;
        this.#options.logger.error({ topic: assignment.partition.topic, err: error }, 'could not truncate the log');
        this.#backOff(assignment, undefined);
      },
    );
  }

  /** Removes the partition from the session for a while. */
  #backOff(assignment: Assignment, code: number | undefined): void {
    const { partition, followed } = assignment;
    if (this.#assignments.get(partition) !== assignment) return;
    this.#options.logger.debug(
      { topic: partition.topic, partition: partition.index, ...followed, code },
      'pausing the fetch of a partition',
    );
    this.#pause(assignment, this.#backoffMs(assignment.failures++));
    this.#markChanged(assignment);
  }

  // The connection.

  #connect(): void {
    const leader = this.#leader;
    if (leader === undefined || this.#isConnecting || this.#retry !== undefined) return;
    this.#isConnecting = true;
    const attempt = ++this.#attempt;
    this.#options.rpc.connect(leader.address).then(
      (channel) => {
        if (attempt !== this.#attempt) {
          void channel.close();
          return;
        }
        this.#isConnecting = false;
        this.#open(channel, attempt);
      },
      (error: unknown) => {
        if (attempt !== this.#attempt) return;
        this.#isConnecting = false;
        this.#options.logger.debug({ leader: this.#options.leaderId, err: error }, 'could not connect to the leader');
        this.#failed(error);
      },
    );
  }

  #open(channel: RpcChannel, attempt: number): void {
    const stream = channel.open(replicationMethods.fetch);
    const denials = new RoleDenials(denialsMsMax);
    stream.handle({
      borrowsMessages: true,
      onMessage: (response) => {
        if (attempt === this.#attempt) this.#handleResponse(response);
        if (denials.record(response, this.#contactAtMs)) void channel.close();
      },
      onClose: (error) => {
        if (attempt !== this.#attempt) return;
        this.#options.logger.debug({ leader: this.#options.leaderId, err: error }, 'the fetch stream has ended');
        this.#failed(error);
      },
    });
    this.#channel = channel;
    this.#stream = stream;
    this.#contactAtMs = this.#options.clock.monotonicMs();
    for (const assignment of this.#assignments.values()) this.#changed.add(assignment);
    this.#endBackoff();
    this.#sendChanges();
  }

  /** Reconnects after a backoff that grows with each failure. */
  #failed(error: unknown): void {
    this.#lastFailure = error instanceof Error ? error : new Error('the leader ended the stream');
    this.#disconnect();
    this.#retryAt(this.#options.clock.monotonicMs() + this.#backoffMs(this.#failures++));
  }

  #disconnect(): void {
    this.#attempt++;
    this.#isConnecting = false;
    this.#isWaiting = false;
    this.#forgotten = [];
    for (const assignment of this.#assignments.values()) assignment.isInSession = false;
    const channel = this.#channel;
    this.#channel = undefined;
    this.#stream = undefined;
    this.#retry?.timer.cancel();
    this.#retry = undefined;
    void channel?.close();
  }

  #backoffMs(failures: number): number {
    const full = backoffMs(Math.min(failures, 16), backoffMinMs, this.#options.config.backoffMaxMs);
    return full * (0.75 + 0.25 * this.#options.random.nextFloat());
  }

  #retryAt(atMs: number): void {
    if (this.#isClosed || (this.#retry !== undefined && this.#retry.atMs <= atMs)) return;
    this.#retry?.timer.cancel();
    const timer = this.#options.timers.after(Math.max(0, atMs - this.#options.clock.monotonicMs()), () => {
      this.#retry = undefined;
      this.#endBackoff();
      this.#sendChanges();
    });
    this.#retry = { timer, atMs };
  }

  #endBackoff(): void {
    const nowMs = this.#options.clock.monotonicMs();
    let nextAtMs = Number.POSITIVE_INFINITY;
    for (const assignment of this.#backingOff) {
      if (assignment.notBeforeMs <= nowMs) assignment.notBeforeMs = nowMs + this.#pauseMs(assignment, 0);
      if (assignment.notBeforeMs > nowMs) nextAtMs = Math.min(nextAtMs, assignment.notBeforeMs);
      else {
        this.#backingOff.delete(assignment);
        this.#changed.add(assignment);
      }
    }
    if (nextAtMs < Number.POSITIVE_INFINITY) this.#retryAt(nextAtMs);
  }
}

function nameOf({ partition }: Assignment): replication.ReplicaPartition {
  return { topicId: partition.topicId, partition: partition.index };
}

function positionOf({ partition, followed }: Assignment, maxBytes?: number): replication.ReplicaPartitionFetch {
  const { log, topicId, index } = partition;
  return {
    topicId,
    partition: index,
    leaderEpoch: followed.leaderEpoch,
    fetchOffset: log.logEndOffset,
    writtenOffset: log.writtenOffset < log.logEndOffset ? log.writtenOffset : undefined,
    flushedOffset: Math.min(log.flushedOffset, log.logEndOffset),
    lastFetchedEpoch: log.latestEpoch,
    logStartOffset: log.logStartOffset,
    maxBytes,
    hasConsumers: partition.hasConsumers || partition.replica.awaitsSuccessor || undefined,
  };
}
