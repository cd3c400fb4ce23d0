import type { ClientLogger } from '@naru/client';
import type { Runtime } from '@naru/runtime';
import type { Settings } from '../application/settings.ts';
import type { HostTasks } from '../assignment/member.ts';
import type { StateDirectory } from '../stores/engine/state-directory.ts';
import type { Topology } from '../topology/topology.ts';

/** How far a store is filled from one partition of its changelog. */
export interface RestoreProgress {
  readonly taskId: string;
  readonly store: string;
  readonly topic: string;
  readonly partition: number;
  /** The offset up to which the store was on the disk. */
  readonly start: number;
  readonly position: number;
  /** The store is ready when the position is here. */
  readonly end: number;
}

/** What a thread is doing, and its tasks by their ids. */
export interface ThreadStatus {
  /** `rebalancing` includes the time in which tasks restore their stores. */
  readonly state: 'rebalancing' | 'running';
  readonly active: readonly string[];
  readonly standby: readonly string[];
  readonly hosts: ReadonlyMap<string, HostTasks>;
}

/** What all parts of a thread's work share. */
export interface Surroundings {
  readonly topology: Topology;
  readonly settings: Settings;
  /** From 1 on. */
  readonly thread: number;
  readonly directory: StateDirectory;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'random'>;
  readonly logger: ClientLogger;
  readonly onStatus: (status: ThreadStatus) => void;
  readonly onRestore: (progress: RestoreProgress) => void;
}
