import { StoreError } from '@naru/runtime';

/**
 * - `foreign-directory`: the directory belongs to another node or another cluster.
 * - `corrupt`: the data on the disk is inconsistent. It must be replaced by that of the other nodes, not repaired by
 *   truncating the log (row 57).
 * - `storage-failed`: a write or sync failed at run time; this process cannot continue (row 56).
 */
export type QuorumErrorCode = 'foreign-directory' | 'corrupt' | 'storage-failed';

export class QuorumError extends Error {
  override readonly name = 'QuorumError';
  readonly code: QuorumErrorCode;

  constructor(code: QuorumErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Returns whether the error reports damaged files, as opposed to a disk failure that may be transient. */
export function isDamage(error: unknown): error is QuorumError | StoreError {
  return (error instanceof QuorumError || error instanceof StoreError) && error.code === 'corrupt';
}
