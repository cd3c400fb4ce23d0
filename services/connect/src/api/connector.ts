import type { Client, ClientLogger, Producer, TopicPartition } from '@naru/client';
import type { Configurable, PluginConfig, PluginSettings, Properties } from './plugin.ts';
import type {
  RemovedPartition,
  SinkRecord,
  SourceFields,
  SourcePosition,
  SourceRecord,
  TopicOffset,
} from './record.ts';
import type { SourceRepairs } from './repairs.ts';
import type { Warnings } from './warnings.ts';

/** A result or a promise of it. */
export type Awaitable<T> = T | Promise<T>;

/** The time of the worker. A connector that uses no other clock can be tested in simulated time. */
export interface TaskClock {
  /** Milliseconds since 1970. The value may jump, so use it only for timestamps. */
  wallMs(): number;
  /** Milliseconds since an arbitrary origin, for durations. */
  monotonicMs(): number;
  /** Resolves after the delay. Rejects when the task's `signal` is aborted. */
  sleep(delayMs: number): Promise<void>;
  /** Calls a function after the delay, unless the timer is cancelled or the task's `signal` is aborted first. */
  after(delayMs: number, callback: () => void): TaskTimer;
  /** Await this in a long computation. Every few milliseconds, it lets heartbeats and other tasks run. */
  yield(): Awaitable<void>;
}

/** A pending call of `TaskClock.after`. */
export interface TaskTimer {
  /** Prevents the call. */
  cancel(): void;
}

/** What every task receives. */
export interface TaskContext<Config> {
  /** The connector's settings, with the overrides of `tasks` for this task. */
  readonly config: Config;
  /** The same settings as text, including those with one of the connector's `prefixes`. */
  readonly properties: Properties;
  /** The name of the connector. */
  readonly connector: string;
  /** The number of this task, from 0. */
  readonly task: number;
  /** The number of tasks of the connector. */
  readonly taskCount: number;
  /** Aborted after the last commit of a stopping task, or if that takes too long. Pass it to calls that wait. */
  readonly signal: AbortSignal;
  /** The source of time and of delays. */
  readonly clock: TaskClock;
  /** Writes to the worker's log. The values of secret settings are removed. */
  readonly log: ClientLogger;
  /** A client of the worker's cluster. The worker closes it. */
  readonly client: Client;
  /** Sets a gauge of this task, which is exported as `naru_connect_task_NAME`. */
  gauge(name: string, value: number): void;
  /** The warnings in the connector's status. */
  readonly warnings?: Warnings;
}

/** What a sink task receives. */
export interface SinkContext<Config> extends TaskContext<Config> {
  /** Handles records that the target system refuses. */
  readonly errors: {
    /**
     * Skips the record and writes it to the dead letter queue if `errors.tolerance` is `all`. Otherwise it throws, and
     * the task fails without committing the record's offset. It also throws in a stopping task.
     */
    report(record: SinkRecord, error: unknown): void;
    /** Resolves when all dead letters and gaps so far are stored. Await it before storing offsets in the target. */
    flush(): Promise<void>;
  };
  /** Commits offsets after the current call instead of at the next `offset.flush.interval.ms`. */
  requestCommit(): void;
}

/** A partition that a sink task receives. */
export interface AssignedPartition extends TopicPartition {
  /** Distinguishes the topic from an earlier one of the same name. Undefined if the brokers have no topic ids. */
  readonly topicId?: string | undefined;
}

/** The next offset to read, with the topic id that was stored with it. The task fails if the topic has another id. */
export interface TargetOffset extends AssignedPartition, TopicOffset {}

/** A running sink task. The worker never overlaps the calls of its methods. None of them may be a generator. */
export interface SinkTask {
  /**
   * Whether the records of a failed call can be delivered again without creating duplicates. Otherwise, the worker
   * delivers them one by one after a permanent error, so that further restarts do not repeat those before the cause.
   */
  readonly isRepeatable?: boolean;
  /**
   * For tasks with `flush`: whether the buffered records survive a `RetriableError` of `put`, `idle` or `flush`, so
   * that only that call is repeated. Otherwise the task is replaced, and the records that no `flush` has confirmed are
   * delivered again.
   */
  readonly keepsRecords?: boolean;
  /** The number of consumed records for each `put`, at most. By default, it adapts to the duration of the calls. */
  readonly recordsPerPut?: number | undefined;
  /**
   * Writes one or more records, which are in order for each partition. Unless the task has `flush`, their offsets may
   * be committed when the promise resolves. After a `RetriableError`, it is called again with the same records,
   * which have their original content again. For a task that buffers, see `keepsRecords`.
   */
  put(records: readonly SinkRecord[]): Awaitable<void>;
  /**
   * For tasks that buffer. Called before each commit. It either makes all records durable and returns nothing, or
   * returns the next offset to read for each partition that may be committed. An offset beyond the delivered records
   * is lowered to their end.
   */
  flush?(): Awaitable<void> | Awaitable<readonly TopicOffset[] | undefined>;
  /** Called about once per second while no records arrive, for example to close a file on time. */
  idle?(): Awaitable<void>;
  /** Called for newly assigned partitions. If the target system stores offsets, return the next offsets to read. */
  open?(partitions: readonly AssignedPartition[]): Awaitable<void> | Awaitable<readonly TargetOffset[] | undefined>;
  /** Called after the last commit of revoked or lost partitions. Discard their records, which may arrive again. */
  close?(partitions: readonly TopicPartition[]): Awaitable<void>;
  /** Releases all resources. Also called after a failure. */
  stop?(): Awaitable<void>;
}

