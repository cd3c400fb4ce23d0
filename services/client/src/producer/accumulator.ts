import type { Compression, HeaderEntry } from '@naru/record';
import { assert, type Runtime } from '@naru/runtime';
import type { InContext } from '../async-context.ts';
import type { KafkaError } from '../errors.ts';
import { partitionKey } from '../topic-partition.ts';
import { Flights } from './flights.ts';
import { Linger } from './linger.ts';
import { PartitionSequence } from './partition-sequence.ts';
import { ProducerBatch } from './producer-batch.ts';
import type { Notify, SendCallback } from './send-callback.ts';

/** The least memory that a batch reserves. It limits the number of batches, each of which has objects of its own. */
const firstBytesMin = 1_024;

/** A serialized record that is to be added to a batch. Its bytes may be the application's, so it must not be kept. */
export interface OutgoingRecord {
  readonly topic: string;
  /** -1 if the partitioner chooses the partition. */
  readonly partition: number;
  key: Uint8Array | null;
  value: Uint8Array | null;
  readonly headers: readonly HeaderEntry[];
  /** The headers without those that subscribers have added. The same array if there is no subscriber. */
  readonly ownHeaders: readonly HeaderEntry[];
  readonly timestampMs: number;
  /** The largest size that the record can have in a batch. */
  readonly bytesMax: number;
  readonly callback: SendCallback | undefined;
}

export interface AccumulatorSettings {
  readonly batchBytes: number;
  /** The size up to which a full batch grows until it is sent; 0 if batches do not grow. */
  readonly grownBytesMax: () => number;
  readonly lingerMs: number;
  /** The wait of `lingerMs` may end early. */
  readonly isLingerAdaptive: boolean;
  readonly bufferBytes: number;
  readonly deliveryTimeoutMs: number;
  readonly compression: Compression;
  readonly compressionLevel: number | undefined;
  /** Batches have sequence numbers. */
  readonly isIdempotent: boolean;
  /** Batches belong to transactions. */
  readonly isTransactional: boolean;
  /** For diagnostics channels. */
  readonly clientId: string;
  readonly inContext: InContext;
  readonly notify: Notify;
}

/** Events for the sender. They are called often, so their handlers must only schedule work. */
export interface AccumulatorEvents {
  /** Called when a batch can be sent. */
  onReady(): void;
  /** Called when a batch can be sent at the given monotonic time. */
  onReadyAt(atMs: number): void;
  /** Called when buffer memory was released. */
  onReleased(): void;
}

/**
 * The batches of one partition that are waiting to be sent, oldest first. The last batch may still be open.
 */
export class PartitionQueue {
  readonly topic: string;
  readonly partition: number;
  readonly batches: ProducerBatch[] = [];
  readonly flights = new Flights();
  /** After a failure, nothing is sent before this monotonic time. */
  retryAtMs = 0;
  /** The size of the first batch in the last request, which predicts the size of the next batch. */
  lastBatchBytes = 0;
  /** Limits the growth of batches after the broker has rejected one as too large. */
  grownBytesMax = Number.POSITIVE_INFINITY;
  /** Replaces `compression.type` for new batches. */
  compression: Compression | undefined;
  /** The error of the last attempt; undefined after a success. */
  lastError: KafkaError | undefined;
  /** Set only for idempotent producers. */
  readonly sequence: PartitionSequence | undefined;

  constructor(topic: string, partition: number, sequence?: PartitionSequence) {
    this.topic = topic;
    this.partition = partition;
    this.sequence = sequence;
  }

  /** The open batch, to which records are appended. */
  get open(): ProducerBatch | undefined {
    const last = this.batches.at(-1);
    return last === undefined || last.isClosed ? undefined : last;
  }
}

/** Holds the records until they are sent: batches by partition, limited by `buffer.memory`. */
export class Accumulator {
  readonly #settings: AccumulatorSettings;
  readonly #events: AccumulatorEvents;
  readonly #clock: Runtime['clock'];
  readonly linger: Linger | undefined;
  readonly #queues = new Map<string, PartitionQueue>();
  /** Queues that contain batches. */
  readonly active = new Set<PartitionQueue>();
  /** Batches whose records have neither succeeded nor failed yet. */
  readonly incomplete = new Set<ProducerBatch>();
  /** The number of flushes in progress. During a flush, no batch waits for more records. */
  flushes = 0;
  /** Sends are waiting for memory, so no batch waits for more records. */
  isStarved = false;
  #freeBytes: number;
  #lastSequence = 0;
  /** The batches up to this number no longer wait for more records. */
  #releasedSequence = 0;

