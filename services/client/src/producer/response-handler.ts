import { isSequenceUpTo } from '@naru/record';
import type { broker } from '@naru/rpc';
import type { Cluster } from '../cluster/cluster.ts';
import type { Wakeups } from '../cluster/wakeups.ts';
import {
  DisconnectError,
  InvalidMetadataError,
  InvalidRecordError,
  type KafkaError,
  OutOfOrderSequenceError,
  RecordBatchTooLargeError,
  RecordTooLargeError,
  TransactionAbortableError,
} from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { Accumulator, PartitionQueue } from './accumulator.ts';
import type { Flight, FlightResult } from './flights.ts';
import type { OpenRequest, RequestPart } from './produce-lane.ts';
import type { ProducerBatch } from './producer-batch.ts';
import { asIndefinite, canRemoveRecords, invalidRecordsOf, isFatal, isSuccess, mayHaveAppended } from './refusals.ts';

/** From this value of `retries` on, `delivery.timeout.ms` is what limits the retries in practice. */
export const ampleRetries = 1_000;

/** Counters since the producer was created. */
export interface SenderCounters {
  requests: number;
  bytes: number;
  retries: number;
  failedBatches: number;
}

export interface ResponseHandlerParts {
  readonly cluster: Cluster;
  readonly accumulator: Accumulator;
  /** Schedules the passes of the `Sender`. */
  readonly wakeups: Wakeups;
  readonly retriesMax: number;
  readonly isTransactional: boolean;
  /** Called after records have succeeded or failed. */
  readonly onSettled: () => void;
}

/**
 * Decides what happens to a batch after a response or a failure: it succeeds, is retried, is split, or fails.
 *
 * With `enable.idempotence`, a batch keeps the sequence numbers of its first attempt (C4), and brokers respond to a
 * duplicate with the offset of the original. An abandoned batch releases its sequence numbers to later batches or ends
 * the epoch (`PartitionSequence`). In a transaction, the first failed batch stops all sending until the next
 * transaction begins.
 */
export class ResponseHandler {
  readonly counters: SenderCounters = { requests: 0, bytes: 0, retries: 0, failedBatches: 0 };
  /** The error after which the producer cannot send any records. */
  fatalError: KafkaError | undefined;
  readonly #cluster: Cluster;
  readonly #accumulator: Accumulator;
  readonly #wakeups: Wakeups;
  readonly #retriesMax: number;
  readonly #isTransactional: boolean;
  readonly #onSettled: () => void;

  constructor(parts: ResponseHandlerParts) {
    this.#cluster = parts.cluster;
    this.#accumulator = parts.accumulator;
    this.#wakeups = parts.wakeups;
    this.#retriesMax = parts.retriesMax;
    this.#isTransactional = parts.isTransactional;
    this.#onSettled = parts.onSettled;
  }

  /** Settles or retries every batch of the request. */
  onResponse(request: OpenRequest, response: broker.ProduceResponse): void {
    for (const [i, part] of request.parts.entries()) {
      const { topic, partition } = part.queue;
      const isOfPart = (r: broker.PartitionAppended): boolean => r.topic === topic && r.partition === partition;
      const inPlace = response.partitions[i];
      const result = inPlace !== undefined && isOfPart(inPlace) ? inPlace : response.partitions.find(isOfPart);
      this.onResult(part, { response: result });
    }
    this.#onSettled();
    this.#wakeups.wake();
  }

  /**
   * Handles the results of a partition in the order of its requests. A failure waits for the results of all later
   * requests, so that no batch is in flight while batches are retried, split or renumbered.
   */
  onResult(part: RequestPart, result: FlightResult): void {
    part.result = result;
    const { queue } = part;
    const flights = queue.flights.all;
    for (let [first] = flights; first?.result !== undefined; [first] = flights) {
      const { error } = first.result;
      const response = first.result.error === undefined ? first.result.response : undefined;
      const oldest = first === part ? part : { ...first, queue };
      if (response !== undefined && isSuccess(response.errorCode)) {
        flights.shift();
        this.succeed(oldest, response);
        continue;
      }
      if (flights.some((flight) => flight.result === undefined)) return;
      this.#takeBack(queue, flights.splice(0));
      if (error === undefined) this.#onRejected(oldest, response);
      else this.#retryOrFail(oldest, error, false);
    }
  }

