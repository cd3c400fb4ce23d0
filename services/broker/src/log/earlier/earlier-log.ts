import type { EpochStart } from '../leader-epochs.ts';
import type { LogDamage } from '../log-types.ts';
import type { LogIdentity } from '../state/facts.ts';
import type { EarlierEntry } from './earlier-manifest.ts';

/** A log of formats 1 to 3, with what its data directory says about it. */
export interface EarlierLog extends LogIdentity {
  readonly directory: string;
  readonly files: readonly string[];
  readonly entry: EarlierEntry | undefined;
  /** Which files have a proof: `all` since 0.8.0, all `derived` files, or `some`. `outdated` proofs mean nothing. */
  readonly proofs: 'all' | 'derived' | 'some' | 'outdated';
  /** Undefined if the checkpoint is corrupt. */
  readonly recoveryPoint: number | undefined;
  readonly checkpointedStart: number;
  readonly cleanedTo: number;
  readonly highWatermark: number;
  readonly wasCleanShutdown: boolean;
  /** The results of the replay of the journal. */
  readonly journalEpochs: EpochStart[];
  otherHistory?: LogDamage;
}

/** The content of the file `compacted`, which format 1 leaves empty. */
export interface Compaction {
  readonly version: 1;
  readonly removedBelow: number;
  readonly copiedAt: number;
  /** No leader has sent a gap at or above this offset. */
  readonly gapsBelow: number;
  readonly segments: readonly {
    readonly baseOffset: number;
    readonly nextOffset: number;
    readonly sizeBytes: number;
    readonly offsetsSum: number;
    readonly recordsCount?: number;
  }[];
}
