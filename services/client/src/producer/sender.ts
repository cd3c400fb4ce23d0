import type { broker } from '@naru/rpc';
import type { Cluster } from '../cluster/cluster.ts';
import { PendingRequest } from '../cluster/pending-request.ts';
import { Wakeups } from '../cluster/wakeups.ts';
import { type KafkaError, ThrottlingQuotaExceededError, TimeoutError } from '../errors.ts';
import type { Accumulator, PartitionQueue } from './accumulator.ts';
import { type OpenRequest, ProduceLane, type RequestPart } from './produce-lane.ts';
import type { ProducerBatch } from './producer-batch.ts';
import { ProducerIdSource } from './producer-id-source.ts';
import { ampleRetries, type Place, problemKey, ResponseHandler, type SenderCounters } from './response-handler.ts';
import type { Transactions } from './transactions/transactions.ts';

export interface SenderSettings {
  /** 0, 1 or -1. */
  readonly acks: number;
  readonly requestBytesMax: number;
  readonly openRequestsMax: number;
  readonly requestTimeoutMs: number;
  readonly retriesMax: number;
  readonly isIdempotent: boolean;
  /** Undefined without a `transactional.id`. */
  readonly transactions: Pick<Transactions, 'transactionalId' | 'identify'> | undefined;
}

/**
 * A batch follows a small request that has been in flight this long, because it would otherwise wait for slow disks or
 * a long link twice. A large request shows a load at which further requests would cost more than they save.
 */
const followMs = 20;
const smallRequestBytes = 16_384;
/** A stalled partition must leave requests to the others. It never takes the last one of a connection either. */
const smallFlightsMax = 3;

/**
 * Sends ready batches to the leaders. One pass (`#runPass`) checks every partition that has batches and fills requests.
 * A full batch, a response, a timer or fresh metadata schedules a pass, and several events in one turn share one pass.
 *
 * To preserve order (C5), a partition has one request in flight, which contains all of its ready batches. Kafka accepts
 * only one batch in it. Further requests of an idempotent producer can follow (`#followAtMs`). Retried batches are
 * placed before later batches. Requests for different partitions overlap freely.
 *
 * `ResponseHandler` handles responses and failures.
 */
export class Sender {
  readonly #cluster: Cluster;
  readonly #accumulator: Accumulator;
  readonly #settings: SenderSettings;
  readonly #onSettled: () => void;
  readonly #lanes = new Map<number, ProduceLane>();
  readonly #stopListening: () => void;
  readonly #wakeups: Wakeups;
  readonly #responses: ResponseHandler;
  readonly #ids: ProducerIdSource | undefined;
  #nextCorrelationId = 1;

