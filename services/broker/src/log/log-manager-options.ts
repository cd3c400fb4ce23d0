import type { Logger } from '@naru/observability';
import type { Runtime } from '@naru/runtime';
import type { CleanerSettings } from './compaction/cleaner.ts';
import type { LogConfig } from './log-config.ts';
import type { StorageError } from './log-errors.ts';
import type { LogDamage } from './log-types.ts';
import type { PartitionLog } from './partition-log.ts';

export interface LogManagerOptions {
  readonly runtime: Pick<Runtime, 'disk' | 'clock' | 'timers' | 'random' | 'workers'>;
  readonly logger: Logger;
  /** `log.dirs`, at least one. */
  readonly directories: readonly string[];
  readonly brokerId: number;
  readonly clusterId: string;
  /** The configuration of logs that are opened before the configuration of their topic is known. */
  readonly defaultConfig: LogConfig;
  /** The memory in which all logs together cache their newest batches, in bytes. */
  readonly tailBytesMax: number;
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
  /** Settings of the log cleaner. Without them, compacted logs are never cleaned. */
  readonly cleaner?: CleanerSettings;
  /** Returns the high watermark of a log, or undefined if it is unknown. Retention deletes nothing above it. */
  readonly highWatermarkOf: (log: PartitionLog) => number | undefined;
  /** Whether all replicas of a log are in the ISR. By default, a log is assumed to be the only replica. */
  readonly isFullyReplicated?: (log: PartitionLog) => boolean;
  /**
   * Called when a log has failed, or a data directory if `log` is undefined. The broker must stop using the directory
   * (row 56).
   */
  readonly onFailure: (log: PartitionLog | undefined, error: StorageError) => void;
  readonly onDamage?: (log: PartitionLog, damage: LogDamage) => void;
}

export interface NewLog {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly config: LogConfig;
}
