import {
  BatchBuilder,
  batchHeaderBytes,
  type Compression,
  type HeaderEntry,
  RecordReader,
  setProducer,
} from '@naru/record';
import { assert } from '@naru/runtime';
import type { InContext } from '../async-context.ts';
import { type BatchEndMessage, channels, type DiagnosedBatch } from '../diagnostics/channels.ts';
import type { KafkaError } from '../errors.ts';
import { type Numbering, numberedFrom } from './partition-sequence.ts';
import { RecordMetadata } from './record-metadata.ts';
import type { Notify, SendCallback } from './send-callback.ts';

/** Extra capacity that the builder needs: the longest varint. */
const builderSlackBytes = 8;

export interface BatchSettings {
  /** The number of the batch, in the order of creation. The parts of a split batch keep this number. */
  readonly sequence: number;
  readonly topic: string;
  readonly partition: number;
  readonly clientId: string;
  /** Callbacks would otherwise see the context of the send that opened the connection. */
  readonly inContext: InContext;
  readonly notify: Notify;
  readonly compression: Compression;
  readonly compressionLevel: number | undefined;
  readonly isTransactional: boolean;
  /** The initial size of the buffer, which grows as records are appended. */
  readonly expectedBytes: number;
  /** Limit for the uncompressed size, which is what the batch occupies in memory. A single record may exceed it. */
  readonly maxBytes: number;
  /** Bytes of `buffer.memory` that the batch holds until it is released. */
  readonly reservedBytes: number;
  /** Monotonic milliseconds. */
  readonly createdMs: number;
  deadlineMs: number;
}

/**
 * Records of one partition. A batch is filled, closed (`bytes`), sent, possibly resent, and settled. Its records are
 * settled once. Its memory is released once, and never while a request with these bytes is in flight (row 53). If the
 * delivery timeout expires while the request is in flight, the batch is settled immediately, and is released when the
 * response arrives or the connection closes.
 */
export class ProducerBatch {
  readonly settings: BatchSettings;
  /** The values of `settings`, until the batch grows. */
  maxBytes: number;
  reservedBytes: number;
  /** Number of attempts that failed. */
  attempts = 0;
  /** The outcome of an attempt is unknown, so the records may be in the log regardless of later errors (row 55). */
  mayBeAppended = false;
  /**
   * True if the broker has rejected a request that also contained other batches, so that this batch must be sent alone.
   */
  mustBeSentAlone = false;
  /** The records have succeeded or failed. */
  isSettled = false;
  /** The batch's part of `buffer.memory` was released. */
  isReleased = false;
  readonly #builder: BatchBuilder;
  #callbacks: (SendCallback | undefined)[] = [];
  #timestamps: number[] = [];
  #bytes: Uint8Array | undefined;
  #recordsCount = 0;
  #numbering: Numbering | undefined;
  /** Identifies the batch in diagnostics messages; created when there are subscribers. */
  #diagnosed: DiagnosedBatch | undefined;

