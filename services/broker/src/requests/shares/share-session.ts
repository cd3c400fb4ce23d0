import { errorCodes } from '@naru/kafka-protocol';
import { clipped } from '@naru/observability';
import type { shares } from '@naru/rpc';
import { type Expiring, type LazySet, releaseAll } from '@naru/runtime';
import { Holding } from '../../memory/holding.ts';
import { itemBytes, sumOf } from '../../memory/sizes.ts';
import { topicById } from '../../metadata/metadata-image.ts';
import type { Authorizer } from '../../security/authorizer.ts';
import type { Caller } from '../../security/caller.ts';
import { firstCreditBytes, type Receiver, type Room, workBytesMax } from '../../shares/acquisition.ts';
import type { Range } from '../../shares/core/ranges.ts';
import { malformedAcknowledgement, notAcquired, type ShareError } from '../../shares/core/share-rules.ts';
import type { PartitionId, ShareLeader } from '../../shares/share-leader.ts';
import { openingBytes, type Rest, type SharePartition, type Subscriber } from '../../shares/share-partition.ts';
import type { StateCall } from '../../shares/state-store.ts';
import { Access } from '../authorization/access.ts';
import { need } from '../authorization/required-acls.ts';
import type { ResponseShare } from '../limits/response-memory.ts';
import { HeldDelivery, type Part } from './held-delivery.ts';
import { LeaseLine } from './lease-line.ts';
import { ReadyPartitions } from './ready-partitions.ts';

export const groupNeeds = [need('read', 'group')];
export const topicNeeds = [need('read', 'topic')];

/** Bounds the memory of a session in addition to the size of the cluster. */
const unknownPartitionsMax = 1_000;
const topicNameLengthMax = 249;
/** While the broker refuses further reads, a session tries this many partitions, whose records may be in memory. */
const refusalsMax = 16;
/** A session obtains leases ahead for the partitions that it is expected to reach within this time. */
const leaseAheadMs = 250;
const leasesAheadMax = 256;
/** A partition with a lease waits behind the others in one of this many turns. */
const leasedTurnsPerRound = 8;

export interface Member extends Omit<shares.ShareSessionStart, 'clientId'> {
  readonly isWorker: boolean;
}

export interface Delivery {
  /** The records are borrowed. */
  readonly partitions: shares.SharePartitionResult[];
  readonly sizeBytes: number;
  readonly hasMore: boolean;
}

export interface Demand extends shares.ShareDemand {
  readonly minBytes?: number;
  readonly batchSize?: number | undefined;
  readonly share: ResponseShare | undefined;
  /** Withholds records while the member exceeds a quota. Its acknowledgements and renewals continue. */
  readonly isThrottled?: () => boolean;
  /** Called exactly once. */
  readonly respond: (delivery: Delivery) => void;
}

interface Entry extends PartitionId, Subscriber {
  readonly key: string;
  shared: SharePartition | undefined;
  /** The call to the coordinator after which the state is known not to predate a reset. */
  checkCall: StateCall | undefined;
  hasAwaitedElection: boolean;
  /** Its records were being read when it was last examined. */
  isLoading: boolean;
  /** The turns that it has received while it had a lease. */
  leasedTurns: number;
  /** The memory that the session holds for a share partition that it will open. */
  reservedBytes: number;
}

export const emptyDelivery: Delivery = { partitions: [], sizeBytes: 0, hasMore: false };

export function keyOf({ topicId, partition }: PartitionId): string {
  return `${topicId}/${partition}`;
}

/** What has been read or leased for a partition would expire while it waits behind thousands of others. */
function comesFirst(entry: Entry): boolean {
  const isLeased = entry.shared?.state?.order !== undefined && entry.shared.mayDeliver;
  return entry.isLoading || (isLeased && ++entry.leasedTurns % leasedTurnsPerRound !== 0);
}

/**
 * The share session of one member with this broker, in either protocol. It owns the member's locks and has at most one
 * waiting demand. A partition is either *ready* to be examined, or waits for its turn at its share partition, so the
 * cost of a demand does not depend on the number of partitions.
 */
