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
  /** The checkpointed high watermark, limited to the log. */
  highWatermarkOf(log: PartitionLog): number;
}
