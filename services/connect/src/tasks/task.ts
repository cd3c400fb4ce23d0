import { type Client, type ClientLogger, RetriableError as RetriableClientError } from '@naru/client';
import type { Lifetime } from '@naru/client/internal';
import type { TaskContext } from '../api/connector.ts';
import { ConnectError, RetriableError } from '../api/errors.ts';
import type { Properties } from '../api/plugin.ts';
import type { Warning } from '../api/warnings.ts';
import type { StoredOffset } from '../offsets/store.ts';
import type { ClientSettings } from '../plugins/clients.ts';
import type { Plan } from '../plugins/plan.ts';
import type { Secrets } from '../plugins/secrets.ts';
import type { GapChanges } from '../repairs/gap-list.ts';
import type { Notes, StoredRequest } from '../repairs/notes.ts';
import type { Environment } from '../worker/environment.ts';
import type { Control } from './control.ts';

/** Positions in `TaskSpec.counters`. */
export const counter = {
  read: 0,
  written: 1,
  errors: 2,
  skipped: 3,
  retries: 4,
  deadLetters: 5,
  commits: 6,
  /** Commits that have changed an offset. */
  advances: 7,
  /** Records that the task has added to topics. */
  produced: 8,
  /** Records that a sink has received and may not have made durable. */
  uncommitted: 9,
  /** Commits that have ended well, including those that had nothing to store. */
  settled: 10,
  /** Rounds of a sink's loop in which no record waited. */
  idleRounds: 11,
} as const;

/** What a thread needs to run a task. */
export interface TaskSpec {
  readonly connector: string;
  readonly task: number;
  readonly taskCount: number;
  readonly config: Properties;
  /** Shared memory, so that the main thread reads the counts without messages. */
  readonly counters: Float64Array;
  /** The number of uncommitted records of a sink whose previous run has ended with a permanent error. */
  readonly suspects?: number;
}

/** `started` and `paused` confirm the task's state. `delivered` is the first success after a start or retry. */
export type TaskEvent = 'started' | 'paused' | 'delivered';

/** A partition of a sink whose records wait at a commit. */
export interface WaitingPartition {
  /** Names the partition and its offset, so it changes when the partition advances. */
  readonly place: string;
  /** Whether the sink has received the records. */
  readonly isHeld: boolean;
}

/** What a task asks of the main thread. Arguments and results can be copied between threads. */
export interface TaskHost {
  log(level: keyof ClientLogger, fields: object, message: string): void;
  onEvent(event: TaskEvent): void;
  /** The task repeats a call after a transient failure. */
  onRetry(trace: string): void;
  /** `holdMs` is how long the sink may hold records. */
  onWaiting(partitions: readonly WaitingPartition[], holdMs: number): void;
  onTopic(topic: string): void;
  onGauge(name: string, value: number): void;
  confirm(): Promise<void>;
  readOffsets(): Promise<readonly StoredOffset[]>;
  writeOffsets(offsets: readonly StoredOffset[]): Promise<void>;
  readNotes(): ReturnType<Notes['read']>;
  setWarning(id: string, warning: Warning | null): Promise<boolean>;
  changeGaps(id: string, changes: GapChanges, isOfSink: boolean): Promise<void>;
  setPartitions(topic: string, count: number, ifGrown: Warning): Promise<boolean>;
  adoptReadableKeys(hasOffsets: boolean): Promise<boolean>;
  otherOwners(resource: string, isTaken: boolean): Promise<string[]>;
  deleteRequests(requests: readonly StoredRequest[]): Promise<void>;
}

export interface TaskFailure {
  /** Has no secrets, and its stack includes the causes. */
  readonly error: Error;
  /** Whether the task restarts. `limited` is subject to `errors.restart.max`. */
  readonly restart: 'always' | 'limited' | 'never';
  /** Whether a record has caused the failure. The message then identifies the record. */
  readonly isOfRecord?: boolean;
}

export type TaskCommand = 'pause' | 'resume' | 'resetTopics' | 'stop';

/** A task from one start to its stop or failure. */
export interface TaskRun {
  /** Never rejects, and resolves within `task.shutdown.graceful.timeout.ms` after `stop` or a failure. */
  readonly ended: Promise<TaskFailure | undefined>;
  command(command: TaskCommand): void;
}

/** What the parts of a running task share. */
export interface TaskScope<P extends Plan = Plan> {
  readonly spec: TaskSpec;
  readonly plan: P;
  readonly host: TaskHost;
  readonly control: Control;
  readonly lifetime: Lifetime;
  readonly environment: Environment;
  readonly secrets: Secrets;
  readonly log: ClientLogger;
  readonly client: Client;
  readonly context: TaskContext<Plan['config']>;
  count(index: (typeof counter)[keyof typeof counter], amount?: number): void;
  /** Resolves when the reported gaps are stored. Offsets wait for it, or a crash could hide a loss. */
  storeGaps(): Promise<void>;
  /** Announces a topic unless it has been announced. */
  useTopic(topic: string): void;
}

/** Outages of the brokers slow a task down instead of failing it, which would write records twice. */
export const patientProducer = { 'delivery.timeout.ms': 2 ** 31 - 1, 'max.block.ms': 2 ** 30 } as const;

export function sinkGroupId(connector: string, clients: ClientSettings): string {
  return clients.consumer['group.id'] ?? `connect-${connector}`;
}

export function transactionalId({ groupId }: Environment, connector: string, task: number): string {
  return `${groupId}-${connector}-${task}`;
}

/** Also compares the name, because a plugin may have its own copy of the class. */
export function isRetriable(error: unknown): boolean {
  if (error instanceof RetriableError || error instanceof RetriableClientError) return true;
  return error instanceof Error && error.name === 'RetriableError';
}

/** A failure after which an automatic restart would do harm. */
export class FinalError extends ConnectError {}

/** A record has failed, and `errors.tolerance` does not allow to skip it. */
export class RecordFailure extends ConnectError {}

/** The delay before the first retry of an operation, and before the first restart of a task. */
export const firstRetryMs = 250;
