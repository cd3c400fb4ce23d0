import type { LogStart } from '../../metadata/log-start.ts';
import type { EpochOffset, Member } from '../../metadata/partition-state.ts';
import { includesMember, noLeader, type PartitionState } from '../../metadata/partition-state.ts';

// The evidence that each removal of records needs. One faulty node can produce none of it (row 78).
// `truncation-rule.ts` has the rule for the end of a log, and `mayRepair` has the rule for a damaged log.

/** A deletion is recorded by a replica whose log is known to hold the records of the partition. */
export function mayRecordDeletion({ leader, isr, elr }: PartitionState, self: Member): boolean {
  // Full disks can prevent an election until retention has freed space.
  if (leader === noLeader) return [...isr, ...elr].some(({ brokerId }) => brokerId === self.brokerId);
  return includesMember(isr, self);
}

/** The log start advances to what a replica wants, but not beyond the recorded deletion. */
export function permittedStart(wanted: number, dispensableEnd: number): number {
  return Math.min(wanted, dispensableEnd);
}

/**
 * The first record of a partition that has none, after an upgrade or a restore. `followerStarts` are the log starts of
 * the other members of the ISR. Two replicas must have deleted the records. A follower that is ahead postpones the
 * record until the leader has caught up, because its log would otherwise count as damaged.
 */
export function agreedStart(leaderStart: number, followerStarts: readonly number[]): number | undefined {
  const latest = Math.max(...followerStarts);
  return followerStarts.length > 0 && latest <= leaderStart ? latest : undefined;
}

/** Whether a log lacks records that no recorded deletion covers and that another replica still has. */
export function hasLostStart(ownStart: number, otherStart: number, start: LogStart): boolean {
  return start.isLocalRecorded && ownStart > Math.max(otherStart, start.localMax);
}

interface EpochLog {
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly leaderEpochs: { readonly entries: readonly { readonly epoch: number; readonly startOffset: number }[] };
}

/** The end of the records that a leader has deleted and that this log still has, or else the start of the log. */
export function deletedEnd(deletion: EpochOffset | undefined, log: EpochLog): number {
  const { logStartOffset } = log;
  if (deletion === undefined || deletion.offset <= logStartOffset) return logStartOffset;
  const { entries } = log.leaderEpochs;
  // Only a deletion removes the first entries, so the records before them are covered too.
  const laterStart = entries.find(({ epoch }) => epoch > deletion.epoch)?.startOffset ?? log.logEndOffset;
  return Math.max(logStartOffset, Math.min(deletion.offset, laterStart));
}

export interface UnassignedLog {
  readonly isTopicDeleted: boolean;
  /** The first leader epoch without this replica, if a reassignment has recorded its removal. */
  readonly removedInEpoch: number | undefined;
  /** The epoch of the last batch, or -1. */
  readonly lastEpoch: number;
  readonly isEmpty: boolean;
}

/** The reason for which a whole log may be deleted. Its absence from the metadata is none (row 58). */
export function reasonToRemove(log: UnassignedLog): string | undefined {
  if (log.isTopicDeleted) return 'the topic was deleted';
  // A batch from a later epoch shows that the replica was added again, and that the metadata is outdated.
  if (log.lastEpoch < (log.removedInEpoch ?? -1)) return 'a reassignment has removed the replica';
  return log.isEmpty ? 'the log is empty and unassigned' : undefined;
}
