import { errorCodes } from '@naru/kafka-protocol';
import type { replication } from '@naru/rpc';
import { type Clock, type Deadlines, type Expiring, releaseAll, type TurnEnd } from '@naru/runtime';
import { includesMember } from '../metadata/partition-state.ts';
import type { EpochEnd } from './core/log-reconciliation.ts';
import { codeOf } from './error-codes.ts';
import type { Partition } from './partition.ts';
import type { FollowerRequest } from './partition-outcomes.ts';
import type { Watcher } from './watchers.ts';

type Request = replication.ReplicaFetchRequest;
type PartitionResponse = replication.ReplicaPartitionFetched;

export interface ReplicaFetchSessionOptions {
  readonly partitionById: (topicId: string, partition: number) => Partition | undefined;
  readonly deadlines: Deadlines;
  readonly turnEnd: TurnEnd;
  readonly clock: Clock;
  readonly send: (responses: PartitionResponse[]) => void;
}

/**
 * A fetch also counts for the partitions that it does not name, but at most once per interval, so that the cost of a
 * single message does not depend on the number of partitions.
 */
const countIntervalMs = 100;

/** The state of one replica as the follower reported it, and the follower's identity. */
type Position = replication.ReplicaPartitionFetch & FollowerRequest;

/** A fetch that is waiting for its response. */
interface PendingFetch {
  readonly maxBytes: number;
  readonly partitionMaxBytes: number;
}

/** The records that were read for a response, and the position that they were read from. */
type Read = Map<FollowedPartition, { readonly position: Position; readonly records: readonly Uint8Array[] }>;

/** One replica of the follower, with its latest reported position. */
class FollowedPartition implements Watcher {
  readonly partition: Partition;
  position: Position;
  /**
   * Whether records were sent for this position. No more records are sent until the follower reports its next position.
   */
  isServed = false;
  sentHighWatermark = -1;
  sentLogStartOffset = -1;
  readonly highWatermarkWatcher: Watcher;
  /** Set while fetches skip this partition, because its replica is dormant. */
  wakeWatcher: Watcher | undefined;
  readonly #onWake: (followed: FollowedPartition) => void;

  constructor(
    partition: Partition,
    position: Position,
    events: Record<'onLogEnd' | 'onHighWatermark', (followed: FollowedPartition) => void>,
  ) {
    this.partition = partition;
    this.position = position;
    this.#onWake = events.onLogEnd;
    this.highWatermarkWatcher = { wake: () => events.onHighWatermark(this) };
    partition.replica.logEndWatchers.add(this);
    partition.highWatermarkWatchers.add(this.highWatermarkWatcher);
  }

  wake(): void {
    this.#onWake(this);
  }

  get hasRecords(): boolean {
    return !this.isServed && this.partition.state.logEndOffset > this.position.fetchOffset;
  }

  get hasUnsentOffsets(): boolean {
    const { highWatermark, localStartOffset } = this.partition;
    return highWatermark !== this.sentHighWatermark || localStartOffset !== this.sentLogStartOffset;
  }

  /** Whether another fetch from the same position would only show that the follower is alive. */
  get canBeSkipped(): boolean {
    const { replica, state } = this.partition;
    if (!replica.isDormant || this.hasUnsentOffsets) return false;
    return includesMember(state.leader?.inSync.committed ?? [], this.position);
  }

  release(): void {
    this.partition.replica.logEndWatchers.delete(this);
    this.partition.highWatermarkWatchers.delete(this.highWatermarkWatcher);
  }
}

