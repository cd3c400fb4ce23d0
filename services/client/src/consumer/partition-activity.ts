import type { Mark } from './partition-progress.ts';

/**
 * The assigned partitions that have work for a poll or for the fetcher, so that idle partitions cost nothing. A
 * partition adds itself when its state changes. The reader of a set removes the partitions that it has finished.
 */
export class PartitionActivity<State> {
  /** Partitions that may have records or an error for the application, in the order in which they are served. */
  readonly readable = new Set<State>();
  /** Replaces `toCommit` until the next read, after the application has moved the position or committed beyond it. */
  readonly pinned = new Map<State, Mark | undefined>();
  /** Partitions that may be in no fetch session. */
  readonly unfetched = new Set<State>();
  /** The sum over all partitions. */
  bufferedBytes = 0;

  delete(state: State): void {
    this.readable.delete(state);
    this.pinned.delete(state);
    this.unfetched.delete(state);
  }
}
