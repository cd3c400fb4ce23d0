import type { PartitionLog } from '../log/partition-log.ts';
import type { EpochEnd, LeaderLogView } from './core/log-reconciliation.ts';

/** The offsets and leader epochs of a replica's log, as they are compared with those of another log. */
export class LogView implements LeaderLogView {
  readonly #log: PartitionLog;
  readonly #replica: { readonly logEndOffset: number };

  constructor(log: PartitionLog, replica: { readonly logEndOffset: number }) {
    this.#log = log;
    this.#replica = replica;
  }

  get logStartOffset(): number {
    return this.#log.logStartOffset;
  }

  get logEndOffset(): number {
    return this.#replica.logEndOffset;
  }

  /**
   * Implements the lookup of KIP-279. An epoch that is newer than all epochs of this log ends at the log end offset.
   */
  endOf(epoch: number): EpochEnd | undefined {
    const { latestEpoch, leaderEpochs } = this.#log;
    if (latestEpoch < 0) return undefined;
    if (epoch > latestEpoch) return { epoch: latestEpoch, endOffset: this.logEndOffset };
    const end = leaderEpochs.endOffsetFor(epoch, this.logEndOffset);
    return end.epoch < 0 ? undefined : end;
  }
}
