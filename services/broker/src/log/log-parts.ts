import type { LeaderEpochs } from './leader-epochs.ts';
import type { LogBounds } from './log-bounds.ts';
import type { LogHealth } from './log-health.ts';
import type { LogTail } from './log-tail.ts';
import type { ProducerStateStore } from './producers/producer-state-store.ts';
import type { SegmentList } from './segment/segment-list.ts';
import type { LogChange } from './state/facts.ts';
import type { StateFile } from './state/state-file.ts';
import type { AbortedTransactions } from './transactions/aborted-transactions.ts';

/** The parts of one log, which `PartitionLog` shares with the classes that change its files. */
export interface LogParts {
  readonly bounds: LogBounds;
  readonly segments: SegmentList;
  readonly tail: LogTail;
  readonly health: LogHealth;
  readonly leaderEpochs: LeaderEpochs;
  readonly producers: ProducerStateStore;
  readonly aborted: AbortedTransactions;
  readonly state: StateFile;
  /** Must precede every change of a segment's existing bytes. See `JournalLink.endLease`. */
  readonly endLease: (change?: LogChange) => Promise<void>;
  /** Called when a disk operation has failed permanently. Returns the error to throw. */
  readonly fail: (cause: unknown) => Error;
}
