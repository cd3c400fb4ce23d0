import { type groups, shareMethods, type shares } from '@naru/rpc';
import { earnedMsPerByte } from '@naru/runtime';
import type { BrokerLink } from '../cluster/broker-link.ts';
import { BrokerStream } from '../cluster/broker-stream.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { BrokerInfo } from '../cluster/metadata.ts';
import { overdueAfterMs } from '../cluster/pending-request.ts';
import type { ConsumerConfig } from '../config.ts';
import { channels } from '../diagnostics/channels.ts';
import { announceReceived } from '../diagnostics/consumer-messages.ts';
import { type KafkaError, TimeoutError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import { partitionKey } from '../topic-partition.ts';
import { HeldBatches } from './held-batches.ts';
import type { Job } from './job.ts';
import { type Acknowledgements, type LockEvents, PartitionLocks, type SharedPartition } from './partition-locks.ts';

export interface SessionParts extends LockEvents {
  readonly cluster: Cluster;
  readonly config: ConsumerConfig;
  readonly start: shares.ShareSessionStart;
  /** Returns the work that must be done before the first request to this leader, if any. */
  prepare(brokerId: number): Promise<void> | undefined;
  /** A stale delivery has taken so long, as in a stalled process, that other workers may have run its jobs. */
  onJobs(jobs: readonly Job[], isStale: boolean): void;
  /** Called with what each delivery reveals about the group's settings. */
  onSettings(settings: Pick<shares.ShareFetchResponse, 'lockDurationMs' | 'readCommitted' | 'revision'>): void;
  /** The session has ended, or a partition has left it. */
  onError(error: KafkaError): void;
}

export type Demand = Pick<shares.ShareDemand, 'maxRecords' | 'maxWaitMs' | 'refusesSuspect' | 'prefersNew'>;

interface Pending {
  readonly sentMs: number;
  readonly maxWaitMs?: number;
  /** For how long the response has been due, without stalls of this process and throttles. */
  lateMs: number;
  /** The part of `lateMs` in which a response was arriving. */
  earnedMs?: number;
}

export interface OpenDemand {
  readonly refusesSuspect: boolean;
  /** Whether the other leaders must wait for its response. */
  readonly isAwaited: boolean;
  /** The room that the worker keeps for its records. */
  readonly reservedCount: number;
}

/** After this time without a due response, the worker turns to other leaders. */
const overdueMs = 1_000;
/** A leader holds ordered jobs while it calls its coordinator. After this time, the worker also asks other leaders. */
const heldMs = 25;
/** Limits the finished jobs that run again if the leader cannot store their acknowledgements. */
const unconfirmedMax = 2_000;

/** One share session with one leader. It has its own connection, because its locks end with that connection. */
export class ShareSession {
  /** Whether a demand is likely to acquire records. */
  hasMore = true;
  isClosed = false;
  readonly #brokerId: number;
  readonly #parts: SessionParts;
  readonly #link: BrokerLink;
  readonly #stream: BrokerStream<shares.ShareFetchRequest, shares.ShareFetchResponse>;
  readonly #batches: HeldBatches;
  /** Also contains partitions that have left the session, because their locks remain. */
  readonly #locks = new Map<string, PartitionLocks>();
  /** The partitions that have locks or acknowledgements, so that idle ones cost nothing. */
  readonly #active = new Set<PartitionLocks>();
  readonly #demands = new Map<number, Pending & Demand & { readonly held: HeldBatches['list'] }>();
  readonly #acks = new Map<number, Pending & { readonly partitions: readonly Acknowledgements[] }>();
  #wanted = new Map<string, SharedPartition>();
  /** The partitions that the leader knows. The same object as `#wanted` while there is no change to send. */
  #added = this.#wanted;
  #isOrdered: boolean;
  #requestId = 0;
  #unconfirmedCount = 0;
  #lockDurationMs = Number.POSITIVE_INFINITY;
  #ending: Pending | undefined;
  readonly #createdMs: number;
  #connectingMs = 0;
  #seenBytes = 0;
  /** The time that the last acknowledgement took. */
  #previousDelayMs = 0;

  constructor(broker: BrokerInfo, parts: SessionParts) {
    this.#brokerId = broker.id;
    this.#parts = parts;
    this.#isOrdered = parts.start.ordersByKey === true;
    this.#createdMs = parts.cluster.nowMs();
    this.#batches = new HeldBatches(parts.config['check.crcs']);
    this.#link = parts.cluster.connections.dedicatedLink(broker);
    this.#stream = new BrokerStream({ brokerId: broker.id, link: this.#link }, shareMethods.shareFetch, {
      onResponse: (response) => this.#onResponse(response),
      onWritable: parts.wake,
      onBroken: (error) => this.close(error),
    });
    const open = (): unknown => this.isClosed || this.#stream.ensureOpen();
    const prepared = parts.prepare(broker.id);
    if (prepared === undefined) open();
    else prepared.then(open, (error: KafkaError) => this.close(error));
  }

  /** Whether the session can take a demand. */
  get isReady(): boolean {
    const isUsable = this.#stream.isOpen && this.#wanted.size > 0 && this.#ending === undefined;
    return isUsable && this.acquiring === undefined && this.#unconfirmedCount < unconfirmedMax;
  }

  get partitionsCount(): number {
    return this.isClosed || this.#ending !== undefined ? 0 : this.#wanted.size;
  }

  get hasDemand(): boolean {
    return this.#demands.size > 0;
  }

  /** The open demand that may acquire records. */
  get acquiring(): OpenDemand | undefined {
    for (const { maxRecords, maxWaitMs, sentMs, lateMs, refusesSuspect } of this.#demands.values()) {
      if (maxRecords === 0) continue;
      if (lateMs >= overdueMs) return { refusesSuspect, isAwaited: false, reservedCount: 0 };
      const isHeld = this.#isOrdered && this.#parts.cluster.nowMs() >= sentMs + maxWaitMs + heldMs;
      return { refusesSuspect, isAwaited: !isHeld, reservedCount: maxRecords };
    }
    return undefined;
  }

  /** Since when a response has been due, in monotonic milliseconds. Infinite if none is expected. */
  get dueMs(): number {
    const openedMs = this.#stream.isOpen ? Number.POSITIVE_INFINITY : this.#createdMs;
    return this.#pending.reduce((first, { sentMs, maxWaitMs = 0 }) => Math.min(first, sentMs + maxWaitMs), openedMs);
  }

  get #pending(): Pending[] {
    return [...this.#demands.values(), ...this.#acks.values(), this.#ending ?? []].flat();
  }

  /** Replaces the partitions. A session without partitions ends when its jobs have ended. */
  assign(partitions: readonly SharedPartition[]): void {
    this.#wanted = new Map(partitions.map((one) => [keyOf(one), one]));
    for (const [key, one] of this.#wanted) {
      if (!this.#locks.has(key)) this.#locks.set(key, new PartitionLocks(one, this.#parts, this.#active));
      if (!this.#added.has(key)) this.hasMore = true;
    }
    for (const key of this.#added.keys()) if (!this.#wanted.has(key)) this.#onLeft(key);
  }

  /** Sends the queued acknowledgements, the changes of the partitions, and the demand. */
  send(demand: Demand | undefined): void {
    const isUnused = this.#wanted.size === 0;
    if (isUnused && this.#requestId === 0) this.close();
    if (!this.#stream.isOpen || this.isClosed || this.#ending !== undefined) return;
    // A demand that does not wait replaces the one that would delay the end of the session.
    const isWithdrawn = isUnused && this.hasDemand && this.#added.size > 0;
    let isSent = this.#sendOne(isWithdrawn ? { maxRecords: 0, maxWaitMs: 0, refusesSuspect: true } : demand);
    while (isSent) isSent = this.#sendOne(undefined);
    if (!isUnused || this.hasDemand || this.#acks.size > 0) return;
    if (![...this.#active].every((locks) => locks.isEmpty)) return;
    this.#ending = { sentMs: this.#parts.cluster.nowMs(), lateMs: 0 };
    this.#stream.end();
  }

  /** Checks the locks and the open requests. */
  tick(elapsedMs: number): void {
    const { cluster, config } = this.#parts;
    for (const locks of this.#active) locks.check(cluster.nowMs(), this.#lockDurationMs);
    if (this.#stream.throttle !== undefined) return;
    const earnedMs = (this.#stream.receivedBytes - this.#seenBytes) * earnedMsPerByte;
    this.#seenBytes = this.#stream.receivedBytes;
    this.#connectingMs = this.#stream.isOpen ? 0 : this.#connectingMs + elapsedMs;
    let lateMs = 0;
    let silentMs = 0;
    for (const pending of this.#pending) {
      pending.lateMs += elapsedMs;
      lateMs = Math.max(lateMs, pending.lateMs);
      pending.earnedMs = Math.max(0, Math.min(pending.lateMs, (pending.earnedMs ?? 0) + earnedMs));
      silentMs = Math.max(silentMs, pending.lateMs - pending.earnedMs);
    }
    const broker = this.#brokerId;
    // The first tick may have followed the request at once.
    const waitedMs = Math.max(lateMs, this.#connectingMs) - elapsedMs;
    if (waitedMs >= overdueAfterMs(this.#previousDelayMs)) cluster.metadata.suspect(broker);
    if (lateMs < overdueMs) return;
    // The locks have ended with the leadership, and their jobs would occupy the worker until the timeout.
    if (
      this.#locks.size > 0 &&
      [...this.#locks.values()].every(({ place }) => cluster.metadata.hasElectedOther(place, broker))
    ) {
      this.close(new TimeoutError(`broker ${broker} did not respond, and another broker has replaced it`, { broker }));
    }
    if (silentMs < config['request.timeout.ms']) return;
    this.close(new TimeoutError(`broker ${broker} has not responded within request.timeout.ms`, { broker }));
  }

  /** `error` is the reason why the remaining jobs lose their locks. */
  close(error?: KafkaError): void {
    if (this.isClosed) return;
    this.isClosed = true;
    void this.#link.close();
    this.#parts.wake();
    if (error === undefined || this.#ending !== undefined) return;
    for (const id of this.#acks.keys()) this.#onAcknowledged(id, () => error);
    for (const locks of this.#locks.values()) locks.loseAll(error);
    this.#parts.onError(error);
  }

  #sendOne(wish: Demand | undefined): boolean {
    const { cluster, config } = this.#parts;
    const partitions: Acknowledgements[] = [];
    // Kafka's protocol has one request in flight, so later acknowledgements are collected for a single request.
    const isBlocked = this.#acks.size > 0 && cluster.connections.protocol === 'kafka';
    for (const locks of isBlocked ? [] : this.#active) {
      const taken = locks.take();
      if (locks.isEmpty) this.#active.delete(locks);
      if (taken !== undefined) partitions.push(taken);
      this.#unconfirmedCount += taken?.recordsCount ?? 0;
    }
    const [added, forgotten] = [missingIn(this.#added, this.#wanted), missingIn(this.#wanted, this.#added)];
    this.#added = this.#wanted;
    if (wish === undefined && partitions.length + added.length + forgotten.length === 0) return false;
    const start = this.#requestId === 0 ? this.#parts.start : undefined;
    this.#requestId = (this.#requestId % 0x7fffffff) + 1;
    const [requestId, sentMs] = [this.#requestId, cluster.nowMs()];
    const held = wish?.maxRecords ? this.#batches.list : [];
    const demand = wish && { ...wish, maxBytes: config['max.partition.fetch.bytes'], held };
    if (demand !== undefined) this.#demands.set(requestId, { ...demand, sentMs, lateMs: -demand.maxWaitMs });
    if (partitions.length > 0) this.#acks.set(requestId, { partitions, sentMs, lateMs: 0 });
    this.#stream.send({ start, requestId, added, forgotten, acknowledgements: partitions, demand });
    return partitions.length > 0;
  }

  #onResponse(response: shares.ShareFetchResponse): void {
    if (this.isClosed) return;
    // Complete responses earn no time for a request that they have overtaken.
    this.#seenBytes = this.#stream.receivedBytes;
    if (response.lockDurationMs > 0) this.#lockDurationMs = response.lockDurationMs;
    if (response.errorCode !== 0) this.close(this.#errorOf(response));
    else if (response.isDelivery) this.#onDelivery(response);
    else {
      const results = new Map(response.partitions.map((result) => [keyOf(result), result]));
      const omitted = { errorCode: -1, errorMessage: 'the response of the broker omits the partition' };
      this.#onAcknowledged(response.requestId, (one) => this.#errorOf(results.get(keyOf(one)) ?? omitted, one));
    }
    this.#parts.wake();
  }

  #onAcknowledged(requestId: number, errorOf: (partition: SharedPartition) => KafkaError | undefined): void {
    const { partitions = [], sentMs = 0 } = this.#acks.get(requestId) ?? {};
    const { cluster, start } = this.#parts;
    if (this.#acks.delete(requestId)) this.#previousDelayMs = cluster.nowMs() - sentMs;
    for (const one of partitions) {
      const { topic, partition, recordsCount } = one;
      const error = errorOf(one);
      this.#unconfirmedCount -= recordsCount;
      one.onResult(error, sentMs);
      if (!channels.acknowledge.hasSubscribers) continue;
      const { clientId, groupId } = start;
      const sinceMs = cluster.runtime.clock.wallMs() - (cluster.nowMs() - sentMs);
      channels.acknowledge.publish({ clientId, groupId, topic, partition, recordsCount, sinceMs, error });
    }
  }

  #onDelivery(response: shares.ShareFetchResponse): void {
    const { requestId, partitions, hasMore } = response;
    const { cluster, start } = this.#parts;
    const { held = [], sentMs = 0 } = this.#demands.get(requestId) ?? {};
    const nowMs = cluster.nowMs();
    const jobs: Job[] = [];
    this.#demands.delete(requestId);
    this.hasMore = hasMore;
    this.#parts.onSettings(response);
    for (const result of partitions) {
      const key = keyOf(result);
      const locks = this.#locks.get(key);
      if (locks === undefined) continue;
      const keyConcurrency = result.keyConcurrency ?? (start.ordersByKey ? 1 : undefined);
      this.#isOrdered ||= keyConcurrency !== undefined;
      const { records, gaps } = this.#batches.read(locks.place.topic, result, held, keyConcurrency !== undefined);
      for (const record of records) jobs.push(locks.add(record, nowMs, keyConcurrency));
      locks.addGaps(gaps);
      const error = this.#errorOf(result, locks.place);
      if (error === undefined) continue;
      // The partition is assigned again after the next refresh of the metadata, which provides the backoff.
      this.#wanted.delete(key);
      this.#added.delete(key);
      this.#onLeft(key);
      cluster.metadata.applyLeaderHint({ ...result, topic: locks.place.topic });
      this.#parts.onError(error);
    }
    const records = jobs.map((job) => job.record);
    announceReceived({ clientId: start.clientId, groupId: start.groupId }, records, sentMs, cluster.runtime.clock);
    this.#parts.onJobs(jobs, nowMs - sentMs >= this.#lockDurationMs);
  }

  #onLeft(key: string): void {
    const locks = this.#locks.get(key) as PartitionLocks;
    locks.renew();
    this.#batches.forget(locks.place);
  }

  #errorOf(result: { errorCode: number; errorMessage: string }, place?: SharedPartition): KafkaError | undefined {
    if (result.errorCode === 0) return undefined;
    return errorFromCode(result.errorCode, result.errorMessage, { ...place, broker: this.#brokerId });
  }
}

function keyOf({ topicId, partition }: Omit<SharedPartition, 'topic'>): string {
  return partitionKey(topicId, partition);
}

function missingIn(known: Map<string, unknown>, all: Map<string, SharedPartition>): groups.MemberPartitions[] {
  const missing = known === all ? [] : [...all].filter(([key]) => !known.has(key));
  return missing.map(([, { topicId, partition }]) => ({ topicId, topic: '', partitions: [partition] }));
}