/** Ends the current transaction of a source whose `transaction.boundary` is `connector`. Otherwise it has no effect. */
export const transaction = {
  /** Commits the records that were yielded since the previous boundary. */
  commit: 'commit',
  /** Discards these records. */
  abort: 'abort',
} as const;

/** One item of a source. */
export type SourceItem =
  | SourceRecord
  | SourcePosition
  | RemovedPartition
  | (typeof transaction)[keyof typeof transaction];

/** What a source task receives. */
export interface SourceContext<Config> extends TaskContext<Config> {
  /** The stored source offsets of the connector. */
  readonly offsets: {
    /** Returns a copy of the offset that was stored for a source partition when the task started. */
    get(partition: SourceFields): SourceFields | undefined;
    /** Registers a function that is called when an offset is stored and all records before it are acknowledged. */
    onCommitted(listener: (position: SourcePosition) => Awaitable<void>): void;
  };
  /** Handles input that cannot be turned into a record. */
  readonly errors: {
    /** Logs and counts the error if `errors.tolerance` is `all`. Otherwise it throws, and the task fails. */
    report(error: unknown): void;
  };
  /** Stores offsets as soon as the yielded records are acknowledged instead of at `offset.flush.interval.ms`. */
  requestCommit(): void;
  /** The settings that the worker and the connector give the task's producer. @internal */
  readonly producerSettings?: Properties;
  /** Chooses the codecs of the task's producer. @internal */
  readonly producer?: Pick<Producer, 'compress'>;
  /** Set for a connector with `repairsTables`. */
  readonly repairs?: SourceRepairs | undefined;
}

/** What sinks and sources have in common. */
export interface ConnectorDefinition<S extends PluginSettings> extends Configurable<S> {
  /**
   * Divides the work among at most `max` tasks, and returns the settings that differ for each task. By default, a sink
   * has `max` tasks and a source has one.
   */
  tasks?(config: PluginConfig<S>, max: number): Awaitable<readonly Partial<PluginConfig<S>>[]>;
  /** Values of common settings, such as `value.converter`, for configurations that do not set them. */
  readonly defaults?: Properties;
  /** Describes what remains in the external system after the connector is deleted. The worker logs the text. */
  leftBehind?(config: PluginConfig<S>): string | undefined;
}

/** The argument of `sink`. */
export interface SinkDefinition<S extends PluginSettings = PluginSettings> extends ConnectorDefinition<S> {
  /** Starts a task. */
  start(context: SinkContext<PluginConfig<S>>): Awaitable<SinkTask>;
  /** Deletes the offsets that the target system stores. Called before an operator changes or resets these offsets. */
  forgetOffsets?(
    config: PluginConfig<S>,
    connector: string,
    partitions: readonly TopicPartition[],
    properties: Properties,
  ): Awaitable<void>;
}

/** The argument of `source`. */
export interface SourceDefinition<S extends PluginSettings = PluginSettings> extends ConnectorDefinition<S> {
  /**
   * Runs a task. The worker requests the next item only when its producer has room. An array is one poll, and is much
   * cheaper than its items one by one. The source may reuse its objects when the worker requests the next item.
   * After an error, the worker calls `read` again with the stored offsets.
   */
  read(context: SourceContext<PluginConfig<S>>): AsyncIterable<SourceItem | readonly SourceItem[]>;
  /** Whether reading from a stored offset yields exactly the records after it, as exactly-once delivery requires. */
  supportsExactlyOnce?(config: PluginConfig<S>): boolean;
  /** Settings of the producer that the worker's and the connector's replace. @internal */
  readonly producerDefaults?: Properties;
  /** Whether `read` yields `transaction.commit`. */
  readonly definesTransactions?: boolean;
  /**
   * Whether tasks obey `repairs.requests`. Each table then has a source partition with the field `table`. Its offset
   * has the result of `repairs.routeOf` in `__topic`, and `gone: true` if the table is no longer read.
   */
  readonly repairsTables?: boolean;
}

/** A sink connector. */
export interface SinkConnector<S extends PluginSettings = PluginSettings> extends SinkDefinition<S> {
  /** The kind of connector. */
  readonly type: 'sink';
}

/** A source connector. */
export interface SourceConnector<S extends PluginSettings = PluginSettings> extends SourceDefinition<S> {
  /** The kind of connector. */
  readonly type: 'source';
}

/** A sink or a source. */
export type Connector = SinkConnector | SourceConnector;

/** Defines a connector that writes records to an external system. */
export function sink<const S extends PluginSettings>(definition: SinkDefinition<S>): SinkConnector<S> {
  return { ...definition, type: 'sink' };
}

/** Defines a connector that reads records from an external system. */
export function source<const S extends PluginSettings>(definition: SourceDefinition<S>): SourceConnector<S> {
  return { ...definition, type: 'source' };
}
