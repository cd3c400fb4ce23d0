import type { Logger } from '@naru/observability';
import type { Runtime } from '@naru/runtime';
import type { WorkerSettings } from '../process/worker-config.ts';
import type { ConfigState } from '../storage/config-state.ts';
import type { StateLog } from '../storage/state-log.ts';
import type { StatusState } from '../storage/status-state.ts';
import type { Worker } from '../worker/worker.ts';
import type { Assignment, Member } from './assignor.ts';
import type { Changes } from './waiting.ts';

/** The result of a rebalance. */
export interface Round extends Assignment {
  readonly isLeader: boolean;
  readonly generation: number;
}

/** The workers that share the tasks. A standalone worker is the only member of its group. */
export interface Group {
  /** Whether the group waits for this worker to join again. */
  readonly isRebalancing: boolean;
  /** Whether the session has ended since the last call of `join`. */
  isLost(): boolean;
  /** The signal of that session, which is aborted when it has ended. */
  session(): AbortSignal;
  /** Calls `assign` if this worker is the leader. Returns undefined if the session ends meanwhile. */
  join(self: Member, assign: (members: readonly Member[]) => Promise<Assignment[]>): Promise<Round | undefined>;
}

/** What the parts of a herder share in both modes. */
export interface HerderBasics {
  readonly workerId: string;
  readonly url: string;
  readonly settings: WorkerSettings;
  readonly worker: Worker;
  readonly config: ConfigState;
  readonly status: StatusState;
  readonly changes: Changes;
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly logger: Logger;
  /** Ends the process after an error that no retry can resolve. */
  fail(error: Error): void;
}

/** What differs between the standalone and the distributed mode. */
export interface Backing {
  readonly group: Group;
  readonly configLog: StateLog;
  readonly statusLog: StateLog;
}

export type HerderParts = HerderBasics & Backing;