  constructor(settings: BatchSettings) {
    this.settings = settings;
    this.maxBytes = settings.maxBytes;
    this.reservedBytes = settings.reservedBytes;
    const capacityBytes = Math.min(settings.maxBytes, settings.expectedBytes);
    this.#builder = new BatchBuilder({
      compression: settings.compression,
      capacityBytes: capacityBytes + builderSlackBytes,
      isTransactional: settings.isTransactional,
      ...(settings.compressionLevel === undefined ? {} : { compressionLevel: settings.compressionLevel }),
    });
  }

  /** Stays valid after the batch was settled. */
  get recordsCount(): number {
    return this.#recordsCount;
  }

  /** The sequence numbers of an idempotent producer's batch, from the first attempt on. */
  get numbering(): Numbering | undefined {
    return this.#numbering;
  }

  /** Assigns the batch's sequence numbers, which it keeps for all attempts. */
  number(numbering: Numbering): void {
    assert(this.#numbering === undefined, 'a batch receives its sequence numbers only once');
    const { producerId, epoch, firstSequence } = numbering;
    this.#numbering = numbering;
    if (this.#bytes === undefined) this.#builder.setProducer(producerId, epoch, firstSequence);
    else setProducer(this.#bytes, 0, producerId, epoch, firstSequence);
  }

  /**
   * Removes the sequence numbers, so that the batch is renumbered. The batch must certainly not be in the log, or it
   * could be written twice.
   */
  forgetNumbering(): void {
    assert(!this.mayBeAppended, 'a batch that may be in the log keeps its sequence numbers (C4)');
    this.#numbering = undefined;
  }

  get isClosed(): boolean {
    return this.#bytes !== undefined;
  }

  get uncompressedBytes(): number {
    return this.#builder.uncompressedBytes;
  }

  /** Size on the wire; the uncompressed size while the batch is open. */
  get sizeBytes(): number {
    return this.#bytes?.length ?? this.#builder.uncompressedBytes;
  }

  /** `recordBytes` is the maximum size of the record. An empty batch accepts any record. */
  hasRoomFor(recordBytes: number): boolean {
    return this.#bytes === undefined && this.#builder.uncompressedBytes + recordBytes <= this.maxBytes;
  }

  get hasGrown(): boolean {
    return this.maxBytes > this.settings.maxBytes;
  }

  /** The caller has reserved the additional memory. */
  growTo(maxBytes: number): void {
    this.maxBytes = maxBytes;
    this.reservedBytes = maxBytes;
  }

  append(
    key: Uint8Array | null,
    value: Uint8Array | null,
    timestampMs: number,
    headers: readonly HeaderEntry[],
    callback: SendCallback | undefined,
  ): void {
    if (channels.append.hasSubscribers) {
      channels.append.publish({ batch: this.#named, headers: headers as HeaderEntry[] });
    }
    this.#builder.append(key, value, timestampMs, headers);
    this.#callbacks.push(callback);
    this.#timestamps.push(timestampMs);
    this.#recordsCount++;
  }

  /** Returns the encoded batch, which is the same at every attempt. No record can be appended afterwards. */
  close(): Uint8Array {
    this.#bytes ??= this.#builder.close();
    return this.#bytes;
  }

  /** `baseOffset` is -1 if it is unknown (acks=0). `logAppendTimeMs` is -1 if the records keep their own timestamps. */
  succeed(baseOffset: number, logAppendTimeMs: number): void {
    if (this.isSettled) return;
    this.isSettled = true;
    if (channels.batchEnd.hasSubscribers)
      this.#announceEnd({ outcome: 'acknowledged', baseOffset: BigInt(baseOffset) });
    const { topic, partition, notify } = this.settings;
    const callbacks = this.#callbacks;
    const timestamps = this.#timestamps;
    this.settings.inContext(() => {
      for (let i = 0; i < callbacks.length; i++) {
        const offset = BigInt(baseOffset < 0 ? -1 : baseOffset + i);
        const timestamp = logAppendTimeMs < 0 ? (timestamps[i] as number) : logAppendTimeMs;
        notify(callbacks[i], null, new RecordMetadata(topic, partition, offset, timestamp));
      }
    });
    this.#forget();
  }

  fail(error: KafkaError): void {
    if (this.isSettled) return;
    this.isSettled = true;
    if (channels.batchEnd.hasSubscribers) this.#announceEnd({ outcome: 'failed', error });
    this.settings.inContext(() => {
      for (const callback of this.#callbacks) this.settings.notify(callback, error);
    });
    this.#forget();
  }

  /** Divides at least two records into two closed batches, which keep their sequence numbers and are sent alone. */
  split(): [ProducerBatch, ProducerBatch] {
    const half = this.#recordsCount >> 1;
    const sizes = [half, this.#recordsCount - half];
    const parts = this.#divide(sizes, (index) => (index < half ? 0 : 1)) as [ProducerBatch, ProducerBatch];
    for (const [i, part] of parts.entries()) {
      if (this.#numbering !== undefined) part.number(numberedFrom(this.#numbering, i * half));
      part.mustBeSentAlone = true;
      part.close();
    }
    return parts;
  }

  /**
   * Moves each record at these indexes into a batch of its own, and the others, if there are any, into one closed
   * batch. None of the new batches has sequence numbers.
   */
  without(indexes: readonly number[]): { removed: ProducerBatch[]; rest: ProducerBatch | undefined } {
    const places = new Map(indexes.map((index, place) => [index, place]));
    const sizes = indexes.map(() => 1);
    if (indexes.length < this.#recordsCount) sizes.push(this.#recordsCount - indexes.length);
    const removed = this.#divide(sizes, (index) => places.get(index) ?? indexes.length);
    const [rest] = removed.splice(indexes.length);
    rest?.close();
    return { removed, rest };
  }

  /** Replaces this batch by batches with these numbers of records, which share its reserved memory. */
  #divide(sizes: readonly number[], partOf: (index: number) => number): ProducerBatch[] {
    const reader = new RecordReader(this.close());
    let bytesLeft = this.reservedBytes;
    const parts = sizes.map((size, i) => {
      const share = size / this.#recordsCount;
      const expectedBytes = Math.ceil((this.uncompressedBytes - batchHeaderBytes) * share) + batchHeaderBytes;
      const reservedBytes = i === sizes.length - 1 ? bytesLeft : Math.floor(this.reservedBytes * share);
      bytesLeft -= reservedBytes;
      const part = new ProducerBatch({ ...this.settings, maxBytes: this.maxBytes, reservedBytes, expectedBytes });
      part.attempts = this.attempts;
      part.mayBeAppended = this.mayBeAppended;
      return part;
    });
    for (let i = 0; reader.next(); i++) {
      const part = parts[partOf(i)] as ProducerBatch;
      part.append(reader.key, reader.value, reader.timestampMs, reader.headers, this.#callbacks[i]);
    }
    this.isSettled = true;
    if (channels.batchEnd.hasSubscribers) this.#announceEnd({ outcome: 'divided' });
    this.#forget();
    return parts;
  }

  get #named(): DiagnosedBatch {
    const { topic, partition, clientId } = this.settings;
    this.#diagnosed ??= { topic, partition, clientId };
    return this.#diagnosed;
  }

  #announceEnd(end: Pick<BatchEndMessage, 'outcome' | 'baseOffset' | 'error'>): void {
    const { recordsCount, sizeBytes: bytes, attempts: failedAttempts } = this;
    channels.batchEnd.publish({ batch: this.#named, recordsCount, bytes, failedAttempts, ...end });
  }

  #forget(): void {
    this.#callbacks = [];
    this.#timestamps = [];
  }
}
