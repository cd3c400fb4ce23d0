import type { StorageError } from '../log/log-errors.ts';
import type { EndOffset } from '../log/log-types.ts';
import type { MarkerVerdict, ProducerRefusal } from '../log/producers/producer-state.ts';

export type AppendOutcome =
  | {
      readonly kind: 'appended';
      /** The offset of the first record; -1 when it is a duplicate whose offset is no longer known (row 42). */
      readonly baseOffset: number;
      /** The base offset of each batch, if some were duplicates; empty if all are new and contiguous. */
      readonly batchBaseOffsets: readonly number[];
      /** The offset after the last record. An acks=all append is replicated once the high watermark reaches it. */
      readonly endOffset: number;
      /** -1 with CreateTime. */
      readonly logAppendTimeMs: number;
      readonly logStartOffset: number;
    }
  | { readonly kind: 'not-leader' | 'not-enough-replicas' | 'invalid-required-acks' | ProducerRefusal }
  | { readonly kind: 'storage-failed'; readonly error: StorageError };

export type MarkersOutcome =
  | {
      readonly kind: 'appended';
      /** For each marker in the order of the request. */
      readonly verdicts: readonly MarkerVerdict[];
      /** The written markers are replicated once the high watermark reaches it. */
      readonly endOffset: EndOffset;
    }
  /** Nothing was written. */
  | { readonly kind: 'not-leader' | 'not-enough-replicas' }
  | { readonly kind: 'storage-failed'; readonly error: StorageError };

/**
 * Whether this replica can serve a client as leader. The client's leader epoch is checked first, as in Kafka (KIP-320).
 */
export type LeaderCheck = 'leader' | 'not-leader' | 'fenced-leader-epoch' | 'unknown-leader-epoch' | 'storage-failed';

export interface FollowerRequest {
  readonly brokerId: number;
  readonly brokerEpoch: number;
  readonly leaderEpoch: number;
  readonly fetchOffset: number;
  /** Absent if it equals `fetchOffset`. */
  readonly writtenOffset?: number | undefined;
  readonly flushedOffset: number;
  readonly lastFetchedEpoch: number;
  readonly logStartOffset: number;
}

/** The part of a leader's fetch response that concerns one partition. */
export interface LeaderResponse {
  readonly records: readonly Uint8Array[];
  readonly highWatermark: number;
  readonly logStartOffset: number;
  /** See `PartitionLog.removedBelow`. */
  readonly removedBelow?: number;
  /** See `ProducerTable.expiredBelow`. */
  readonly producersExpiredBelow?: number | undefined;
}

/** The result of appending a leader's response. `ignored`: the response was for an earlier role or fetch offset. */
export type ReplicateOutcome =
  | 'appended'
  | 'ignored'
  /** A batch failed validation (row 21), or does not continue the log. It was not appended; fetch again. */
  | 'rejected'
  /** The first batch starts before this empty log, because the leader deleted only a part of its records. */
  | 'starts-earlier'
  /** A batch has an earlier epoch than this log, although the leader has found no divergence. It was not appended. */
  | 'earlier-epoch'
  /** The leader has found no divergence, but this log must be compared first. Nothing was appended. */
  | 'uncompared'
  | 'storage-failed';
