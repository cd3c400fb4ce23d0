import type { PluginSetting, Properties } from '../api/plugin.ts';
import type { ConnectorOffset } from '../offsets/store.ts';
import type { Tenure } from '../offsets/task-offsets.ts';
import type { Notes } from '../repairs/notes.ts';

export type PluginType = 'source' | 'sink' | 'converter' | 'header_converter' | 'transformation' | 'predicate';

export interface PluginInfo {
  readonly class: string;
  readonly type: PluginType;
}

/** One setting of a validated configuration. */
export interface CheckedSetting {
  readonly name: string;
  /** Undefined for a key that is not a setting. */
  readonly setting: PluginSetting | undefined;
  /** The section of a form, such as `Common` or `Transforms: mask`. */
  readonly group: string;
  /** The text as it was written or the default. Secrets are replaced by `[hidden]`. */
  readonly value: string | null;
  readonly errors: readonly string[];
}

export interface Validation {
  /** Undefined if `connector.class` is missing or unknown. */
  readonly type: 'source' | 'sink' | undefined;
  readonly settings: readonly CheckedSetting[];
}

export interface TaskStatus {
  readonly state: 'UNASSIGNED' | 'RUNNING' | 'PAUSED' | 'FAILED' | 'RESTARTING';
  /** The error of a failed or restarting task, without secrets. */
  readonly trace?: string;
  /** The time of the first of the consecutive failures. */
  readonly sinceMs?: number;
  /** Present while records wait and the task's offsets do not advance. */
  readonly standstill?: { readonly problem: string; readonly sinceMs: number };
}

export interface TaskAssignment {
  readonly connector: string;
  readonly task: number;
  readonly taskCount: number;
  /** An element of `Worker.taskConfigs`. */
  readonly config: Properties;
  readonly isPaused: boolean;
  onStatus(status: TaskStatus): void;
  /** Called when the task first reads or writes a topic. */
  onTopic(topic: string): void;
  /**
   * With exactly-once sources, called after the task's producer is initialized and before it writes. Rejects if the
   * task belongs to an earlier generation.
   */
  confirm?(): Promise<void>;
  readonly tenure?: Tenure;
}

/** A task that restarts itself after failures until it is stopped. */
export interface RunningTask {
  setPaused(isPaused: boolean): void;
  /** Lets the task announce its topics again. */
  resetTopics(): void;
  /** Commits and stops. Resolves within `task.shutdown.graceful.timeout.ms`, and never rejects. */
  stop(): Promise<void>;
}

export type { ConnectorOffset };

/** What a request for a repair needs to know about its connector. */
export interface ConnectorKind {
  readonly type: 'source' | 'sink';
  readonly repairsTables: boolean;
  /** What a sink reads. */
  readonly subscription: readonly string[] | RegExp;
}

/** A table for which a source connector has stored an offset. */
export interface SourceTable {
  readonly connector: string;
  readonly table: string;
  /** Undefined in the offsets of earlier releases. */
  readonly topic: string | undefined;
  readonly isGone: boolean;
}

/**
 * Runs tasks in this process. The herder decides which tasks run here. All configurations are passed as they were
 * written, and the worker resolves the references to config providers in them.
 */
export interface Worker {
  plugins(): Promise<readonly PluginInfo[]>;
  /** Returns undefined for an unknown plugin. */
  settingsOf(plugin: string): Promise<readonly CheckedSetting[] | undefined>;
  /** Returns all errors of a connector's configuration at once. */
  validate(config: Properties): Promise<Validation>;
  /** Returns the complete configuration of each task, without resolved secrets. */
  taskConfigs(config: Properties): Promise<readonly Properties[]>;
  startTask(assignment: TaskAssignment): RunningTask;
  describe(config: Properties): Promise<ConnectorKind>;
  notes(connector: string): Notes;
  tables(connector: string): Promise<readonly SourceTable[]>;
  offsets(config: Properties): Promise<readonly ConnectorOffset[]>;
  /** The connector must be stopped. */
  alterOffsets(config: Properties, offsets: readonly ConnectorOffset[] | 'reset'): Promise<void>;
  /** Fences the transactional producers of the connector's previous tasks. */
  fence(config: Properties, taskCount: number): Promise<void>;
  /** Logs what a deleted connector leaves in the external system. */
  deleted(config: Properties): Promise<void>;
  close(): Promise<void>;
}