  /** `onSettled` is called after records have succeeded or failed. */
  constructor(cluster: Cluster, accumulator: Accumulator, settings: SenderSettings, onSettled: () => void) {
    this.#cluster = cluster;
    this.#accumulator = accumulator;
    this.#settings = settings;
    this.#onSettled = onSettled;
    this.#wakeups = new Wakeups(cluster.runtime, () => this.#runPass());
    this.#responses = new ResponseHandler({
      cluster,
      accumulator,
      wakeups: this.#wakeups,
      retriesMax: settings.retriesMax,
      isTransactional: settings.transactions !== undefined,
      onSettled,
    });
    this.#stopListening = cluster.metadata.onRefresh(() => this.wake());
    const onRejected = (error: KafkaError): void => this.#responses.failPermanently(error);
    const needsId = settings.isIdempotent && settings.transactions === undefined;
    this.#ids = needsId ? new ProducerIdSource(cluster, () => this.wake(), onRejected) : undefined;
  }

  /** The error after which the producer cannot send any records. */
  get fatalError(): KafkaError | undefined {
    return this.#responses.fatalError;
  }

  get counters(): Readonly<SenderCounters> {
    return this.#responses.counters;
  }

  /** Schedules a pass after the code of the current turn. */
  wake(): void {
    this.#wakeups.wake();
  }

  /** Schedules a pass at the given monotonic time. */
  wakeAt(atMs: number): void {
    this.#wakeups.wakeAt(atMs);
  }

  /** Fails the records of a transaction that will not be committed. None of the records is sent again. */
  abandon(error: KafkaError): void {
    this.#responses.failTransaction(error);
  }

  /**
   * With acks=0, records succeed when they are sent, and may still be in flight. Waits until the brokers have
   * processed them, or have made no progress for `request.timeout.ms`.
   */
  async finish(): Promise<void> {
    if (this.#settings.acks !== 0) return;
    const { runtime, logger } = this.#cluster;
    const ends = [...this.#lanes.values()].map((lane) => lane.finish(runtime.timers, this.#settings.requestTimeoutMs));
    if ((await Promise.all(ends)).includes(false))
      logger.warn({}, 'records with acks=0 may be lost, because a broker has not read them within request.timeout.ms');
  }

  /** Stops the sender. Pending records fail with the error that `reason` returns for their outcome. */
  close(reason: (outcome: 'definite' | 'indefinite') => KafkaError): void {
    if (this.#wakeups.isClosed) return;
    this.#wakeups.close();
    this.#stopListening();
    const inFlight = new Set<ProducerBatch>();
    for (const lane of this.#lanes.values()) {
      for (const request of lane.openRequests)
        for (const { queue } of request.parts) for (const b of batchesInFlight(queue)) inFlight.add(b);
      lane.reset();
    }
    for (const batch of [...this.#accumulator.incomplete]) {
      this.#responses.fail(batch, reason(inFlight.has(batch) || batch.mayBeAppended ? 'indefinite' : 'definite'));
    }
    this.#onSettled();
  }

  #runPass(): void {
    const nowMs = this.#cluster.nowMs();
    let nextMs = this.#checkOpenRequests(nowMs);
    const readyByLeader = new Map<number, PartitionQueue[]>();
    const lingering: PartitionQueue[] = [];
    const lingeredLeaders = new Set<number>();
    for (const queue of this.#accumulator.active) {
      this.#expire(queue, nowMs);
      const head = queue.batches[0];
      if (head === undefined) continue;
      nextMs = Math.min(nextMs, head.settings.deadlineMs);
      const followAtMs = queue.flights.isEmpty ? nowMs : this.#followAtMs(queue, nowMs);
      if (followAtMs > nowMs) nextMs = Math.min(nextMs, followAtMs);
      if (followAtMs > nowMs || !this.#isIdentified(queue)) continue;
      const readyAtMs = this.#accumulator.readyAtMs(queue);
      if (readyAtMs > nowMs) {
        if (queue.retryAtMs > 0) nextMs = Math.min(nextMs, readyAtMs);
        else lingering.push(queue);
        continue;
      }
      const leaderId = this.#leaderOf(queue);
      if (leaderId < 0) this.#onNoLeader(queue);
      else pushTo(readyByLeader, leaderId, queue);
      if (readyAtMs > 0) lingeredLeaders.add(leaderId);
    }
    if (lingeredLeaders.size > 0) this.#accumulator.linger?.waitEnded(nowMs);
    // When one batch has lingered, the younger batches for its broker share the request, because each would need its
    // own request a moment later. A full batch does not take them along, so that they can fill up as well.
    for (const queue of lingeredLeaders.size > 0 ? lingering : []) {
      const leaderId = this.#leaderOf(queue);
      if (lingeredLeaders.has(leaderId)) readyByLeader.get(leaderId)?.push(queue);
    }
    for (const [leaderId, queues] of readyByLeader) this.#sendTo(leaderId, queues, nowMs);
    for (const queue of lingering) {
      if (queue.batches.length > 0) nextMs = Math.min(nextMs, this.#accumulator.readyAtMs(queue));
    }
    this.wakeAt(nextMs);
  }

  /** Returns -1 while the partition has no leader. */
  #leaderOf({ topic, partition }: PartitionQueue): number {
    return this.#cluster.metadata.partition(topic, partition)?.leaderId ?? -1;
  }

  /**
   * The time from which the partition's next batch is sent behind its requests in flight. A retry never is. On Kafka's
   * protocol only a full batch is, because Kafka handles the requests of a connection one at a time. The requests share
   * a connection, whose limit keeps them within the five that a broker remembers.
   */
  #followAtMs(queue: PartitionQueue, nowMs: number): number {
    const { batches, sequence, flights, lastError } = queue;
    const never = Number.POSITIVE_INFINITY;
    if (sequence === undefined || batches[0]?.numbering !== undefined || lastError !== undefined) return never;
    const isKafka = this.#cluster.connections.protocol === 'kafka';
    if (isKafka ? batches.length < 2 : batches.length > 1 || flights.all.length >= smallFlightsMax) return never;
    const atMs = isKafka ? nowMs : (flights.all.at(-1)?.followAtMs ?? never);
    const lane = atMs < never ? this.#lanes.get(this.#leaderOf(queue)) : undefined;
    if (lane === undefined || (!isKafka && lane.openCount >= this.#settings.openRequestsMax - 1)) return never;
    return flights.canBeFollowed(sequence, lane, nowMs) ? atMs : never;
  }

  #onNoLeader(queue: PartitionQueue): void {
    const { topic, partition } = queue;
    this.#cluster.metadata.requestRefresh();
    const describe = (): string | undefined => this.#cluster.metadata.unavailableReason(topic, partition);
    this.#cluster.problems.report(problemKey(queue), describe);
  }

  /** The first batch of a partition waits for the producer id. */
  #isIdentified({ sequence }: PartitionQueue): boolean {
    const { transactions } = this.#settings;
    if (sequence !== undefined && transactions !== undefined) return transactions.identify(sequence);
    if (sequence === undefined || !sequence.needsIdentity) return true;
    const identity = this.#ids?.identity(sequence.producerId);
    if (identity === undefined) return false;
    sequence.identify(identity);
    return true;
  }

  /**
   * Fails records whose delivery timeout has expired while their request is in flight, and closes unresponsive
   * connections.
   */
  #checkOpenRequests(nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const lane of this.#lanes.values()) {
      for (const request of lane.openRequests) {
        const checkMs = Math.min(request.pending.nextCheckMs, request.expiresMs);
        if (nowMs < checkMs && !request.pending.isOverdue && lane.throttle === undefined) {
          nextMs = Math.min(nextMs, checkMs);
          continue;
        }
        const queues = request.parts.map((part) => part.queue);
        const resumeMs = this.#throttledUntilMs(lane, queues);
        if (resumeMs !== undefined) {
          // The broker does not read the request before the throttle ends.
          request.pending = new PendingRequest(resumeMs, { timeoutMs: this.#settings.requestTimeoutMs });
        }
        request.pending.check(this.#cluster.metadata, lane.brokerId, nowMs);
        if (request.pending.isTimedOut || this.#isReplaced(request.pending, lane.brokerId, queues, nowMs)) {
          const level = request.pending.isTimedOut || request.pending.isLate ? 'warn' : 'debug';
          this.#cluster.logger[level]({ broker: lane.brokerId }, 'produce request timed out');
          lane.reset();
          break;
        }
        if (request.pending.isLate) this.#onLateResponse(lane, queues);
        request.expiresMs = this.#expireOpen(request, nowMs);
        nextMs = Math.min(nextMs, request.pending.nextCheckMs, request.expiresMs);
      }
    }
    return nextMs;
  }

  /** If a retry could duplicate records or use up `retries`, the former leader has more time to respond. */
  #isReplaced(pending: PendingRequest, brokerId: number, queues: readonly PartitionQueue[], nowMs: number): boolean {
    const { metadata } = this.#cluster;
    const haveAllMoved = queues.every((queue) => metadata.hasOtherLeader(queue, brokerId));
    if (pending.isLateAfterHandover(haveAllMoved, nowMs)) return true;
    const mayRepeat = pending.isOverdue && this.#settings.isIdempotent && this.#settings.retriesMax >= ampleRetries;
    return mayRepeat && queues.some((queue) => metadata.hasElectedOther(queue, brokerId));
  }

  /** If the broker is throttling the producer, records the quota as the reason why these partitions are waiting. */
  #throttledUntilMs(
    { throttle, brokerId: broker }: ProduceLane,
    queues: readonly PartitionQueue[],
  ): number | undefined {
    if (throttle === undefined) return undefined;
    for (const queue of queues) {
      if (queue.lastError?.message === throttle.reason) continue;
      queue.lastError = new ThrottlingQuotaExceededError(throttle.reason, { broker });
    }
    return throttle.untilMs;
  }

  #onLateResponse({ brokerId: broker }: ProduceLane, queues: readonly PartitionQueue[]): void {
    const lastError = new TimeoutError(`broker ${broker} has not responded yet`, { broker });
    for (const queue of queues) {
      queue.lastError = lastError;
      this.#cluster.problems.report(problemKey(queue), () => `records are waiting: ${lastError.message}`);
    }
  }

  /** Returns the next time at which one of the request's batches reaches its delivery timeout. */
  #expireOpen(request: OpenRequest, nowMs: number): number {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { queue } of request.parts) {
      for (const batch of batchesInFlight(queue)) {
        if (batch.isSettled) continue;
        if (batch.settings.deadlineMs <= nowMs)
          this.#responses.fail(batch, this.#lateError(queue, batch, 'indefinite'));
        else nextMs = Math.min(nextMs, batch.settings.deadlineMs);
      }
    }
    return nextMs;
  }

  #expire(queue: PartitionQueue, nowMs: number): void {
    if ((queue.batches[0]?.settings.deadlineMs ?? 0) > nowMs) return;
    const expired = this.#accumulator.takeExpired(queue, nowMs);
    for (const batch of expired) {
      const error = this.#lateError(queue, batch, batch.mayBeAppended ? 'indefinite' : 'definite');
      this.#responses.discard(queue, batch, error, []);
    }
    if (expired.length === 0) return;
    if (queue.batches.length === 0) this.#cluster.problems.clear(problemKey(queue));
    this.#onSettled();
  }

  #lateError(queue: PartitionQueue, batch: ProducerBatch, outcome: 'definite' | 'indefinite'): KafkaError {
    const { topic, partition, lastError } = queue;
    const result = outcome === 'definite' ? 'they were not written' : 'they may have been written';
    const why =
      this.#cluster.metadata.unavailableReason(topic, partition) ?? lastError?.message ?? this.#cluster.problems.reason;
    const message = `${batch.recordsCount} records for ${topic}-${partition} were not acknowledged within delivery.timeout.ms; ${result}`;
    const text = why === undefined ? message : `${message}; the last error: ${why}`;
    return new TimeoutError(text, { topic, partition, outcome, cause: lastError });
  }

  #sendTo(leaderId: number, queues: PartitionQueue[], nowMs: number): void {
    const lane = this.#lane(leaderId);
    if (lane === undefined) {
      this.#cluster.metadata.requestRefresh();
      return;
    }
    if (!lane.isWritable) {
      if (lane.throttle === undefined)
        this.wakeAt(lane.ensureOpen(nowMs).check(this.#cluster.metadata, leaderId, nowMs));
      return;
    }
    const resumeMs = this.#throttledUntilMs(lane, queues);
    if (resumeMs !== undefined) {
      this.wakeAt(resumeMs);
      return;
    }
    let at = 0;
    while (at < queues.length && lane.isWritable && lane.openCount < this.#settings.openRequestsMax) {
      at = this.#sendRequest(lane, queues, at, nowMs);
    }
  }

  /**
   * Fills one request with batches of the queues from index `from` on. Returns the index of the first queue that is not
   * in it.
   */
  #sendRequest(lane: ProduceLane, queues: readonly PartitionQueue[], from: number, nowMs: number): number {
    const parts: RequestPart[] = [];
    const partitions: broker.PartitionRecords[] = [];
    const { acks, requestBytesMax, requestTimeoutMs, transactions } = this.#settings;
    const bytesMax = Math.min(requestBytesMax, lane.requestBytesMax, acks === 0 ? requestBytesMax : lane.size.bytesMax);
    // Kafka accepts one batch per partition in a request.
    const batchesMax = this.#cluster.connections.protocol === 'kafka' ? 1 : Number.POSITIVE_INFINITY;
    let room = bytesMax;
    let at = from;
    let expiresMs = Number.POSITIVE_INFINITY;
    for (; at < queues.length && room > 0; at++) {
      const queue = queues[at] as PartitionQueue;
      const batches = this.#accumulator.drain(queue, room, parts.length === 0, batchesMax);
      if (batches.length === 0) break;
      const records = joined(batches);
      room -= records.length;
      parts.push({ queue, batches, lane, result: undefined });
      const oldest = (queue.flights.all[0]?.batches ?? batches)[0] as ProducerBatch;
      expiresMs = Math.min(expiresMs, oldest.settings.deadlineMs);
      const topicId = this.#cluster.metadata.image.topics.get(queue.topic)?.topicId ?? '';
      partitions.push({ topic: queue.topic, topicId, partition: queue.partition, records });
    }
    if (parts.length === 0) return queues.length;
    const correlationId = this.#nextCorrelationId++;
    this.#responses.counters.requests++;
    this.#responses.counters.bytes += bytesMax - room;
    if (acks !== 0) for (const part of parts) part.queue.flights.all.push(part);
    if (bytesMax - room < smallRequestBytes && transactions === undefined)
      for (const part of parts) part.followAtMs = nowMs + followMs;
    const open = {
      correlationId,
      bytes: bytesMax - room,
      pending: new PendingRequest(nowMs, { previousDelayMs: lane.previousDelayMs, timeoutMs: requestTimeoutMs }),
      expiresMs,
      parts,
    };
    const transactionalId = transactions?.transactionalId ?? '';
    lane.send({ correlationId, acks, timeoutMs: requestTimeoutMs, transactionalId, partitions }, open);
    if (acks === 0) {
      for (const part of parts) this.#responses.succeed(part, unknownPlace);
      this.#onSettled();
    } else this.wakeAt(open.pending.nextCheckMs);
    // The remaining batches may not have to wait for a response.
    if (parts.some(({ queue }) => queue.batches.length > 0)) this.wake();
    return at;
  }

  #lane(brokerId: number): ProduceLane | undefined {
    const link = this.#cluster.connections.link(brokerId);
    const known = this.#lanes.get(brokerId);
    if (link === undefined || known?.link === link) return link === undefined ? undefined : known;
    // The broker has moved to another address. Requests on the old connection end with it.
    if (known !== undefined && known.openCount > 0) return undefined;
    const lane = new ProduceLane(brokerId, link, {
      nowMs: () => this.#cluster.nowMs(),
      onResponse: (request, response) => this.#responses.onResponse(request, response),
      onWritable: () => this.wake(),
      onBroken: (broken, open, error) => this.#onBroken(broken, open, error),
    });
    this.#lanes.set(brokerId, lane);
    return lane;
  }

  #onBroken(lane: ProduceLane, open: readonly OpenRequest[], error: KafkaError): void {
    if (this.#wakeups.isClosed) return;
    this.#cluster.logger.debug({ err: error, broker: lane.brokerId }, 'produce stream failed');
    for (const request of open) for (const part of request.parts) this.#responses.onResult(part, { error });
    for (const queue of this.#accumulator.active) {
      if (this.#leaderOf(queue) === lane.brokerId) this.#responses.onFailedAttempt(queue, error);
    }
    this.#cluster.metadata.requestRefresh();
    this.#onSettled();
    this.wakeAt(this.#cluster.nowMs() + lane.link.pauseMs);
  }
}

const unknownPlace: Place = { baseOffset: -1, batchBaseOffsets: [], logAppendTimeMs: -1 };

/** Includes the batches whose failure is waiting for the results of later requests. */
function batchesInFlight({ flights }: PartitionQueue): readonly ProducerBatch[] {
  return flights.all.flatMap(({ batches }) => batches);
}

function joined(batches: readonly ProducerBatch[]): Uint8Array {
  if (batches.length === 1) return (batches[0] as ProducerBatch).close();
  return Buffer.concat(batches.map((batch) => batch.close()));
}

function pushTo<K, V>(map: Map<K, V[]>, key: K, value: V): void {
  const list = map.get(key);
  if (list === undefined) map.set(key, [value]);
  else list.push(value);
}
