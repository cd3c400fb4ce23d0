import { errorCodes, type KafkaErrorName, kafkaError } from '@naru/kafka-protocol';
import { BatchBuilder, recordBytesMax } from '@naru/record';
import type { Deadlines, Expiring } from '@naru/runtime';
import type { VerificationGuard } from '../log/transactions/verifications.ts';
import { codeOf } from '../replication/error-codes.ts';
import type { Partition } from '../replication/partition.ts';
import type { RecordBytes } from './record-codec.ts';
import type { Marker, Origin, TransactionOfWrite } from './transactional-writes.ts';

/** The result of a write for its caller. */
export type WriteOutcome =
  | 'committed'
  /**
   * The write was not known to be replicated in time, or the partition rejected it. After a timeout, the records may
   * still be applied later.
   */
  | 'not-available'
  /** The leader epoch has ended. The next leader determines whether the records are kept (row 50). */
  | 'not-coordinator'
  /** A record, or an atomic set of records, exceeds `max.message.bytes`. Nothing was written. */
  | 'too-large';

export interface WriteQueueOptions<StateRecord> {
  readonly partition: Partition;
  readonly deadlines: Deadlines;
  /** A write that is not replicated within this time fails with `not-available`. */
  readonly timeoutMs: number;
  readonly wallMs: () => number;
  readonly encode: (record: StateRecord) => RecordBytes;
  /** Called for each replicated record, in the order of the log. */
  readonly apply: (record: StateRecord, origin: Origin) => void;
  readonly applyMarker: (marker: Marker) => void;
}

/**
 * Writes records to one partition of an internal topic, with acks=all. The records are applied in log order when the
 * high watermark has passed them, even if the caller has timed out, so the state always equals the log (G8).
 */
export class WriteQueue<StateRecord> {
  readonly #options: WriteQueueOptions<StateRecord>;
  readonly #queue: PendingWrite<StateRecord>[] = [];

  constructor(options: WriteQueueOptions<StateRecord>) {
    this.#options = options;
  }

  /** Records that are appended and not yet replicated. */
  *pending(): Iterable<StateRecord> {
    for (const { records } of this.#queue) yield* records;
  }

  /**
   * Appends records. Calls `onAppended` synchronously with the appended records, and then calls `done` once, possibly
   * before this method returns. Without records, `done` is called when all earlier writes are replicated. With
   * `isAtomic`, the records are written in one batch or not at all.
   */
  write(
    records: readonly StateRecord[],
    done: (outcome: WriteOutcome) => void,
    onAppended?: (records: readonly StateRecord[]) => void,
    isAtomic = false,
  ): void {
    const last = this.#queue.at(-1);
    if (records.length === 0) {
      if (last === undefined) done('committed');
      else this.#push(last.endOffset, { records: [] }, done);
      return;
    }
    const batches = this.#encode(records);
    if (batches === undefined || (isAtomic && batches.length > 1)) {
      done('too-large');
      return;
    }
    for (const [i, batch] of batches.entries()) {
      const outcome = this.#options.partition.append(batch.bytes, true);
      if (outcome.kind !== 'appended') {
        done(outcome.kind === 'not-leader' ? 'not-coordinator' : 'not-available');
        return;
      }
      this.#push(outcome.endOffset, { records: batch.records }, i === batches.length - 1 ? done : undefined);
      onAppended?.(batch.records);
    }
  }

  /** Appends records in one batch that takes effect when the transaction is committed. */
  async writeInTransaction(
    records: readonly StateRecord[],
    { producer, join }: TransactionOfWrite,
  ): Promise<WriteOutcome | KafkaErrorName> {
    const { partition } = this.#options;
    let joined: VerificationGuard | undefined;
    for (;;) {
      // Encoded again after each wait, because another request may have taken the sequence number.
      const [batch, ...more] = this.#encode(records, producer) ?? [];
      if (batch === undefined || more.length > 0) return 'too-large';
      const guard = partition.prepareVerification(batch.bytes);
      if (guard === undefined || guard === joined) return this.#appendInTransaction(batch, producer.id, guard);
      // The coordinator waits for the previous transaction to complete, and that transaction's marker invalidates the
      // guard.
      const refusal = await join(partition);
      if (refusal && !kafkaError(errorCodes[refusal]).retriable)
        partition.log.producers.verificationRefused(producer, guard);
      if (refusal !== undefined) return refusal;
      joined = guard;
    }
  }

  async #appendInTransaction(
    { bytes, records }: EncodedBatch<StateRecord>,
    producerId: number,
    guard: VerificationGuard | undefined,
  ): Promise<WriteOutcome | KafkaErrorName> {
    const outcome = this.#options.partition.append(bytes, true, guard);
    if (outcome.kind === 'not-leader') return 'not-coordinator';
    if (outcome.kind === 'not-enough-replicas' || outcome.kind === 'storage-failed') return 'not-available';
    if (outcome.kind !== 'appended') return kafkaError(codeOf[outcome.kind]).name;
    return new Promise((resolve) => {
      this.#push(outcome.endOffset, { records, producerId }, resolve);
    });
  }

