import { batchesOf, decodeRecords, readMarker } from '@naru/record';
import type { Simulation } from '@naru/runtime/simulated';
import { textOf } from './share-records.ts';
import type { PartitionId, StoredBatch, Truth } from './truth.ts';

export interface KeptBatch extends StoredBatch {
  readonly log: CommittedLog;
  /** The number of the event that committed the batch. */
  readonly event: number;
}

export interface ScannedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
  /** Infinity while the transaction is open. */
  markerOffset: number;
  outcome?: 'commit' | 'abort';
}

export interface ScannedRecord {
  readonly offset: number;
  readonly key: string | undefined;
  readonly value: string | undefined;
  readonly transaction: ScannedTransaction | undefined;
}

/** The records and transactions of consecutive batches, found without the broker's code. */
export class LogScan {
  readonly records: ScannedRecord[] = [];
  readonly transactions: ScannedTransaction[] = [];
  /** The timestamps of all offsets, including those of markers. */
  readonly timestamps = new Map<number, number>();
  readonly #open = new Map<number, ScannedTransaction>();

  add(batches: Uint8Array): void {
    for (const { header, bytes } of batchesOf(batches)) {
      const { producerId, baseOffset } = header;
      let transaction = header.isTransactional ? this.#open.get(producerId) : undefined;
      if (header.isControl) {
        Object.assign(transaction ?? {}, { markerOffset: baseOffset, outcome: readMarker(bytes)?.outcome });
        this.#open.delete(producerId);
      } else if (header.isTransactional && transaction === undefined) {
        transaction = { producerId, firstOffset: baseOffset, markerOffset: Number.POSITIVE_INFINITY };
        this.#open.set(producerId, transaction);
        this.transactions.push(transaction);
      }
      for (const { offset, key, value, timestampMs } of decodeRecords(bytes)) {
        this.timestamps.set(offset, timestampMs);
        if (!header.isControl) this.records.push({ offset, key: textOf(key), value: textOf(value), transaction });
      }
    }
  }

  /** The transactions that are open in a log that ends at this offset. */
  openAt(endOffset: number): ScannedTransaction[] {
    return this.transactions.filter(({ firstOffset, markerOffset }) => {
      return firstOffset < endOffset && markerOffset >= endOffset;
    });
  }

  /**
   * The records that compaction must keep in a log that ends at this offset: the latest committed value of each key,
   * and the records of open transactions.
   */
  essenceAt(endOffset: number): ScannedRecord[] {
    const latest = new Map<string | undefined, ScannedRecord>();
    const undecided: ScannedRecord[] = [];
    for (const record of this.records.filter(({ offset }) => offset < endOffset)) {
      if ((record.transaction?.markerOffset ?? 0) >= endOffset) undecided.push(record);
      else if (isVisible(record)) latest.set(record.key, record);
    }
    const values = [...latest.values()].filter(({ value }) => value !== undefined);
    return [...values.sort((a, b) => a.offset - b.offset), ...undecided];
  }
}

/** Whether a `read_committed` consumer receives the record. */
export function isVisible({ transaction }: ScannedRecord): boolean {
  return transaction === undefined || transaction.outcome === 'commit';
}

/** Describes the first difference between two lists of records, or returns undefined if there is none. */
export function firstDifference(
  found: readonly Omit<ScannedRecord, 'transaction'>[],
  expected: readonly ScannedRecord[],
): string | undefined {
  for (let index = 0; index < Math.max(found.length, expected.length); index++) {
    const [a, b] = [found[index], expected[index]];
    if (a?.offset !== b?.offset)
      return `offset ${a?.offset} follows ${found[index - 1]?.offset}, expected ${b?.offset}`;
    if (a?.key !== b?.key || a?.value !== b?.value) return `offset ${a?.offset} holds another record`;
  }
  return undefined;
}

export interface CommittedLog extends PartitionId {
  readonly name: string;
  readonly batches: KeptBatch[];
  readonly scan: LogScan;
  /** A client has asked to delete the records below this offset. All others are retained. */
  deletableBelow: number;
}

export function endOf({ batches }: CommittedLog): number {
  return batches.at(-1)?.endOffset ?? 0;
}

/** Keeps a copy of every committed batch, because the brokers' disks lose them to compaction and tiered storage. */
export class CommittedLogs {
  /** The batches of all partitions, in the order in which they were committed. */
  readonly batches: KeptBatch[] = [];
  /** In a restored cluster, the number of batches that come from the lost one. */
  inheritedCount = 0;
  readonly #logs = new Map<string, CommittedLog>();

  constructor(sim: Simulation, truth: Truth) {
    truth.watchAll((stored, { id }) => {
      const log = this.of(id);
      const batch = { ...stored, bytes: Buffer.from(stored.bytes), log, event: sim.eventCount };
      this.batches.push(batch);
      log.batches.push(batch);
      log.scan.add(batch.bytes);
    });
  }

  get all(): CommittedLog[] {
    return [...this.#logs.values()];
  }

  of({ topic, topicId, partition }: PartitionId): CommittedLog {
    const key = `${topicId}-${partition}`;
    let log = this.#logs.get(key);
    if (log === undefined) {
      const name = `${topic}-${partition}`;
      log = { topic, topicId, partition, name, batches: [], scan: new LogScan(), deletableBelow: 0 };
      this.#logs.set(key, log);
    }
    return log;
  }
}
