import type { LogConfig } from '../log/log-config.ts';
import type { PartitionLog } from '../log/partition-log.ts';

export interface LogIdentity {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
}

/**
 * The storage operations that replication needs. `start/storage.ts` implements them with the log manager, which owns
 * the logs.
 */
export interface LogStore {
  /**
   * Opens the log of this topic id, or creates it. A directory of the same name that belongs to another topic id is
   * quarantined (row 18).
   */
  open(identity: LogIdentity, config: LogConfig): Promise<PartitionLog>;
  /** Whether the data directory of the log has failed. The log is then closed and cannot be opened. */
  isOffline?(identity: LogIdentity): boolean;
  /** Closes the log and quarantines it for analysis, so that `open` creates an empty one (rows 57, 58). */
  quarantine(identity: LogIdentity): Promise<void>;
  /** Copies the records from `offset` on into a quarantined directory before they are truncated; returns its path. */
  quarantineEnd(log: PartitionLog, offset: number): Promise<string>;
  /**
   * Deletes the log permanently. This is allowed only after the deletion of the topic id, or the removal of this
   * replica, has been committed (row 58).
   */
  delete(identity: LogIdentity): Promise<void>;
  /** The checkpointed high watermark, limited to the log. */
  highWatermarkOf(log: PartitionLog): number;
}