  /** The markers are in the log, and determine the outcome of the transactional records that precede them. */
  markersAppended(markers: readonly Marker[], endOffset: number): void {
    this.#push(endOffset, { records: [], markers }, undefined);
  }

  #push(endOffset: number, content: Content<StateRecord>, done: ((outcome: WriteOutcome) => void) | undefined): void {
    const write = new PendingWrite(endOffset, content, done);
    this.#queue.push(write);
    if (done !== undefined) write.expireIn(this.#options.deadlines, this.#options.timeoutMs);
  }

  highWatermarkAdvanced(highWatermark: number): void {
    while (this.#queue.length > 0 && (this.#queue[0] as PendingWrite<StateRecord>).endOffset <= highWatermark) {
      const write = this.#queue.shift() as PendingWrite<StateRecord>;
      this.#apply(write);
      write.finish('committed', this.#options.deadlines);
    }
  }

  #apply({ endOffset, records, producerId, markers }: PendingWrite<StateRecord>): void {
    for (const [i, record] of records.entries()) {
      this.#options.apply(record, { offset: endOffset - records.length + i, producerId });
    }
    for (const marker of markers) this.#options.applyMarker(marker);
  }

  /** Called at the end of the leader epoch. */
  failAll(): void {
    for (const write of this.#queue.splice(0)) write.finish('not-coordinator', this.#options.deadlines);
  }

  /**
   * Encodes the records in as few batches as `max.message.bytes` allows; undefined when a single record is too large.
   */
  #encode(
    records: readonly StateRecord[],
    producer?: TransactionOfWrite['producer'],
  ): EncodedBatch<StateRecord>[] | undefined {
    const bytesMax = this.#options.partition.log.config['max.message.bytes'];
    const timestampMs = this.#options.wallMs();
    const batches: { builder: BatchBuilder; records: StateRecord[] }[] = [];
    const encoded = records.map((record) => this.#options.encode(record));
    let leftBytes = encoded.reduce((sum, { key, value }) => sum + recordBytesMax(key, value), 0);
    for (const [i, { key, value }] of encoded.entries()) {
      const size = recordBytesMax(key, value);
      let last = batches.at(-1);
      if (last === undefined || last.builder.uncompressedBytes + size > bytesMax) {
        last = { builder: this.#newBatch(Math.min(leftBytes, bytesMax), producer), records: [] };
        if (last.builder.uncompressedBytes + size > bytesMax) return undefined;
        batches.push(last);
      }
      last.builder.append(key, value, timestampMs);
      last.records.push(records[i] as StateRecord);
      leftBytes -= size;
    }
    return batches.map((batch) => ({ bytes: batch.builder.close(), records: batch.records }));
  }

  #newBatch(recordBytes: number, producer: TransactionOfWrite['producer'] | undefined): BatchBuilder {
    const builder = new BatchBuilder({ capacityBytes: recordBytes + 128, isTransactional: producer !== undefined });
    if (producer !== undefined) {
      const sequence = this.#options.partition.log.producers.nextSequence(producer.id, producer.epoch);
      builder.setProducer(producer.id, producer.epoch, sequence);
    }
    return builder;
  }
}

/** The content that is applied when the high watermark has passed it. */
interface Content<StateRecord> {
  readonly records: readonly StateRecord[];
  /** The producer id of the transaction in which the records were written. */
  readonly producerId?: number;
  readonly markers?: readonly Marker[];
}

interface EncodedBatch<StateRecord> {
  readonly bytes: Uint8Array;
  readonly records: readonly StateRecord[];
}

class PendingWrite<StateRecord> implements Expiring {
  readonly endOffset: number;
  readonly records: readonly StateRecord[];
  readonly producerId: number | undefined;
  readonly markers: readonly Marker[];
  #done: ((outcome: WriteOutcome) => void) | undefined;
  #slot: number | undefined;

  constructor(
    endOffset: number,
    { records, producerId, markers = [] }: Content<StateRecord>,
    done: ((outcome: WriteOutcome) => void) | undefined,
  ) {
    this.endOffset = endOffset;
    this.records = records;
    this.producerId = producerId;
    this.markers = markers;
    this.#done = done;
  }

  expireIn(deadlines: Deadlines, timeoutMs: number): void {
    this.#slot = deadlines.set(this, timeoutMs);
  }

  expired(): void {
    this.#slot = undefined;
    this.#answer('not-available');
  }

  finish(outcome: WriteOutcome, deadlines: Deadlines): void {
    if (this.#slot !== undefined) deadlines.clear(this, this.#slot);
    this.#slot = undefined;
    this.#answer(outcome);
  }

  #answer(outcome: WriteOutcome): void {
    const done = this.#done;
    this.#done = undefined;
    done?.(outcome);
  }
}
