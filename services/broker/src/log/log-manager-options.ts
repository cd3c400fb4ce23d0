import type { Logger } from '@naru/observability';
import type { ByteLimit, Runtime } from '@naru/runtime';
import type { CleanerSettings, CompactionPermit } from './compaction/cleaner.ts';
import type { DirectoryGuard } from './directories/directory-guard.ts';
import type { LogConfig } from './log-config.ts';
import type { StorageError } from './log-errors.ts';
import type { LogMemory } from './log-memory.ts';
import type { LogDamage } from './log-types.ts';
import type { PartitionLog } from './partition-log.ts';

export interface LogManagerOptions {
  readonly runtime: Pick<Runtime, 'disk' | 'clock' | 'timers' | 'random' | 'workers'>;
  readonly logger: Logger;
  /** `log.dirs`, at least one. */
  readonly directories: readonly string[];
  /** Required with more than one directory. */
  readonly several?: SeveralDirectories | undefined;
  /** Consulted at startup if a directory was added, lost or is offline. */
  readonly cluster?: {
    /** The directory id with which this broker last registered. */
    registeredId(): Promise<string | undefined>;
    assignedLogs(): Promise<readonly AssignedLog[]>;
  };
  readonly brokerId: number;
  readonly clusterId: string;
  /** The configuration of logs that are opened before the configuration of their topic is known. */
  readonly defaultConfig: LogConfig;
  /** The memory in which all logs together cache their newest batches, in bytes. */
  readonly tailBytesMax: ByteLimit;
  /** The memory for the deferred appends of all logs. The default is `tailBytesMax`. */
  readonly deferredBytesMax?: ByteLimit;
  /** `log.journal.bytes`. */
  readonly journalBytes: number;
  /**
   * The interval at which logs are flushed and recovery points are written, in milliseconds
   * (`log.flush.offset.checkpoint.interval.ms`).
   */
  readonly checkpointIntervalMs: number;
  /** `log.retention.check.interval.ms`. */
  readonly retentionIntervalMs: number;
  /**
   * `producer.id.expiration.ms`: how long the state of an inactive idempotent producer is kept. The default is one day.
   */
  readonly producerIdExpirationMs?: number;
  readonly memory?: LogMemory;
  /** Settings of the log cleaner. Without them, compacted logs are never cleaned. */
  readonly cleaner?: CleanerSettings;
  /** Whether a coordinator replays the logs of the topic. See `StateCleaning`. */
  readonly isStateTopic?: (topic: string) => boolean;
  /** Returns the high watermark of a log, or undefined if it is unknown. The cleaner stays below it. */
  readonly highWatermarkOf: (log: PartitionLog) => number | undefined;
  /** Returns undefined while the broker starts. Nothing expires and nothing is compacted until then. */
  readonly gate: () => CleanupGate | undefined;
  /** Called when the last usable data directory, or a log in it, has failed. The broker must stop (row 56). */
  readonly onFailure: (log: PartitionLog | undefined, error: StorageError) => void;
  readonly onDamage?: (log: PartitionLog, damage: LogDamage) => void;
}

/** Decides what the periodic tasks remove. Implemented by `StartGate`. */
export interface CleanupGate {
  /** The time that a second clock has reached, in milliseconds. */
  agreedMs(): number;
  /** Throws `StorageError`. */
  applyRetention(log: PartitionLog): Promise<void>;
  /** Undefined if the log must not be compacted now. */
  compactionOf(log: PartitionLog): CompactionPermit | undefined;
}

export interface SeveralDirectories {
  /** One for each directory. `runtime.disk` passes its calls through them. */
  readonly guards: readonly DirectoryGuard[];
  /** Whether the disk is full or does not respond. */
  isImpaired(path: string): boolean;
  isNearlyFull(path: string): boolean;
  /** `cordoned.log.dirs`. */
  isCordoned(path: string): boolean;
  /** `replica.alter.log.dirs.io.max.bytes.per.second`. */
  moveBytesPerSecond(): number;
  /** Called when these replicas have gone offline. */
  onOffline(logs: readonly LogName[]): void;
}

export interface LogName {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

export interface NewLog extends LogName {
  readonly config: LogConfig;
}

/** A replica of this broker whose partition has had a leader, and may therefore have records. */
export interface AssignedLog extends LogName {
  /** The broker epoch with which the replica is in the ISR or the ELR, or -1. */
  readonly memberEpoch: number;
}
