import type { InvalidBatchReason } from '@naru/record';

/**
 * The exclusive end of an offset range. The high watermark, the last stable offset and the log end offset are all
 * exclusive.
 */
export type EndOffset = number;

/** An aborted transaction that had records in this log. */
export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
  /** Offset of its ABORT marker. */
  readonly markerOffset: number;
  /**
   * The first offset of the earliest transaction that was still open after the marker, or the offset after the marker
   * if none was open. A transaction that is aborted later has no records below this offset.
   */
  readonly lastStableOffset: EndOffset;
}

/** Complete batches as they are stored. They may be views of shared memory and must not be changed. */
export interface FetchedBatches {
  readonly kind: 'batches';
  /** Parts to be concatenated; empty when there is nothing to read yet. */
  readonly records: readonly Uint8Array[];
  readonly sizeBytes: number;
  /**
   * The base offset of the first batch. It can be below the requested offset, or above it if compaction has removed
   * batches. If there are no batches, this is the requested offset.
   */
  readonly firstOffset: number;
  /** The offset after the last batch. */
  readonly nextOffset: EndOffset;
  /** Set only in a `read_committed` read: the aborted transactions that have records in these batches. */
  readonly aborted?: readonly AbortedTransaction[];
}

export interface OffsetOutOfRange {
  readonly kind: 'out-of-range';
  readonly logStartOffset: number;
  readonly logEndOffset: number;
}

/** A stored batch is corrupt and is not served (L4). A leader resigns and repairs its log (row 21). */
export interface DamagedBatch {
  readonly kind: 'damaged';
  readonly damage: LogDamage;
}

export type ReadResult = FetchedBatches | OffsetOutOfRange | DamagedBatch;

/** The first corrupt position of a log. Everything below `offset` is intact, as far as it was read. */
export interface LogDamage {
  readonly offset: number;
  readonly file: string;
  readonly position: number;
  /** A one-line explanation for the operator. */
  readonly reason: string;
  /**
   * Set if recovery found the damage at or beyond the recovery point. The damage may then affect only unsynced writes,
   * because a power loss can lose an earlier write and keep a later one. If this is not set, synced records are lost.
   */
  readonly beyondRecoveryPoint?: true;
  /** The batches of `file` are valid, but not those that the state describes. */
  readonly isForeign?: true;
  /** The state was missing, corrupt or outdated, so nothing vouches for the segments. */
  readonly isStateLost?: true;
}

/** The intact part of a damaged log, as it is published to the cluster. */
export interface IntactPart {
  /** The data directory is offline, so nothing is known about the log. */
  readonly isOffline?: boolean;
  readonly endOffset: number;
  /** Leader epoch of its last batch; -1 without batches. */
  readonly leaderEpoch: number;
  /** See `LogDamage`. */
  readonly beyondRecoveryPoint: boolean;
}

export interface LeaderAppend {
  readonly baseOffset: number;
  readonly lastOffset: number;
  /** -1 with CreateTime. */
  readonly logAppendTimeMs: number;
}

export type FollowerAppend =
  | { readonly kind: 'appended'; readonly firstOffset: number; readonly lastOffset: number }
  /** The batches are not contiguous with the log or with each other. Nothing was appended. */
  | { readonly kind: 'unexpected-offset'; readonly expected: number; readonly found: number }
  /**
   * The epoch of a batch is lower than the latest epoch of the log (L2) or higher than the leader's epoch. Nothing was
   * appended.
   */
  | { readonly kind: 'unexpected-epoch'; readonly latest: number; readonly found: number }
  /** A batch is corrupt (row 21). Nothing was appended. */
  | { readonly kind: 'invalid-batch'; readonly reason: InvalidBatchReason; readonly message: string };

/** A record found by its timestamp. */
export interface TimestampOffset {
  readonly offset: number;
  readonly timestampMs: number;
  readonly leaderEpoch: number;
}

/** Kafka's (leaderEpoch, endOffset) pair. Both are -1 if the epoch is unknown. */
export interface EpochEndOffset {
  readonly epoch: number;
  readonly endOffset: number;
}

/** A `damaged` log can be read below the damage. `failed` and `closed` logs only throw errors. */
export type LogState =
  | { readonly kind: 'open' }
  | { readonly kind: 'damaged'; readonly damage: LogDamage }
  | { readonly kind: 'failed'; readonly error: Error }
  | { readonly kind: 'closed' };
