import type { ClientLogger } from '@naru/client';
import type { Lifetime } from '@naru/client/internal';
import type { Runtime } from '@naru/runtime';
import type { Settings } from '../application/settings.ts';
import type { HostTasks } from '../assignment/member.ts';
import type { StateDirectory } from '../stores/engine/state-directory.ts';
import type { Topology } from '../topology/topology.ts';

/** The progress of restoring a store from one partition of its changelog. */
export interface RestoreProgress {
  readonly taskId: string;
  readonly store: string;
  readonly topic: string;
  readonly partition: number;
  /** The offset at which the restoration started. Earlier changes were already on disk. */
  readonly start: number;
  readonly position: number;
  /** The offset at which the restoration is complete. */
  readonly end: number;
}

/** The state of a thread and the ids of its tasks. */
export interface ThreadStatus {
  /** `rebalancing` includes the time in which tasks restore their stores. */
  readonly state: 'rebalancing' | 'running';
  readonly active: readonly string[];
  readonly standby: readonly string[];
  readonly hosts: ReadonlyMap<string, HostTasks>;
  readonly problems: readonly Problem[];
}

/** A reason why results are delayed or may be incomplete. */
export interface Problem {
  readonly reason: string;
  /** The task that is stuck, which may belong to another instance. */
  readonly taskId?: string;
}

/** The dependencies that all components of a stream thread share. */
export interface ThreadContext {
  readonly topology: Topology;
  readonly settings: Settings;
  /** The number of the thread, starting at 1. */
  readonly thread: number;
  readonly directory: StateDirectory;
  /** That of the instance. */
  readonly lifetime: Lifetime;
  readonly runtime: Pick<Runtime, 'clock' | 'timers' | 'random'>;
  readonly logger: ClientLogger;
  readonly onStatus: (status: ThreadStatus) => void;
  readonly onRestore: (progress: RestoreProgress) => void;
}

/** The slice of the event loop that a thread asks for. Each slice also polls and sends, so a shorter one is slower. */
export const turnMs = 10;