/**
 * The leader's fetch session for one follower, which lasts as long as one stream. With a session, the cost of a fetch
 * depends on the number of changes, not on the number of partitions.
 *
 * Invariant: **after each request, the session holds the positions that the follower's replicas had when it sent that
 * request**, except for positions that a response has rejected. Every request therefore counts for all positions in the
 * session (rows 4, 9), whether or not it names them. The invariant holds for three reasons:
 *
 * 1. The stream delivers all requests in order, and a stream failure ends the session, so no position outlives a lost
 *    request.
 * 2. A follower whose replica changes its role (a new epoch, a truncation, a closed log) sends `forgotten` no later
 *    than in its next request. A position from before a truncation is therefore never counted after it. For example, A
 *    leads in epoch 5 and F follows at offset 100. F learns of epoch 6 first, follows B, and truncates to 90. F's other
 *    partitions keep its stream to A busy, but A processes no request from after the truncation without having received
 *    the `forgotten`.
 * 3. Each follower has one stream. A new stream closes the previous stream (`ReplicaFetchServer`), and a restarted
 *    follower has none. The session of a dead stream is never counted, because only requests are counted.
 *
 * Failure cases:
 *
 * - The leader loses the partition or its epoch, or finds that the follower's log diverges. The leader reports this
 *   once and removes the partition from the session. A position for that partition that was in flight adds it again,
 *   and is rejected or served separately.
 * - The follower's log changes while a response is in flight. The response names the leader epoch and the fetch offset,
 *   and the follower discards it if they no longer match its log. If they match, the response is valid even if the log
 *   was truncated in the meantime: within one leader epoch, the log can have reached this offset again only with the
 *   leader's own records, received earlier on this stream.
 * - The follower cannot append the records. It removes the partition from the session and adds it again after a
 *   backoff, instead of receiving the same records repeatedly.
 * - The leader resets its state for the follower (a new epoch; replicas removed and added, row 12; removal from the
 *   ISR). The next fetch that counts all positions restores the state, without any action by the follower.
 */
export class ReplicaFetchSession implements Expiring {
  readonly #options: ReplicaFetchSessionOptions;
  readonly #followed = new Map<Partition, FollowedPartition>();
  /** The partitions that a fetch visits. For the others, the last fetch is counted when their replica wakes. */
  readonly #active = new Set<FollowedPartition>();
  /**
   * Partitions that may have new records or may have lost their leadership, ordered from least to most recently served.
   */
  #ready = new Set<FollowedPartition>();
  /**
   * Partitions whose high watermark or log start offset may differ from the value last sent. Such a change alone does
   * not trigger a response, unless consumers read the partition from the follower, or a request has moved the start.
   */
  #moved = new Set<FollowedPartition>();
  /** Clients are waiting until the follower has an offset in `#moved`. */
  #isHighWatermarkDue = false;
  /** The positions that were rejected since the last response. */
  #rejections: PartitionResponse[] = [];
  #pending: PendingFetch | undefined;
  #slot: number | undefined;
  #countedAtMs = Number.NEGATIVE_INFINITY;
  #isClosed = false;

  constructor(options: ReplicaFetchSessionOptions) {
    this.#options = options;
  }

