import { assert } from '@naru/runtime';
import type { PartitionState } from './partition-state.ts';

/**
 * What the metadata records about the start of a log. Always `0 <= retained <= local <= localMax`, and the three are
 * equal unless the partition is tiered.
 *
 *     deleted for good | in the store; replicas may remove them | a restarted log may lack them | on the replicas
 *                   retained                                  local                          localMax
 */
export interface LogStart {
  /** The object store may have the only copy of some records. This outlasts `remote.storage.enable`. */
  readonly isTiered: boolean;
  /** False after an upgrade or a restore, until a leader has recorded where the local logs start. */
  readonly isLocalRecorded: boolean;
  /** Retention or a request has deleted the records below this offset (Kafka's `logStartOffset`). */
  readonly retained: number;
  /** The permitted start of the local logs (Kafka's `localLogStartOffset`). */
  readonly local: number;
  /** The highest local start that the record explains. It is infinite for a restored tiered partition. */
  readonly localMax: number;
}

type StoredStart = Pick<PartitionState, 'deletedBelow' | 'retainedFrom' | 'tieredEnd'>;

/** Without a record, nothing counts as deleted. */
export function logStartOf({ deletedBelow, retainedFrom, tieredEnd }: StoredStart = {}): LogStart {
  const isTiered = retainedFrom !== undefined;
  const isLocalRecorded = deletedBelow !== undefined;
  const retained = retainedFrom ?? deletedBelow ?? 0;
  // After a restore, the stored local start can be lower than the retained one.
  const local = Math.max(retained, deletedBelow ?? 0);
  const restartMax = isLocalRecorded ? Math.max(local, tieredEnd?.offset ?? 0) : Number.POSITIVE_INFINITY;
  return { isTiered, isLocalRecorded, retained, local, localMax: isTiered ? restartMax : local };
}

/** The first offset that clients can read from a replica whose local records begin at `localStart`. */
export function visibleStart({ isTiered, retained }: LogStart, localStart: number): number {
  return isTiered ? Math.min(retained, localStart) : localStart;
}

/** Checked before a state is written. Replicas act on a record at once, so no change can take it back. */
export function assertStartAdvances(stored: StoredStart, changed: StoredStart): void {
  const [before, after] = [logStartOf(stored), logStartOf(changed)];
  assert(Number.isSafeInteger(after.local) && after.retained >= 0, 'the start of a log is an offset');
  assert(after.retained >= before.retained, 'the retained start does not decrease');
  assert(after.local >= before.local, 'the permitted local start does not decrease');
  assert(after.isLocalRecorded || !before.isLocalRecorded, 'a recorded local start stays recorded');
  const dispensableEnd = Math.max(before.local, after.retained, changed.tieredEnd?.offset ?? 0);
  assert(after.local <= dispensableEnd, 'B1: only deleted or saved records leave the replicas');
}
