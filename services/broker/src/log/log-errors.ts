import { DiskError } from '@naru/runtime';

export type StorageErrorCode =
  /** The disk failed. The log and its data directory accept no writes until the broker restarts (row 56, ATC '20). */
  | 'failed'
  /** The disk is full. Nothing was written and the log is unchanged. */
  | 'full'
  /** The object store cannot provide remote records now. The local log is not affected. */
  | 'remote'
  /** The log was closed or its topic was deleted. */
  | 'closed'
  /**
   * The log is damaged before its end. It must be repaired before it accepts appends or its replica becomes leader (row
   * 57).
   */
  | 'damaged'
  /** The directory of a new log belongs to a log whose name differs only in case. Nothing was changed. */
  | 'name-taken'
  /** The data directory belongs to another broker or cluster. */
  | 'foreign-directory'
  /** Two entries of `log.dirs` are the same directory, or one contains the other. */
  | 'duplicate-directory'
  /** A checkpoint or identity file has invalid content. */
  | 'unreadable';

/** A storage failure. `cause` is the underlying disk error. */
export class StorageError extends Error {
  override readonly name = 'StorageError';
  readonly code: StorageErrorCode;

  constructor(code: StorageErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** The reads of one file keep failing, or hang while its disk responds. This is damage to one log (row 82). */
export class UnreadableError extends DiskError {
  constructor(path: string, message: string) {
    super('io', path, message);
  }
}
