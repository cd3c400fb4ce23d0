import type { Broker } from '@naru/broker';
import {
  attributeBits,
  batchHeaderBytes,
  batchLayout,
  batchSizeAt,
  readInt16,
  readInt32,
  readInt64,
} from '@naru/record';
import { require } from '../swarm/violation.ts';

/**
 * A committed batch. The CRC does not cover the base offset and the leader epoch, which the broker writes, so they are
 * compared, too.
 */
export interface CommittedBatch {
  readonly baseOffset: number;
  readonly endOffset: number;
  readonly leaderEpoch: number;
  readonly crc: number;
}

/** A committed batch on a disk. `bytes` is valid only until the next write to the file. */
export interface StoredBatch extends CommittedBatch {
  readonly bytes: Uint8Array;
}

/** Called once for each batch when it is committed. */
export type CommitListener = (batch: StoredBatch, partition: PartitionTruth) => void;

export interface PartitionId {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

/** The global truth that no single broker has: the highest high watermark of any leader, and the records below it. */
export class PartitionTruth {
  readonly id: PartitionId;
  readonly name: string;
  /** Committed batches without gaps, in order. */
  readonly committed: CommittedBatch[] = [];
  /** By leader epoch: its leader (R5). */
  readonly leaders = new Map<number, string>();
  readonly #listeners: readonly CommitListener[];

  constructor(id: PartitionId, listeners: readonly CommitListener[]) {
    this.id = id;
    this.name = `${id.topic}-${id.partition}`;
    this.#listeners = listeners;
  }

  get highWatermark(): number {
    return this.committed.at(-1)?.endOffset ?? 0;
  }

  /** The committed batch that holds `offset`. */
  at(offset: number): CommittedBatch | undefined {
    let [low, high] = [0, this.committed.length - 1];
    while (low <= high) {
      const middle = (low + high) >> 1;
      const batch = this.committed[middle] as CommittedBatch;
      if (offset < batch.baseOffset) high = middle - 1;
      else if (offset >= batch.endOffset) low = middle + 1;
      else return batch;
    }
    return undefined;
  }

  /** Records that a leader has committed these batches. Batches that were committed before must be identical. */
  commit(batches: Iterable<StoredBatch>, by: string): void {
    for (const stored of batches) {
      const { bytes: _, ...batch } = stored;
      const known = this.at(batch.baseOffset);
      if (known !== undefined) {
        require(sameBatch(known, batch), 'R1', () =>
          `${by} has ${describe(batch)} where ${describe(known)} was committed on ${this.name}`);
        continue;
      }
      require(batch.baseOffset === this.highWatermark, 'L1', () =>
        `${by} commits ${describe(batch)} on ${this.name}, whose committed part ends at ${this.highWatermark}`);
      require(this.leaders.has(batch.leaderEpoch), 'L6', () =>
        `${by} commits ${describe(batch)} on ${this.name}, but no broker has led that epoch`);
      this.committed.push(batch);
      for (const listener of this.#listeners) listener(stored, this);
    }
  }
}

export function sameBatch(a: CommittedBatch, b: CommittedBatch): boolean {
  return (
    a.baseOffset === b.baseOffset && a.endOffset === b.endOffset && a.leaderEpoch === b.leaderEpoch && a.crc === b.crc
  );
}

export function describe({ baseOffset, endOffset, leaderEpoch, crc }: CommittedBatch): string {
  return `[${baseOffset}, ${endOffset}) of epoch ${leaderEpoch}, crc ${(crc >>> 0).toString(16)}`;
}

export class Truth {
  readonly #byTopicId = new Map<string, PartitionTruth[]>();
  readonly #listeners = new Map<string, CommitListener[]>();
  readonly #listenersOfAll: CommitListener[] = [];

  /** Must be called before the first record is committed. */
  watchAll(listener: CommitListener): void {
    this.#listenersOfAll.push(listener);
  }

  /** Must be called before the topic's first record is committed. */
  watch(topic: string, listener: CommitListener): void {
    this.#listeners.set(topic, [...(this.#listeners.get(topic) ?? []), listener]);
  }

  of(topicId: string, partition: number, topic: string): PartitionTruth {
    let partitions = this.#byTopicId.get(topicId);
    if (partitions === undefined) {
      partitions = [];
      this.#byTopicId.set(topicId, partitions);
    }
    let found = partitions[partition];
    if (found === undefined) {
      const listeners = [...this.#listenersOfAll, ...(this.#listeners.get(topic) ?? [])];
      found = new PartitionTruth({ topic, topicId, partition }, listeners);
      partitions[partition] = found;
    }
    return found;
  }

  named(name: string): PartitionTruth | undefined {
    for (const partitions of this.#byTopicId.values()) {
      const found = partitions.find((truth) => truth?.name === name);
      if (found !== undefined) return found;
    }
    return undefined;
  }
}

/** Whether the batch belongs to a transaction. True for markers as well. */
export function isTransactional(batch: Uint8Array): boolean {
  return (readInt16(batch, batchLayout.attributes) & attributeBits.transactional) !== 0;
}

/** Reads the headers of complete batches. */
export function* batchesIn(bytes: Uint8Array): Iterable<StoredBatch> {
  for (let at = 0; at < bytes.length; ) {
    const size = batchSizeAt(bytes, at);
    // Less than a header: the run has damaged the length.
    if (size === undefined || size < batchHeaderBytes) return;
    const baseOffset = readInt64(bytes, at + batchLayout.baseOffset);
    yield {
      baseOffset,
      endOffset: baseOffset + readInt32(bytes, at + batchLayout.lastOffsetDelta) + 1,
      leaderEpoch: readInt32(bytes, at + batchLayout.partitionLeaderEpoch),
      crc: readInt32(bytes, at + batchLayout.crc),
      bytes: bytes.subarray(at, at + size),
    };
    at += size;
  }
}

export type Replica = NonNullable<ReturnType<Broker['replicas']['partitionById']>>;
