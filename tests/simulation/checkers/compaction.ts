import { batchesOf, batchLayout, decodeRecords, readInt64, readMarker, validateBatch } from '@naru/record';
import type { SimulatedNode } from '@naru/runtime/simulated';
import { require } from '../swarm/violation.ts';
import { segmentPaths, writtenEndMin } from './stored-log.ts';
import { type CommitListener, isTransactional, type PartitionTruth, type Replica, type Truth } from './truth.ts';

/** A committed record. */
interface Written {
  readonly key: string;
  /** Undefined for a tombstone. */
  readonly value: string | undefined;
  /** The record belongs to an open or aborted transaction, so it does not supersede earlier records. */
  hasNoEffect: boolean;
}

/** The compacted topics of a run. */
export const compactedTopics: ReadonlySet<string> = new Set([
  'table',
  '__consumer_offsets',
  '__transaction_state',
  '__naru_schedules',
]);

/**
 * Checks L9, and L1, L2, L4 and L5 as far as they apply to a compacted log. The records that a cleaner keeps are
 * committed records at unchanged offsets, including the last value of every key below the high watermark. Tombstones
 * may be removed after `delete.retention.ms`, and records of aborted transactions immediately. A replica that starts
 * empty copies the records that its leader's cleaner has kept.
 */
export class CompactionChecker {
  readonly #committed = new Map<PartitionTruth, Map<number, Written>>();
  /** By partition and producer id: records of open transactions. */
  readonly #open = new Map<string, Written[]>();
  /** Cleaned records that were found missing, summed over all checks. Shows whether anything was cleaned at all. */
  cleanedCount = 0;

  constructor(truth: Truth) {
    const listen: CommitListener = ({ bytes }, partition) => {
      const records = this.#committed.get(partition) ?? new Map<number, Written>();
      this.#committed.set(partition, records);
      const transaction = isTransactional(bytes)
        ? `${partition.name} ${readInt64(bytes, batchLayout.producerId)}`
        : undefined;
      const marker = transaction === undefined ? undefined : readMarker(bytes);
      if (transaction !== undefined && marker !== undefined) {
        const isCommitted = marker.outcome === 'commit';
        for (const record of this.#open.get(transaction) ?? []) record.hasNoEffect = !isCommitted;
        this.#open.delete(transaction);
        return;
      }
      for (const { offset, key, value } of decodeRecords(bytes)) {
        const record = { ...written(key, value), hasNoEffect: transaction !== undefined };
        records.set(offset, record);
        if (transaction !== undefined) this.#open.set(transaction, [...(this.#open.get(transaction) ?? []), record]);
      }
    };
    for (const topic of compactedTopics) truth.watch(topic, listen);
  }

  /** A restore has started this partition empty. */
  emptied(partition: PartitionTruth): void {
    this.#committed.delete(partition);
  }

  /** The last value of every key that has one. */
  tableOf(partition: PartitionTruth): ReadonlyMap<string, string> {
    const table = new Map<string, string>();
    for (const { key, value } of this.#committed.get(partition)?.values() ?? []) {
      if (value === undefined) table.delete(key);
      else table.set(key, value);
    }
    return table;
  }

  /** Whether this record was committed at `offset`. */
  isAt(partition: PartitionTruth, offset: number, key: Uint8Array | null, value: Uint8Array | null): boolean {
    const known = this.#committed.get(partition)?.get(offset);
    const seen = written(key, value);
    return known?.key === seen.key && known.value === seen.value;
  }

  checkLog(node: SimulatedNode, replica: Replica, truth: PartitionTruth): void {
    const committed = this.#committed.get(truth) ?? new Map<number, Written>();
    const name = `${node.name} ${truth.name}`;
    const paths = segmentPaths(node.disk, replica.log.directory);
    // While segments are swapped, some records are only in files with temporary names.
    const isSwapping = ([path]: readonly [string, number]): boolean =>
      path.endsWith('.log.swap') && isBeside(path, paths[0]);
    if ([...node.disk.files()].some(isSwapping)) return;
    const end = Math.min(replica.highWatermark, truth.highWatermark, writtenEndMin(replica.log));
    const found = new Set<number>();
    const newest = new Map<string, number>();
    let last = { offset: -1, epoch: -1 };
    for (const path of paths) {
      for (const { header, bytes } of batchesOf(node.disk.contentOf(path))) {
        const checked = validateBatch(bytes, 0, { maxBatchBytes: bytes.length, source: 'log' });
        require(checked.kind !== 'invalid', 'L4', () => `${name}: the batch at ${header.baseOffset} fails its checks`);
        require(header.baseOffset > last.offset, 'L1', () => `${name}: ${header.baseOffset} follows ${last.offset}`);
        require(header.partitionLeaderEpoch >= last.epoch, 'L2', () =>
          `${name}: epoch ${header.partitionLeaderEpoch} at ${header.baseOffset} after ${last.epoch}`);
        last = { offset: header.lastOffset, epoch: header.partitionLeaderEpoch };
        if (header.isControl) continue;
        for (const { offset, key, value } of decodeRecords(bytes)) {
          require(offset >= end || this.isAt(truth, offset, key, value), 'L5', () =>
            `${name}: at ${offset} is another record than the committed one`);
          found.add(offset);
          if (committed.get(offset)?.hasNoEffect !== true) newest.set(written(key, value).key, offset);
        }
      }
    }
    // A follower that is catching up can lack a record whose successor its leader has yet to send.
    for (const [offset, { key, hasNoEffect }] of replica.isLeader ? [] : committed)
      if (offset >= replica.log.logEndOffset && !hasNoEffect) newest.set(key, offset);
    this.#checkKept(name, committed, { found, newest, end });
  }

  #checkKept(
    name: string,
    committed: ReadonlyMap<number, Written>,
    log: {
      readonly found: ReadonlySet<number>;
      /** Last offset of each key in this log. After a restart only this shows how far the log was cleaned. */
      readonly newest: ReadonlyMap<string, number>;
      readonly end: number;
    },
  ): void {
    const tombstones = new Map<string, number>();
    for (const [offset, { key, value }] of committed) if (value === undefined) tombstones.set(key, offset);
    for (const [offset, { key, hasNoEffect }] of committed) {
      if (offset >= log.end || log.found.has(offset) || hasNoEffect) continue;
      this.cleanedCount++;
      const isReplaced = (log.newest.get(key) ?? -1) > offset || (tombstones.get(key) ?? -1) >= offset;
      require(isReplaced, 'L9', () => `${name}: ${key} at ${offset} is missing, and no newer record has its key`);
    }
  }
}

function written(key: Uint8Array | null, value: Uint8Array | null): Pick<Written, 'key' | 'value'> {
  const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');
  return { key: key === null ? '' : text(key), value: value === null ? undefined : text(value) };
}

function isBeside(path: string, other: string | undefined): boolean {
  return other !== undefined && path.slice(0, path.lastIndexOf('/')) === other.slice(0, other.lastIndexOf('/'));
}
