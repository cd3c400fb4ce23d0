import type { RaftCore } from '../src/core.ts';
import { quorumValue } from '../src/quorum.ts';
import type { HardState } from '../src/types.ts';

/**
 * The rules by which the harness drives Raft. The default follows every rule. Each mutant breaks one rule, and the
 * checkers must detect the violation, which proves that the simulation can fail.
 */
export interface Rules {
  readonly name: string;
  /** Rows 36 and 37: nothing is acknowledged before it is durable. */
  readonly advancesAfterSync: boolean;
  /** Votes and acknowledgements wait for the sync. */
  readonly promisesAfterSync: boolean;
  /** The part of the hard state that survives a crash (Z5). */
  readonly storedHardState: (hardState: HardState) => HardState;
  /** Called after every step. */
  readonly afterStep: (core: RaftCore) => void;
  /** Row 28: a read waits for confirmation by a quorum. */
  readonly confirmsReads: boolean;
}

export const soundRules: Rules = {
  name: 'sound',
  advancesAfterSync: true,
  promisesAfterSync: true,
  storedHardState: (hardState) => hardState,
  afterStep: () => {},
  confirmsReads: true,
};

export const leaderCountsItselfBeforeSync: Rules = {
  ...soundRules,
  name: 'the leader counts itself before its sync',
  advancesAfterSync: false,
};

export const promisesBeforeSync: Rules = {
  ...soundRules,
  name: 'votes and acknowledgements are sent before the sync',
  promisesAfterSync: false,
};

export const forgetsItsVote: Rules = {
  ...soundRules,
  name: 'the vote is not stored',
  storedHardState: (hardState) => ({ ...hardState, vote: 0 }),
};

/** Figure 8 shows how violating §5.4.2 loses a committed entry. */
export const commitsOldTermsByCounting: Rules = {
  ...soundRules,
  name: 'entries of earlier terms are committed by counting replicas',
  afterStep: (core) => {
    if (core.role !== 'leader') return;
    const index = quorumValue(core.log.configuration, (node) => core.progress.get(node)?.match ?? 0);
    core.log.commitTo(index);
  },
};

export const readsWithoutQuorum: Rules = {
  ...soundRules,
  name: 'a leader reads without confirmation',
  confirmsReads: false,
};
