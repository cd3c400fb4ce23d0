import type { Properties } from '../api/plugin.ts';
import { type Entry, isObject, type LogState } from './state-log.ts';

export type TargetState = 'STARTED' | 'PAUSED' | 'STOPPED';

/** The tasks of a connector. */
export interface TaskSet {
  readonly configs: readonly Properties[];
  /** The offset of the entry that committed them. */
  readonly version: number;
}

export interface Restart {
  readonly connector: string;
  readonly includeTasks: boolean;
  readonly onlyFailed: boolean;
  /** Set if only this task restarts. */
  readonly task?: number | undefined;
}

const keyFormat = /^(connector|task|commit|target-state|restart-connector|tasks-fencing|logger-cluster)-(.+)$/s;
const noTasks: TaskSet = { configs: [], version: -1 };

/** The entries of the config topic, in Kafka Connect's format. */
export const configEntries = {
  connector: (name: string, properties: Properties): Entry => [`connector-${name}`, { properties }],
  target: (name: string, state: TargetState): Entry => [
    `target-state-${name}`,
    { state: state === 'STOPPED' ? 'PAUSED' : state, 'state.v2': state },
  ],
  restart: ({ connector, includeTasks, onlyFailed, task }: Restart): Entry => [
    `restart-connector-${connector}`,
    { 'include-tasks': includeTasks, 'only-failed': onlyFailed, task },
  ],
  fencing: (name: string, taskCount: number): Entry => [`tasks-fencing-${name}`, { 'task-count': taskCount }],
  logLevel: (level: string): Entry => ['logger-cluster-root', { level }],
  /** Tasks that no longer exist are deleted, so that compaction removes their passwords. */
  tasks: (name: string, configs: readonly Properties[], previous: TaskSet): Entry[] => [
    ...configs.map((properties, task): Entry => [`task-${name}-${task}`, { properties }]),
    [`commit-${name}`, { tasks: configs.length }],
    ...previous.configs.map((_, task): Entry => [`task-${name}-${task}`, null]).slice(configs.length),
  ],
  /** The fencing entry remains, because a new connector with this name has the same transactional ids. */
  deletion: (name: string, previous: TaskSet): Entry[] => [
    ...['connector', 'target-state', 'commit', 'restart-connector'].map((kind): Entry => [`${kind}-${name}`, null]),
    ...previous.configs.map((_, task): Entry => [`task-${name}-${task}`, null]),
  ],
};

/** The contents of the config topic. After compaction, the entries of a connector may come in any order. */
export class ConfigState implements LogState {
  readonly connectors = new Map<string, Properties>();
  /** The number of tasks that may have a transactional producer, and the offset of that entry. */
  readonly fencings = new Map<string, { readonly taskCount: number; readonly offset: number }>();
  /** The offset of the last entry that changed any set of tasks. */
  tasksVersion = -1;
  /** Receives the entries that are requests and not state. It is set after the old entries have been read. */
  requests: { restart(restart: Restart): void; logLevel(level: string): void } | undefined;
  readonly #targets = new Map<string, TargetState>();
  readonly #tasks = new Map<string, TaskSet>();
  readonly #uncommitted = new Map<string, Map<number, Properties>>();

  targetOf(name: string): TargetState {
    return this.#targets.get(name) ?? 'STARTED';
  }

  tasksOf(name: string): TaskSet {
    return (this.connectors.has(name) && this.#tasks.get(name)) || noTasks;
  }

  /** Whether a write of tasks was interrupted. Compaction then removes tasks that new workers need. */
  isIncomplete(name: string): boolean {
    return this.#uncommitted.has(name);
  }

  /** Whether the producers of all earlier tasks have been fenced. */
  isFenced(name: string): boolean {
    return (this.fencings.get(name)?.offset ?? -1) >= this.tasksOf(name).version;
  }

  apply(key: string, value: unknown, offset: number): void {
    // Java's workers sign their internal requests with this key. These workers send no such requests.
    if (key === 'session-key') return;
    const [, kind, name = ''] = keyFormat.exec(key) ?? [];
    if (kind === undefined) throw new TypeError('the key is unknown');
    if (isObject(value)) this.#set(kind, name, value, offset);
    else if (value !== null) throw new TypeError('the value is not an object');
    else if (kind === 'target-state') this.#targets.delete(name);
    else if (kind === 'connector') {
      for (const map of [this.connectors, this.#targets, this.#tasks, this.#uncommitted]) map.delete(name);
      this.tasksVersion = offset;
    }
  }

  #set(kind: string, name: string, value: Record<string, unknown>, offset: number): void {
    if (kind === 'connector') {
      const properties = propertiesOf(value);
      if (!this.connectors.has(name) && this.#tasks.has(name)) this.tasksVersion = offset;
      this.connectors.set(name, properties);
    } else if (kind === 'task') {
      const [, connector = '', task] = /^(.+)-(\d+)$/s.exec(name) ?? [];
      const tasks = this.#uncommitted.get(connector) ?? new Map<number, Properties>();
      this.#uncommitted.set(connector, tasks.set(countOf(Number(task)), propertiesOf(value)));
    } else if (kind === 'commit') {
      this.#commit(name, countOf(value.tasks), offset);
    } else if (kind === 'target-state') {
      const state = value['state.v2'] ?? value.state;
      if (state !== 'STARTED' && state !== 'PAUSED' && state !== 'STOPPED') throw new TypeError('the state is unknown');
      this.#targets.set(name, state);
    } else if (kind === 'tasks-fencing') {
      this.fencings.set(name, { taskCount: countOf(value['task-count']), offset });
    } else if (kind === 'restart-connector') {
      this.requests?.restart({
        connector: name,
        includeTasks: value['include-tasks'] === true,
        onlyFailed: value['only-failed'] === true,
        task: value.task === undefined ? undefined : countOf(value.task),
      });
    } else this.requests?.logLevel(String(value.level));
  }

  #commit(name: string, count: number, offset: number): void {
    const written = this.#uncommitted.get(name) ?? new Map<number, Properties>();
    const configs: Properties[] = [];
    while (configs.length < count && written.has(configs.length))
      configs.push(written.get(configs.length) as Properties);
    this.#tasks.set(name, { configs: configs.length === count ? configs : [], version: offset });
    this.#uncommitted.delete(name);
    this.tasksVersion = offset;
  }
}

function propertiesOf({ properties }: Record<string, unknown>): Properties {
  // Java's workers store settings with null values.
  const entries = isObject(properties) ? Object.entries(properties).filter(([, text]) => text !== null) : undefined;
  if (!entries?.every(([, text]) => typeof text === 'string')) throw new TypeError('the properties are not text');
  return Object.fromEntries(entries) as Properties;
}

function countOf(value: unknown): number {
  if (!Number.isSafeInteger(value) || (value as number) < 0) throw new TypeError('a number is missing or negative');
  return value as number;
}