export class ShareSession implements Receiver, Expiring {
  readonly groupId: string;
  readonly memberId: string;
  readonly isWorker: boolean;
  readonly writesDeadLetters: boolean;
  readonly ordersByKey: boolean;
  readonly deadLetterTopic: string | undefined;
  suspect: Range | undefined;
  creditBytes: number = firstCreditBytes;
  /** The sender of the latest request, whose permissions apply. */
  caller: Caller;
  /** The epoch that the next request in Kafka's protocol must have. */
  epoch = 0;
  isClosed = false;
  /** Why the broker has ended the session. */
  failure: ShareError | undefined;
  /** Called once, with an error if the broker has ended the session. */
  readonly closeListeners = new Set<(error: ShareError | undefined) => void>();
  readonly #leader: ShareLeader;
  readonly #authorizer: Authorizer;
  readonly #wantsCommitted: boolean;
  readonly #memory: Holding;
  readonly #entries = new Map<string, Entry>();
  readonly #unknown = new Set<Entry>();
  readonly #ready = new ReadyPartitions<Entry>();
  readonly #leaseLine = new LeaseLine<Entry>((entry) => {
    this.#ready.add(entry, comesFirst(entry));
    this.#serveSoon();
  });
  #demand: Demand | undefined;
  /** The response to the demand, while it waits for leases. */
  #heldDelivery: HeldDelivery | undefined;
  /** The partitions in the responses since the last one that has waited for leases, including that one. */
  #sinceHold = { partsCount: 0, startMs: 0 };
  #held = new Map<string, Set<number>>();
  #isProlonged = false;
  /** Undefined when the demand has expired. */
  #slot: number | undefined;
  #aclVersion: unknown;
  #connection: LazySet<() => void> | undefined;
  readonly #onDisconnect = (): void => this.close(true);

  constructor(leader: ShareLeader, authorizer: Authorizer, member: Member, caller: Caller) {
    this.#leader = leader;
    this.#authorizer = authorizer;
    this.groupId = member.groupId;
    this.memberId = member.memberId;
    this.isWorker = member.isWorker;
    this.writesDeadLetters = member.writesDeadLetters;
    this.deadLetterTopic = member.deadLetterTopic && clipped(member.deadLetterTopic).slice(0, topicNameLengthMax);
    this.ordersByKey = member.ordersByKey ?? false;
    this.#wantsCommitted = !member.readUncommitted;
    this.caller = caller;
    this.#memory = new Holding(leader.options.memory, 'share-partitions', caller, member.groupId);
  }

  get lockDurationMs(): number {
    return this.#leader.options.settingsOf(this.groupId).lockDurationMs;
  }

  get isReadCommitted(): boolean {
    return this.#leader.options.settingsOf(this.groupId).isReadCommitted ?? this.#wantsCommitted;
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  /** In Kafka's protocol, the session belongs to the connection of its latest request, and ends with it. */
  moveTo(caller: Caller, closeListeners: LazySet<() => void> | undefined): void {
    this.#respond(this.#withdraw());
    this.caller = caller;
    this.#connection?.delete(this.#onDisconnect);
    this.#connection = closeListeners;
    closeListeners?.add(this.#onDisconnect);
  }

  /** Ends the session if the partitions do not fit into the memory, so that no member misses some of them unawares. */
  add(ids: readonly PartitionId[]): void {
    const leader = this.#leader;
    const added = new Map<string, PartitionId & Pick<Entry, 'reservedBytes'>>();
    // A session that also opens other partitions was not running before the failover.
    let [hasTakenOver, opensOwn] = [false, false];
    for (const id of ids) {
      if (this.#entries.has(keyOf(id)) || this.isClosed) continue;
      const found = leader.find(id);
      const opens = !('error' in found) && leader.get(this.groupId, found) === undefined;
      if (!('error' in found) && leader.isTakenOver(found)) hasTakenOver = true;
      else opensOwn ||= opens;
      added.set(keyOf(id), { ...id, reservedBytes: opens ? openingBytes : 0 });
    }
    if (added.size === 0) return;
    const isTakenOver = hasTakenOver && !opensOwn;
    const bytes = sumOf(added.values(), ({ reservedBytes }) => itemBytes.sessionPartition + reservedBytes);
    // The members that return after a restart must not take the room of the groups that they need.
    const isEarly = this.isEmpty && !isTakenOver && !leader.options.memory.isMinor('share-partitions', bytes);
    const reason =
      isEarly && leader.options.isLoading()
        ? 'The broker is loading its groups, and accepts further share sessions afterwards.'
        : this.#memory.resize(this.#memory.bytes + bytes, isTakenOver);
    if (reason !== undefined) this.#refuse(reason);
    for (const [key, id] of added) if (!this.isClosed) this.#add(key, id, id.reservedBytes);
  }

  #endReservation(entry: Entry): void {
    this.#leader.promisedBytes -= entry.reservedBytes;
    entry.reservedBytes = 0;
  }

  #refuse(message: string): void {
    this.close(false, { error: 'SHARE_SESSION_LIMIT_REACHED', message });
  }

  #add(key: string, { topicId, partition }: PartitionId, reservedBytes: number): void {
    const takeTurn = (): boolean => {
      if (this.#entries.get(key) === entry) this.#ready.add(entry, comesFirst(entry));
      const demand = this.#demand;
      this.#serve();
      return demand?.maxRecords === 0 && this.#demand !== demand;
    };
    const entry: Entry = {
      key,
      topicId,
      partition,
      holder: this,
      wantsCommitted: this.#wantsCommitted,
      takeTurn,
      shared: undefined,
      checkCall: undefined,
      hasAwaitedElection: false,
      isLoading: false,
      leasedTurns: 0,
      reservedBytes,
    };
    this.#leader.promisedBytes += reservedBytes;
    this.#entries.set(key, entry);
    this.#ready.add(entry);
    this.#serveSoon();
    if (topicById(this.#leader.options.publisher.image, topicId)?.partitions[partition] !== undefined) return;
    if (topicId.length > topicNameLengthMax) {
      this.close(false, { error: 'INVALID_REQUEST', message: 'A topic id is not a UUID.' });
      return;
    }
    if (this.#unknown.add(entry).size <= unknownPartitionsMax) return;
    const message = `The session has more than ${unknownPartitionsMax} unknown partitions. Refresh the metadata.`;
    this.close(false, { error: 'SHARE_SESSION_NOT_FOUND', message });
  }

  /** The member keeps its locks in the partition. */
  forget(id: PartitionId): void {
    const entry = this.#entries.get(keyOf(id));
    if (entry === undefined) return;
    this.#detach(entry);
    if (!this.isClosed) this.#memory.resize(this.#memory.bytes - itemBytes.sessionPartition - entry.reservedBytes);
    this.#endReservation(entry);
    this.#entries.delete(entry.key);
    this.#unknown.delete(entry);
    this.#ready.delete(entry);
  }

  forgetAll(): void {
    for (const entry of this.#entries.values()) this.forget(entry);
  }

  /** Calls `done` when every partition has replicated or rejected its acknowledgements. */
  acknowledge(
    partitions: readonly (shares.SharePartitionAcknowledgements & { readonly error?: ShareError | undefined })[],
    done: (results: shares.SharePartitionResult[]) => void,
  ): void {
    const results: shares.SharePartitionResult[] = [];
    let left = partitions.length;
    if (left === 0) done(results);
    for (const [i, acks] of partitions.entries()) {
      const settle = (error?: ShareError): void => {
        results[i] = this.resultOf(acks, error);
        if (--left === 0) done(results);
      };
      const found =
        acks.error ?? malformedAcknowledgement(acks.ranges) ?? this.#denial(acks) ?? this.#leader.find(acks);
      const shared = 'error' in found ? found : (this.#leader.get(this.groupId, found) ?? notAcquired);
      if ('error' in shared) settle(shared);
      else shared.acknowledge(this, acks.ranges, settle);
    }
    this.#serveSoon();
  }

  /** Replaces the waiting demand. */
  demand(demand: Demand): void {
    this.#respond(this.#withdraw());
    this.#demand = demand;
    this.#held = new Map();
    for (const batch of demand.held) {
      const key = keyOf(batch);
      if (this.#entries.has(key)) this.#held.set(key, (this.#held.get(key) ?? new Set<number>()).add(batch.baseOffset));
    }
    this.#isProlonged = false;
    if (demand.maxWaitMs > 0 && !this.isClosed) this.#slot = this.#leader.options.deadlines.set(this, demand.maxWaitMs);
    this.#serveSoon();
  }

  /** A demand waits for seconds, so the broker may have been cut off since it arrived. */
  expired(): void {
    const { deadlines, addedWaitMs } = this.#leader.options;
    const addedMs = this.#isProlonged ? 0 : (addedWaitMs?.() ?? 0);
    this.#isProlonged = true;
    this.#slot = addedMs > 0 ? deadlines.set(this, addedMs) : undefined;
    this.#serve();
  }

  /** Ends the session if the member has lost its permission on the group. */
  checkGroup(): void {
    const refusal = new Access(this.#authorizer, this.caller).refusal(groupNeeds, { group: this.groupId });
    if (refusal !== undefined) this.close(false, refusal);
  }

  close(hasCrashed: boolean, error?: ShareError): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.failure = error;
    this.#withdraw();
    this.#memory.resize(0);
    this.forgetAll();
    for (const shared of this.#leader.ofGroup(this.groupId)) {
      shared.state?.release(this, hasCrashed);
      if (shared.state?.hasChanges || shared.hasRecords) shared.wake();
    }
    for (const listener of this.closeListeners) listener(error);
    this.moveTo(this.caller, undefined);
  }

  resultOf({ topicId, partition }: PartitionId, failure?: ShareError): shares.SharePartitionResult {
    const { publisher, replicas } = this.#leader.options;
    const moved = failure?.error === 'NOT_LEADER_OR_FOLLOWER' ? publisher.image.topicNames.get(topicId) : undefined;
    const { leaderId = -1, leaderEpoch = -1 } = moved === undefined ? {} : replicas.leaderOf(moved, partition);
    const errorCode = errorCodes[failure?.error ?? 'NONE'];
    const errorMessage = failure?.message ?? '';
    return { topicId, partition, errorCode, errorMessage, leaderId, leaderEpoch, records: [], acquired: [] };
  }

  #denial({ topicId }: PartitionId): ShareError | undefined {
    const topic = this.#leader.options.publisher.image.topicNames.get(topicId);
    if (topic === undefined || this.#authorizer.allows(this.caller, 'read', 'topic', topic)) return undefined;
    const refusal = new Access(this.#authorizer, this.caller).refusal(topicNeeds, { topic });
    // The client has named only the id, and may not be allowed to learn the name.
    return (
      refusal && { ...refusal, message: `${this.caller.principal} needs Read on the topic with the id ${topicId}.` }
    );
  }

  /** Members that were already waiting take their turns first. */
  readonly #serveSoon = (): void => {
    if (this.#demand !== undefined) this.#leader.options.turnEnd.schedule(this.#serve);
  };

  readonly #serve = (): void => {
    if (this.#aclVersion !== this.#authorizer.version) {
      this.#aclVersion = this.#authorizer.version;
      this.checkGroup();
      for (const entry of this.#entries.values()) this.#ready.add(entry);
    }
    if (this.ordersByKey) this.#checkOrder();
    const demand = this.#demand;
    if (demand === undefined || this.#heldDelivery !== undefined) return;
    const { maxRecords, maxBytes, refusesSuspect, prefersNew, batchSize, share } = demand;
    const roomBytes = demand.isThrottled?.() ? 0 : share?.memory.fetchBytesFor(share.reader);
    if (roomBytes === 0) share?.memory.retry(this.#serve);
    const bytes = Math.min(maxBytes, this.#leader.options.responseBytesMax, roomBytes ?? maxBytes);
    const mayAcquire = roomBytes !== 0 && this.#hasBytes(Math.min(demand.minBytes ?? 0, bytes));
    const limits = { records: maxRecords, bytes, workBytes: workBytesMax, batchSize };
    const room = mayAcquire ? { ...limits, isEmpty: true, refusesSuspect, prefersNew } : undefined;
    const { parts, hasMore } = this.#collect(room);
    this.#leaseLine.advance();
    if (parts.some(({ shared }) => shared?.mayDeliver === false)) this.#hold(parts, hasMore, share);
    else if (parts.length > 0 || hasMore || this.#slot === undefined) this.#respond(parts, hasMore);
  };

  #hold(parts: readonly Part[], hasMore: boolean, share: ResponseShare | undefined): void {
    const { clock } = this.#leader.options;
    this.#heldDelivery = new HeldDelivery(parts, share?.memory, (kept) => {
      this.#heldDelivery = undefined;
      this.#leaseLine.callMs = parts.reduce((ms, { shared }) => Math.max(ms, shared?.store.lastCallMs ?? 0), 0);
      this.#sinceHold = { partsCount: 0, startMs: clock.monotonicMs() };
      if (kept.length > 0) this.#respond(kept, hasMore || kept.length < parts.length || this.#ready.size > 0);
      else this.#serveSoon();
    });
    // A fast member would otherwise wait for the coordinator in each request. A job wastes at most two leases.
    const { partsCount, startMs } = this.#sinceHold;
    let left = Math.min(leasesAheadMax, partsCount * Math.min(2, leaseAheadMs / (clock.monotonicMs() - startMs)));
    for (const { shared, checkCall } of this.#ready) {
      if (!(left-- >= 1)) break;
      if (checkCall?.hasSucceeded) shared?.leaseAhead(this);
    }
  }

  /** Takes back the jobs of a response that waits for leases, and returns its errors. */
  #withdraw(): readonly Part[] {
    const errors = this.#heldDelivery?.withdraw() ?? [];
    this.#heldDelivery = undefined;
    return errors;
  }

  #checkOrder(): void {
    const { keyConcurrency = 1 } = this.#leader.options.settingsOf(this.groupId);
    if (keyConcurrency === 1) return;
    const cause = `The group has share.key.concurrency=${keyConcurrency}, so the jobs of a key do not run in order.`;
    this.close(false, { error: 'INVALID_CONFIG', message: `${cause} Set it to 1, or remove orderBy from the worker.` });
  }

  #hasBytes(minBytes: number): boolean {
    if (minBytes <= 1 || this.#slot === undefined) return true;
    let left = minBytes - this.#ready.asideBytes;
    for (const { shared } of this.#ready) if (left > 0) left -= shared?.availableBytes(left) ?? 0;
    return left <= 0;
  }

  /** An examined partition moves to the end of the ready ones, so that a backlog does not starve the others. */
  #collect(room: Room | undefined): { readonly parts: Part[]; readonly hasMore: boolean } {
    const parts: Part[] = [];
    this.#ready.reconsider(this.#reasonToDecline(room));
    let left = this.#ready.size;
    let refusals = 0;
    for (const entry of this.#ready) {
      if (left-- === 0 || refusals === refusalsMax) break;
      const error = this.#denial(entry) ?? this.#attach(entry);
      if (error !== undefined) {
        parts.push({ result: this.resultOf(entry, error), sizeBytes: 0, shared: undefined });
        this.#afterError(entry);
        continue;
      }
      const rest = this.#examine(entry, room, parts);
      if (rest === 'more') return { parts, hasMore: true };
      if (rest === 'refused') refusals++;
    }
    return { parts, hasMore: refusals > 0 && parts.length > 0 };
  }

  /** Adds the records of the partition to `parts`, and decides when it is examined again. */
  #examine(entry: Entry, room: Room | undefined, parts: Part[]): Rest {
    const { shared } = entry;
    const isChecked = shared !== undefined && entry.checkCall?.hasSucceeded === true;
    if (isChecked && room && this.#awaitsLease(entry, shared)) return 'none';
    const [taken, rest = 'none'] = isChecked && room ? shared.acquire(this, room, this.#held.get(entry.key)) : [];
    const hasTaken = taken !== undefined && taken.acquired.length > 0;
    if (hasTaken) {
      const { records, acquired, sizeBytes } = taken;
      const limit = shared?.state?.order?.concurrency;
      const keyConcurrency = limit === Infinity ? undefined : limit;
      parts.push({ result: { ...this.resultOf(entry), records, acquired, keyConcurrency }, sizeBytes, shared });
    } else if (rest === 'more') return rest;
    this.#leaseLine.delete(entry, hasTaken && shared?.mayDeliver);
    entry.isLoading = rest === 'loading';
    this.#ready.delete(entry);
    if (shared === undefined) return rest;
    if (hasTaken || rest === 'refused') shared.waiting.delete(entry);
    if (rest === 'refused') shared.whenFree(this.#serveSoon);
    else if (rest !== 'more') shared.waiting.add(entry);
    if (!isChecked || !shared.hasRecords) return rest;
    const reason = this.#reasonToDecline(room);
    const minBytes = room ? 0 : (this.#demand?.minBytes ?? 0);
    if (hasTaken || rest === 'refused') this.#ready.add(entry);
    else if (reason) this.#ready.setAside(entry, reason, minBytes > 1 ? shared.availableBytes(minBytes) : 0);
    return rest;
  }

  #awaitsLease(entry: Entry, shared: SharePartition): boolean {
    shared.requestOrder(this);
    if (!this.#leaseLine.defers(entry, shared)) return false;
    entry.isLoading = false;
    this.#ready.delete(entry);
    // The write of an acknowledgement also gives the lease.
    shared.waiting.add(entry);
    return true;
  }

  /** Why the member might not receive records that another member could acquire. */
  #reasonToDecline(room: Room | undefined): string | undefined {
    if (room === undefined) return 'no room';
    if (this.suspect !== undefined) return 'holds a suspect';
    return room.refusesSuspect ? 'refuses suspects' : undefined;
  }

  /** Kafka's clients expect a partition to remain in the session after an error. */
  #afterError(entry: Entry): void {
    this.#ready.delete(entry);
    this.#ready.add(entry);
    if (this.isWorker) this.forget(entry);
    else this.#detach(entry);
  }

  /** Connects the entry to its current share partition. It remains unconnected while this broker becomes the leader. */
  #attach(entry: Entry): ShareError | undefined {
    if (entry.shared !== undefined && entry.shared.closed === undefined) return undefined;
    const { publisher, replicas, settingsOf } = this.#leader.options;
    const error = entry.shared?.closed?.error;
    const found = this.#leader.find(entry);
    this.#detach(entry);
    if ('error' in found) {
      const topic = publisher.image.topicNames.get(entry.topicId);
      if (error || entry.hasAwaitedElection || !topic || !replicas.leadership.isDue(topic, entry.partition))
        return found;
      if (found.error !== 'NOT_LEADER_OR_FOLLOWER') return found;
      entry.hasAwaitedElection = true;
      replicas.leadership.add(topic, entry.partition, entry.takeTurn);
      return undefined;
    }
    if (error !== undefined) return error;
    const reason = entry.reservedBytes > 0 ? undefined : this.#leader.admit(this.caller, this.groupId, found);
    if (reason !== undefined) {
      this.#leader.options.turnEnd.schedule(() => this.#refuse(reason));
      return undefined;
    }
    this.#memory.handOver(entry.reservedBytes);
    this.#endReservation(entry);
    entry.shared = this.#leader.open(this.groupId, found, settingsOf(this.groupId).reset);
    entry.shared.subscribe(entry);
    entry.checkCall = entry.shared.check();
    this.#unknown.delete(entry);
    return undefined;
  }

  #detach(entry: Entry): void {
    this.#leaseLine.delete(entry);
    entry.shared?.unsubscribe(entry);
    entry.shared = undefined;
  }

  #respond(parts: readonly Part[], hasMore = false): void {
    const demand = this.#demand;
    if (this.#slot !== undefined) this.#leader.options.deadlines.clear(this, this.#slot);
    this.#slot = undefined;
    this.#demand = undefined;
    const partitions = parts.map(({ result }) => result);
    this.#sinceHold.partsCount += parts.length;
    demand?.respond({ partitions, sizeBytes: sumOf(parts, ({ sizeBytes }) => sizeBytes), hasMore });
    for (const { records } of partitions) releaseAll(records);
  }
}