  /**
   * Queues the batches that followed a failed request again. Their own errors usually result from that failure, so only
   * the outcome counts. If a batch may be in the log, so may its predecessors, and all keep their sequence numbers.
   */
  #takeBack(queue: PartitionQueue, flights: readonly Flight[]): void {
    if (flights.length === 1) return;
    const last = flights.findLastIndex(({ result }) => mayHaveAppended(result as FlightResult));
    for (const { batches } of flights.slice(0, last + 1)) for (const batch of batches) batch.mayBeAppended = true;
    const later = flights.slice(1).flatMap(({ batches }) => batches);
    this.counters.retries += later.length;
    this.#requeue(queue, later);
  }

  succeed({ queue, batches }: RequestPart, place: Place): void {
    queue.retryAtMs = 0;
    queue.lastError = undefined;
    if (!this.#cluster.problems.isEmpty) this.#cluster.problems.clear(problemKey(queue));
    const { baseOffset, batchBaseOffsets, logAppendTimeMs } = place;
    let offset = baseOffset;
    for (const [i, batch] of batches.entries()) {
      const { recordsCount, numbering } = batch;
      if (numbering !== undefined) {
        queue.sequence?.confirm(numbering);
        queue.flights.onAcknowledged(numbering, this.#cluster.nowMs());
      }
      offset = batchBaseOffsets[i] ?? offset;
      this.#accumulator.incomplete.delete(batch);
      batch.succeed(offset, logAppendTimeMs);
      if (offset >= 0) offset += recordsCount;
      this.#accumulator.release(batch);
    }
  }

  #retryOrFail({ queue, batches }: RequestPart, error: KafkaError, isLeaderKnown: boolean): void {
    // A transaction has only one epoch.
    const isGap = error instanceof OutOfOrderSequenceError && !this.#isTransactional;
    const again: ProducerBatch[] = [];
    const failed: ProducerBatch[] = [];
    for (const batch of batches) {
      batch.attempts++;
      if (error.outcome === 'indefinite') batch.mayBeAppended = true;
      // A batch that was rejected because of a sequence gap, and is certainly not in the log, can start a new epoch.
      const isRetriable = error.retriable || (isGap && !batch.mayBeAppended);
      if (isRetriable && batch.attempts <= this.#retriesMax) again.push(batch);
      else failed.push(batch);
    }
    for (const batch of failed) {
      this.discard(queue, batch, batch.mayBeAppended ? asIndefinite(batch, error) : error, again);
    }
    if (isGap) this.#restart(queue, again);
    this.counters.retries += again.length;
    if (again.length > 0) {
      this.onFailedAttempt(queue, error);
      const attempts = (again[0] as ProducerBatch).attempts;
      // Shorter pauses would use up a small number of retries, and could add duplicates without idempotence.
      const cause = this.#retriesMax >= ampleRetries && queue.sequence !== undefined ? error : undefined;
      // The broker has named the new leader, so there is no reason to wait.
      queue.retryAtMs = isLeaderKnown ? 0 : this.#cluster.nowMs() + this.#cluster.retryPauseMs(attempts, cause);
      if (queue.retryAtMs > 0) this.#wakeups.wakeAt(queue.retryAtMs);
    }
    this.#requeue(queue, again);
  }

  /**
   * Reports a failed attempt that will be retried. The cause appears in the log, in `health()`, and in a later timeout
   * error.
   */
  onFailedAttempt(queue: PartitionQueue, error: KafkaError): void {
    queue.lastError = error;
    const { topic, partition } = queue;
    // An unreachable broker is reported once, regardless of the number of partitions that it leads.
    const isOfBroker = error instanceof DisconnectError || error.message.includes(topic);
    const where = isOfBroker ? '' : ` for ${topic}-${partition}`;
    this.#cluster.problems.report(problemKey(queue), () => `retrying to write records${where}: ${error.message}`);
  }

  fail(batch: ProducerBatch, error: KafkaError): void {
    if (batch.isSettled) return;
    this.counters.failedBatches++;
    this.#accumulator.incomplete.delete(batch);
    batch.fail(error);
  }

  /** Fails a batch that is not in flight and will not be retried. `later` are retried batches not yet queued. */
  discard(queue: PartitionQueue, batch: ProducerBatch, error: KafkaError, later: readonly ProducerBatch[]): void {
    this.fail(batch, error);
    this.#abandon(queue, batch, later);
    this.#accumulator.release(batch);
  }

  /** Fails all unacknowledged records and rejects all later records. */
  failPermanently(error: KafkaError): void {
    if (this.fatalError !== undefined || this.#wakeups.isClosed) return;
    this.fatalError = error;
    this.#cluster.logger.warn({ err: error }, 'fatal error, the producer can no longer send');
    this.#failAll((batch, isSent) => (isSent ? asIndefinite(batch, error) : error));
  }

  /** Fails the records of a transaction that will not be committed. None of the records is sent again. */
  failTransaction(error: KafkaError): void {
    for (const queue of this.#accumulator.active) {
      queue.retryAtMs = 0;
      this.#cluster.problems.clear(problemKey(queue));
    }
    this.#failAll(() => error);
  }

  #onRejected(part: RequestPart, result: broker.PartitionAppended | undefined): void {
    const { topic, partition } = part.queue;
    const code = result?.errorCode ?? -1;
    const error = errorFromCode(code, result?.errorMessage ?? 'the response of the broker omits the partition', {
      topic,
      partition,
      ...(result?.appended ? { outcome: 'indefinite' } : {}),
    });
    const isTooLarge = error instanceof RecordTooLargeError || error instanceof RecordBatchTooLargeError;
    if (isTooLarge) {
      const { queue, batches } = part;
      queue.grownBytesMax = Math.min(queue.grownBytesMax, (batches[0] as ProducerBatch).uncompressedBytes >> 1);
    }
    if (isTooLarge || error instanceof InvalidRecordError) {
      this.#onRecordsRejected(part, error, result?.badRecords?.records ?? []);
      return;
    }
    const isLeaderKnown = result !== undefined && this.#cluster.metadata.applyLeaderHint(result);
    if (error instanceof InvalidMetadataError) this.#cluster.metadata.requestRefresh();
    if (!this.#isTransactional && isFatal(error, part.queue)) this.#onFatalError(part, error);
    else this.#retryOrFail(part, error, isLeaderKnown);
  }

  /**
   * A broker rejects all records of a request if one record is too large or invalid, but only that record should fail.
   * If the response does not identify the record, the batches are split repeatedly until the record is sent alone.
   */
  #onRecordsRejected(part: RequestPart, error: KafkaError, named: readonly broker.BadRecord[]): void {
    const isPending = part.batches.some((batch) => !batch.isSettled);
    const invalid = invalidRecordsOf(part.batches, named, error);
    const mayDivide =
      !(error instanceof InvalidRecordError) || part.batches.length > 1 || part.batches.every(canRemoveRecords);
    if (invalid.size > 0) this.#sendWithout(part, invalid);
    else if (mayDivide && this.#sendSmaller(part)) return;
    else this.#retryOrFail(part, error, false);
    // The transaction cannot be committed without the record, so all other records fail immediately.
    if (!this.#isTransactional || !isPending) return;
    const message = `the transaction cannot be committed, because another record was rejected: ${error.message}`;
    this.failTransaction(new TransactionAbortableError(message, { outcome: 'definite', cause: error }));
  }

  /** Fails the invalid records. The others are sent again, with sequence numbers that leave no gap. */
  #sendWithout({ queue, batches }: RequestPart, invalid: Map<ProducerBatch, Map<number, KafkaError>>): void {
    const again: ProducerBatch[] = [];
    const failed: [ProducerBatch, KafkaError][] = [];
    for (const batch of batches) {
      const errors = invalid.get(batch);
      if (errors === undefined) {
        again.push(batch);
        continue;
      }
      this.#abandon(queue, batch, batches);
      this.#accumulator.incomplete.delete(batch);
      const { removed, rest } = batch.without([...errors.keys()]);
      for (const [i, error] of [...errors.values()].entries()) failed.push([removed[i] as ProducerBatch, error]);
      if (rest !== undefined) again.push(rest);
    }
    // Callbacks may send or flush, so the queue is complete before the first one runs.
    this.#requeue(queue, again);
    for (const [batch, error] of failed) {
      this.fail(batch, batch.mayBeAppended ? asIndefinite(batch, error) : error);
      this.#accumulator.release(batch);
    }
  }

  /**
   * Sends batches that were rejected together one at a time, or splits a single batch in half. Returns false if the
   * batch cannot be split.
   */
  #sendSmaller({ queue, batches }: RequestPart): boolean {
    const [first] = batches;
    if (first === undefined || (batches.length === 1 && (first.recordsCount < 2 || first.isSettled))) return false;
    if (batches.length > 1) {
      for (const batch of batches) batch.mustBeSentAlone = true;
      this.#requeue(queue, batches);
      return true;
    }
    this.#accumulator.incomplete.delete(first);
    this.#accumulator.requeue(queue, first.split());
    return true;
  }

  /** Batches that have reached their delivery timeout in the meantime are not sent again. */
  #requeue(queue: PartitionQueue, batches: readonly ProducerBatch[]): void {
    const pending = batches.filter((batch) => !batch.isSettled);
    for (const batch of batches) {
      if (!batch.isSettled) continue;
      this.#abandon(queue, batch, pending);
      this.#accumulator.release(batch);
    }
    this.#accumulator.requeue(queue, pending);
    this.#wakeups.wake();
  }

  /**
   * Called for a batch that will not be sent again. If the batch is not in the log, later batches reuse its sequence
   * numbers. The later batches are not in the log either, because brokers accept batches in order and these were not
   * sent earlier.
   */
  #abandon(queue: PartitionQueue, batch: ProducerBatch, later: readonly ProducerBatch[]): void {
    const { sequence } = queue;
    const { numbering } = batch;
    // The transaction can only be aborted, and the next transaction has its own sequence numbers.
    if (sequence === undefined || numbering === undefined || this.#isTransactional) return;
    if (batch.mayBeAppended) {
      sequence.markUnknown(numbering);
      return;
    }
    sequence.rewind(numbering);
    for (const other of [...later, ...queue.batches]) {
      const sequenceOfOther = other.numbering?.firstSequence;
      if (sequenceOfOther !== undefined && !isSequenceUpTo(sequenceOfOther, numbering.firstSequence))
        other.forgetNumbering();
    }
  }

  /**
   * The broker does not know the preceding batches. Batches that are certainly not in the log start a new epoch
   * (KIP-360).
   */
  #restart(queue: PartitionQueue, again: readonly ProducerBatch[]): void {
    queue.sequence?.restart();
    for (const batch of [...again, ...queue.batches]) if (!batch.mayBeAppended) batch.forgetNumbering();
  }

  #onFatalError(part: RequestPart, error: KafkaError): void {
    for (const batch of part.batches) {
      this.fail(batch, batch.mayBeAppended ? asIndefinite(batch, error) : error);
      this.#accumulator.release(batch);
    }
    this.failPermanently(error);
  }

  /** `isSent` is true if the batch may be in the log. */
  #failAll(reason: (batch: ProducerBatch, isSent: boolean) => KafkaError): void {
    const waiting = [...this.#accumulator.active].flatMap((queue) => this.#accumulator.takeAll(queue));
    for (const batch of waiting) {
      this.fail(batch, reason(batch, batch.mayBeAppended));
      this.#accumulator.release(batch);
    }
    for (const batch of [...this.#accumulator.incomplete]) this.fail(batch, reason(batch, true));
    this.#onSettled();
  }
}

/** The offsets and timestamps that a broker returned for a request. */
export type Place = Pick<broker.PartitionAppended, 'baseOffset' | 'batchBaseOffsets' | 'logAppendTimeMs'>;

export function problemKey({ topic, partition }: PartitionQueue): string {
  return `produce ${topic}-${partition}`;
}