  /** Returns false if a fetch is already waiting: the follower has violated the protocol. */
  handle(request: Request): boolean {
    for (const { topicId, partition } of request.forgotten) {
      const found = this.#options.partitionById(topicId, partition);
      if (found !== undefined) this.#drop(this.#followed.get(found));
    }
    for (const asked of request.partitions) this.#updatePosition(asked, request);
    if (request.wantData) {
      if (this.#pending !== undefined) return false;
      this.#countAll();
      this.#pending = request;
    }
    this.#respondIfReady();
    if (request.wantData && this.#pending !== undefined) {
      this.#slot = this.#options.deadlines.set(this, request.maxWaitMs);
    }
    return true;
  }

  /**
   * Responds even without records, so that the follower learns the high watermarks at least once per maximum wait time.
   */
  expired(): void {
    this.#slot = undefined;
    if (this.#pending === undefined) return;
    // Retention wakes no watcher.
    for (const followed of this.#active) if (followed.hasUnsentOffsets) this.#moved.add(followed);
    this.#respond(this.#pending);
  }

  close(): void {
    this.#isClosed = true;
    this.#pending = undefined;
    this.#stopWaiting();
    for (const followed of this.#followed.values()) this.#drop(followed);
  }

  #updatePosition(asked: replication.ReplicaPartitionFetch, { replicaId: brokerId, brokerEpoch }: Request): void {
    const position = positionOf(asked, brokerId, brokerEpoch);
    const partition = this.#options.partitionById(asked.topicId, asked.partition);
    if (partition === undefined) {
      this.#rejections.push(responseTo(position, codeOf['unknown-topic-id']));
      return;
    }
    let followed = this.#followed.get(partition);
    if (followed === undefined) {
      followed = new FollowedPartition(partition, position, this.#events);
      this.#followed.set(partition, followed);
      this.#moved.add(followed);
    }
    this.#activate(followed);
    followed.position = position;
    followed.isServed = false;
    this.#count(followed);
    if (position.hasConsumers && followed.hasUnsentOffsets) this.#isHighWatermarkDue = true;
  }

  readonly #events = {
    onLogEnd: (followed: FollowedPartition): void => {
      this.#ready.add(followed);
      if (this.#pending !== undefined) this.#options.turnEnd.schedule(this.#respondIfReady);
    },
    onHighWatermark: (followed: FollowedPartition): void => {
      this.#moved.add(followed);
      // A request that has deleted records waits for the follower.
      const hasNewStart = followed.partition.localStartOffset > Math.max(0, followed.sentLogStartOffset);
      if (!followed.position.hasConsumers && !hasNewStart) return;
      this.#isHighWatermarkDue = true;
      if (this.#pending !== undefined) this.#options.turnEnd.schedule(this.#respondIfReady);
    },
  };

  /** A fetch shows that the follower is alive, for all partitions of the session, as if it named them all. */
  #countAll(): void {
    const nowMs = this.#options.clock.monotonicMs();
    if (nowMs - this.#countedAtMs < countIntervalMs) return;
    this.#countedAtMs = nowMs;
    for (const followed of this.#active) {
      this.#count(followed);
      if (followed.hasUnsentOffsets) this.#moved.add(followed);
      if (followed.canBeSkipped) this.#skip(followed);
    }
  }

  #skip(followed: FollowedPartition): void {
    // The count may have removed the partition from the session.
    if (!this.#active.delete(followed)) return;
    followed.wakeWatcher = { wake: () => this.#activate(followed) };
    followed.partition.replica.wakeWatchers.add(followed.wakeWatcher);
  }

  /** Counts the last fetch that skipped the partition, so that the lag of the follower is measured from that fetch. */
  #activate(followed: FollowedPartition): void {
    this.#active.add(followed);
    if (followed.wakeWatcher === undefined) return;
    const { replica } = followed.partition;
    replica.wakeWatchers.delete(followed.wakeWatcher);
    followed.wakeWatcher = undefined;
    replica.followerFetchedWhileDormant(followed.position, this.#countedAtMs);
  }

  #count(followed: FollowedPartition): void {
    const result = followed.partition.followerFetched(followed.position);
    if (typeof result === 'string') this.#refuse(followed, codeOf[result]);
    else if (result.kind === 'out-of-range') this.#refuse(followed, codeOf['out-of-range']);
    else if (result.kind === 'diverging') this.#refuse(followed, errorCodes.NONE, result.end);
    else if (followed.hasRecords) this.#ready.add(followed);
  }

  #refuse(followed: FollowedPartition, errorCode: number, diverging?: EpochEnd): void {
    const { position, partition } = followed;
    if (this.#followed.get(partition) !== followed) return;
    this.#drop(followed);
    const { logStartOffset } = partition.log;
    const superseded = partition.state.supersedes(diverging?.endOffset);
    this.#rejections.push({ ...responseTo(position, errorCode), logStartOffset, diverging, superseded });
  }

  #drop(followed: FollowedPartition | undefined): void {
    if (followed === undefined) return;
    this.#activate(followed);
    this.#active.delete(followed);
    followed.release();
    followed.partition.replica.followerStoppedFetching(followed.position.brokerId);
    this.#followed.delete(followed.partition);
    this.#ready.delete(followed);
    this.#moved.delete(followed);
  }

  readonly #respondIfReady = (): void => {
    if (this.#pending === undefined) return;
    for (const followed of this.#ready) {
      const check = followed.partition.checkLeader(followed.position.leaderEpoch);
      if (check !== 'leader') this.#refuse(followed, codeOf[check]);
      else if (!followed.hasRecords) this.#ready.delete(followed);
    }
    if (this.#ready.size > 0 || this.#rejections.length > 0 || this.#isHighWatermarkDue) this.#respond(this.#pending);
  };

  #respond({ maxBytes, partitionMaxBytes }: PendingFetch): void {
    this.#pending = undefined;
    this.#stopWaiting();
    const read: Read = new Map();
    const fromDisk: Promise<void>[] = [];
    let left = maxBytes;
    for (const followed of this.#ready) {
      if (left <= 0) break;
      if (!followed.hasRecords) continue;
      const limit = Math.min(partitionMaxBytes, left, followed.position.maxBytes || left);
      const { partition, position } = followed;
      const now = partition.readNowForFollower(position.fetchOffset, limit);
      left -= now?.sizeBytes ?? limit;
      followed.isServed = true;
      this.#ready.delete(followed);
      if (now !== undefined) read.set(followed, { position, records: now.records });
      else fromDisk.push(this.#readDisk(followed, limit, read));
    }
    // A long-lived set would grow and shrink in the old generation of the heap.
    if (this.#ready.size === 0) this.#ready = new Set();
    if (fromDisk.length === 0) this.#send(read);
    else void Promise.all(fromDisk).then(() => this.#send(read));
  }

  async #readDisk(followed: FollowedPartition, maxBytes: number, read: Read): Promise<void> {
    const { partition, position } = followed;
    try {
      const result = await partition.readForFollower(position.fetchOffset, maxBytes);
      if (result.kind === 'batches') read.set(followed, { position, records: result.records });
      else this.#refuse(followed, codeOf[result.kind === 'out-of-range' ? 'out-of-range' : 'storage-failed']);
    } catch {
      this.#refuse(followed, codeOf['storage-failed']);
    }
  }

  /**
   * All values in a response are current when it is sent, and records are sent only while this replica is still the
   * leader.
   */
  #send(read: Read): void {
    if (this.#isClosed) return;
    const responses: PartitionResponse[] = [];
    for (const [followed, { position, records }] of read) {
      if (this.#followed.get(followed.partition) !== followed) continue;
      const check = followed.partition.checkLeader(position.leaderEpoch);
      if (check !== 'leader') this.#refuse(followed, codeOf[check]);
      else {
        responses.push(responseWith(followed, position, records));
        followed.partition.sentToFollower(records);
      }
      // Without records, the follower will not name the partition again.
      if (records.length === 0) followed.isServed = false;
    }
    for (const followed of this.#moved) {
      const isLeader = followed.partition.checkLeader(followed.position.leaderEpoch) === 'leader';
      if (isLeader && followed.hasUnsentOffsets) responses.push(responseWith(followed, followed.position, noRecords));
    }
    this.#moved = new Set();
    this.#isHighWatermarkDue = false;
    responses.push(...this.#rejections);
    this.#rejections = [];
    this.#options.send(responses);
    for (const { records } of read.values()) releaseAll(records);
  }

  #stopWaiting(): void {
    if (this.#slot !== undefined) this.#options.deadlines.clear(this, this.#slot);
    this.#slot = undefined;
  }
}

const noRecords: readonly Uint8Array[] = [];

/** Names every field, because a spread that adds fields takes V8's slow path. */
function positionOf(asked: replication.ReplicaPartitionFetch, brokerId: number, brokerEpoch: number): Position {
  return {
    topicId: asked.topicId,
    partition: asked.partition,
    leaderEpoch: asked.leaderEpoch,
    fetchOffset: asked.fetchOffset,
    writtenOffset: asked.writtenOffset,
    flushedOffset: asked.flushedOffset,
    lastFetchedEpoch: asked.lastFetchedEpoch,
    logStartOffset: asked.logStartOffset,
    maxBytes: asked.maxBytes,
    hasConsumers: asked.hasConsumers,
    brokerId,
    brokerEpoch,
  } satisfies Record<keyof Position, unknown>;
}

function responseWith(
  followed: FollowedPartition,
  position: Position,
  records: readonly Uint8Array[],
): PartitionResponse {
  const { highWatermark, localStartOffset } = followed.partition;
  followed.sentHighWatermark = highWatermark;
  followed.sentLogStartOffset = localStartOffset;
  const response = responseTo(position, errorCodes.NONE);
  response.highWatermark = highWatermark;
  response.logStartOffset = localStartOffset;
  response.removedBelow = followed.partition.log.removedBelow;
  const { expiredBelow } = followed.partition.log.producers.table;
  if (position.fetchOffset < expiredBelow) response.producersExpiredBelow = expiredBelow;
  response.records = records as Uint8Array[];
  return response;
}

function responseTo({ topicId, partition, leaderEpoch, fetchOffset }: Position, errorCode: number): PartitionResponse {
  return {
    topicId,
    partition,
    errorCode,
    leaderEpoch,
    fetchOffset,
    highWatermark: -1,
    logStartOffset: -1,
    removedBelow: 0,
    diverging: undefined,
    superseded: false,
    records: [],
  };
}
