import type { ConsumerRecord } from '../consumer-record.ts';

/** An offset with the leader epoch that validates it, or -1. */
export interface Mark {
  readonly offset: bigint;
  readonly leaderEpoch: number;
}

/** See `OpenRecords`. The offset is that of the first record that is not done. */
export interface Open<K, V> extends Mark {
  /** Whether a poll or a loop has returned that record, or a handler is running with it. */
  readonly stage: 'waiting' | 'returned' | 'running' | 'closed';
  readonly waiting: Mark | undefined;
  onCommitted(mark: Mark): void;
  removeWaiting(): ConsumerRecord<K, V>[];
  close(): void;
}

/** See `UnacknowledgedRecords`. */
export interface Unacknowledged {
  add(record: ConsumerRecord<unknown, unknown>): { settle(): boolean };
  removeBetween(from: number, to?: number): void;
  first(limit: Mark): Mark;
}

/**
 * The progress of the application in one partition. A record is open from the moment at which it leaves the buffer
 * until it is marked as done, so a record that an error has made a reader forget is never committed.
 */
export class PartitionProgress<K, V> {
  readonly open = new Set<Open<K, V>>();
  /** Set with explicit acknowledgements. They alone then decide about the records that the application has received. */
  unacknowledged: Unacknowledged | undefined;
  /** The offset for automatic commits. */
  processed: Mark | undefined;
  /** The first record at which a loop was left, and behind which the application has continued to read. */
  passed: bigint | undefined;

  /** Counts everything before the first open record, or before `position`, as processed. */
  advance(position: Mark): void {
    if (this.unacknowledged !== undefined) {
      this.processed = this.committable(position);
      return;
    }
    let first = position;
    for (const open of this.open) if (open.offset < first.offset) first = open;
    this.processed = { offset: first.offset, leaderEpoch: first.leaderEpoch };
  }

  /** Returns the first record that no poll or loop has returned and no handler has finished, or else `position`. */
  next(position: Mark): Mark {
    let first = position;
    for (const open of this.open) {
      const next = open.stage === 'returned' ? open.waiting : open;
      if (next !== undefined && next.offset < first.offset) first = next;
    }
    return { offset: first.offset, leaderEpoch: first.leaderEpoch };
  }

  /** Returns the offset for a commit of the application that names none. */
  committable(position: Mark): Mark {
    if (this.unacknowledged === undefined) return this.next(position);
    let first = position;
    for (const { waiting } of this.open) if (waiting !== undefined && waiting.offset < first.offset) first = waiting;
    return this.unacknowledged.first(first);
  }

  /** Called when the position no longer follows the open records. They are neither delivered nor marked as done. */
  discard(): void {
    for (const open of this.open) open.close();
  }
}