  constructor(settings: AccumulatorSettings, events: AccumulatorEvents, time: Pick<Runtime, 'clock' | 'timers'>) {
    this.#settings = settings;
    this.#events = events;
    this.#clock = time.clock;
    this.#freeBytes = settings.bufferBytes;
    const release = (): void => {
      this.#releasedSequence = this.#lastSequence;
      events.onReady();
    };
    this.linger = settings.isLingerAdaptive ? new Linger(time, settings.lingerMs, release) : undefined;
  }

  get freeBytes(): number {
    return this.#freeBytes;
  }

  get #mustHurry(): boolean {
    return this.flushes > 0 || this.isStarved;
  }

  /** The number of the last batch that was created. */
  get lastSequence(): number {
    return this.#lastSequence;
  }

  /** Whether all records of the batches up to this number have succeeded or failed. */
  isSettledUpTo(sequence: number): boolean {
    for (const batch of this.incomplete) if (batch.settings.sequence <= sequence) return false;
    return true;
  }

  queue(topic: string, partition: number): PartitionQueue {
    const key = partitionKey(topic, partition);
    let queue = this.#queues.get(key);
    if (queue === undefined) {
      queue = new PartitionQueue(topic, partition, this.#settings.isIdempotent ? new PartitionSequence() : undefined);
      this.#queues.set(key, queue);
    }
    return queue;
  }

  /** Whether a record of this size would start a new batch, or make the open batch exceed `batch.size`. */
  isFull({ open }: PartitionQueue, recordBytes: number): boolean {
    return open === undefined || open.hasGrown || !open.hasRoomFor(recordBytes);
  }

  /** Adds the record to the open batch or to a new one. Returns false when there is no memory for it. */
  append(queue: PartitionQueue, record: OutgoingRecord): boolean {
    let batch = queue.open;
    if (batch === undefined || !(batch.hasRoomFor(record.bytesMax) || this.#grow(queue, batch, record.bytesMax))) {
      const next = this.#openBatch(queue, record.bytesMax);
      if (next === undefined) return false;
      batch = next;
    } else if (!this.#reserve(batch, record.bytesMax)) return false;
    batch.append(record.key, record.value, record.timestampMs, record.headers, record.callback);
    this.linger?.recordAdded();
    return true;
  }

  /**
   * A batch reserves memory as it fills. If each reserved `batch.size`, the almost empty batches of many partitions
   * would exhaust `buffer.memory`.
   */
  #reserve(batch: ProducerBatch, recordBytes: number): boolean {
    const neededBytes = batch.uncompressedBytes + recordBytes;
    if (neededBytes <= batch.reservedBytes) return true;
    const addedBytes = Math.min(batch.maxBytes, Math.max(neededBytes, 2 * batch.reservedBytes)) - batch.reservedBytes;
    if (addedBytes > this.#freeBytes) return false;
    this.#freeBytes -= addedBytes;
    batch.reservedBytes += addedBytes;
    return true;
  }

  /**
   * Doubles a full batch that has not been sent yet. Kafka accepts one batch per partition in a request, so the size of
   * a batch limits the throughput. Returns whether the record fits now.
   */
  #grow(queue: PartitionQueue, batch: ProducerBatch, recordBytes: number): boolean {
    const maxBytes = Math.min(2 * batch.maxBytes, this.#settings.grownBytesMax(), queue.grownBytesMax);
    const addedBytes = maxBytes - batch.reservedBytes;
    if (batch.uncompressedBytes + recordBytes > maxBytes || addedBytes > this.#freeBytes) return false;
    this.#freeBytes -= addedBytes;
    batch.growTo(maxBytes);
    this.#events.onReady();
    return true;
  }

  #openBatch(queue: PartitionQueue, recordBytes: number): ProducerBatch | undefined {
    const { batchBytes, bufferBytes, lingerMs, deliveryTimeoutMs } = this.#settings;
    const { compression, compressionLevel, isTransactional, clientId, inContext, notify } = this.#settings;
    const largest = Math.max(batchBytes, recordBytes + 64);
    // The successor of a full batch will probably fill up too, and would be copied whenever its buffer grows.
    const expectedBytes =
      queue.open === undefined ? Math.max(firstBytesMin, queue.lastBatchBytes, recordBytes + 64) : largest;
    const reservedBytes = Math.min(expectedBytes, largest, bufferBytes);
    if (reservedBytes > this.#freeBytes) {
      this.#events.onReady();
      return undefined;
    }
    this.#freeBytes -= reservedBytes;
    const nowMs = this.#clock.monotonicMs();
    const batch = new ProducerBatch({
      sequence: ++this.#lastSequence,
      topic: queue.topic,
      partition: queue.partition,
      clientId,
      inContext,
      notify,
      compression: queue.compression ?? compression,
      compressionLevel,
      isTransactional,
      expectedBytes,
      maxBytes: largest,
      reservedBytes,
      createdMs: nowMs,
      deadlineMs: nowMs + deliveryTimeoutMs,
    });
    queue.batches.push(batch);
    this.active.add(queue);
    this.incomplete.add(batch);
    if (queue.batches.length > 1 || lingerMs === 0 || batchBytes === 0 || this.#mustHurry) this.#events.onReady();
    else this.#events.onReadyAt(nowMs + lingerMs);
    return batch;
  }

  /**
   * Returns the monotonic time at which the first batch of the queue can be sent, or 0 if it can be sent now. The queue
   * must have batches.
   */
  readyAtMs(queue: PartitionQueue): number {
    const head = queue.batches[0] as ProducerBatch;
    if (queue.retryAtMs > 0) return queue.retryAtMs;
    if (this.#mustHurry || queue.batches.length > 1 || head.isClosed || head.hasGrown) return 0;
    if (head.sizeBytes >= this.#settings.batchBytes || head.settings.sequence <= this.#releasedSequence) return 0;
    return head.settings.createdMs + this.#settings.lingerMs;
  }

  /**
   * Closes and removes batches, up to `roomBytes` in total. With `isFirst`, the first one is returned regardless of its
   * size. The open batch goes with the batches before it, because it would otherwise need a round trip of its own.
   */
  drain(queue: PartitionQueue, roomBytes: number, isFirst: boolean, batchesMax: number): ProducerBatch[] {
    const drained: ProducerBatch[] = [];
    let room = roomBytes;
    while (queue.batches.length > 0 && drained.length < batchesMax) {
      const batch = queue.batches[0] as ProducerBatch;
      const isAlone = drained.length > 0 && (batch.mustBeSentAlone || (drained[0] as ProducerBatch).mustBeSentAlone);
      if (isAlone) break;
      const isForced = isFirst && drained.length === 0;
      // The size of an open batch is its uncompressed size. Compression can only make it smaller, and closing a batch
      // cannot be undone.
      if (!isForced && batch.sizeBytes > room) break;
      if (!takesNumber(queue, batch, drained[0])) break;
      room -= batch.close().length;
      if (drained.length === 0) queue.lastBatchBytes = batch.uncompressedBytes;
      drained.push(batch);
      queue.batches.shift();
    }
    if (queue.batches.length === 0) this.active.delete(queue);
    return drained;
  }

  /** Puts batches that must be sent again back at the front of the queue. */
  requeue(queue: PartitionQueue, batches: readonly ProducerBatch[]): void {
    if (batches.length === 0) return;
    for (const batch of batches) {
      assert(batch.isClosed && !batch.isReleased, 'only a closed batch that holds its memory can be sent again');
      this.incomplete.add(batch);
    }
    queue.batches.unshift(...batches);
    this.active.add(queue);
  }

  /**
   * Removes the batches whose delivery timeout has expired. The caller fails and releases them.
   */
  takeExpired(queue: PartitionQueue, nowMs: number): ProducerBatch[] {
    const expired: ProducerBatch[] = [];
    while (queue.batches.length > 0 && (queue.batches[0] as ProducerBatch).settings.deadlineMs <= nowMs) {
      expired.push(queue.batches.shift() as ProducerBatch);
    }
    if (queue.batches.length === 0) this.active.delete(queue);
    return expired;
  }

  /** Extends the delivery timeouts by a time in which the producer itself has kept the batches from being sent. */
  extendDeadlines(blockedMs: number): void {
    for (const { settings } of this.incomplete) settings.deadlineMs += blockedMs;
  }

  /** Removes all batches of the queue; the caller fails and releases them. */
  takeAll(queue: PartitionQueue): ProducerBatch[] {
    this.active.delete(queue);
    return queue.batches.splice(0);
  }

  /** Releases the batch's memory. No request in flight may contain its bytes. */
  release(batch: ProducerBatch): void {
    assert(!batch.isReleased, 'a batch is released once');
    batch.isReleased = true;
    this.linger?.recordsSettled(batch.recordsCount);
    this.#freeBytes += batch.reservedBytes;
    assert(this.#freeBytes <= this.#settings.bufferBytes, 'more memory was released than reserved');
    this.#events.onReleased();
  }
}

/**
 * Assigns sequence numbers to the batch unless it already has them. Returns false if the batch cannot share a request
 * with `first`, because their epochs differ.
 */
function takesNumber({ sequence }: PartitionQueue, batch: ProducerBatch, first: ProducerBatch | undefined): boolean {
  if (sequence === undefined) return true;
  if (batch.numbering === undefined) {
    if (first?.numbering !== undefined && !sequence.continues(first.numbering)) return false;
    batch.number(sequence.take(batch.recordsCount));
    return true;
  }
  const { producerId, epoch } = first?.numbering ?? batch.numbering;
  return batch.numbering.producerId === producerId && batch.numbering.epoch === epoch;
}
