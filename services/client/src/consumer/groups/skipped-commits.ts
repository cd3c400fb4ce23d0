import type { Cluster } from '../../cluster/cluster.ts';
import type { OffsetToCommit } from '../../committed-offset.ts';
import type { GroupHost } from './group-host.ts';

export interface SkippedCommitsParts {
  readonly host: Pick<GroupHost, 'skipped' | 'wake'>;
  readonly commit: (offsets: readonly OffsetToCommit[], deadlineMs: number) => Promise<void>;
  /** Whether the application commits by itself, and none of its commits is pending. */
  readonly mayCommit: () => boolean;
  /** Whether the group guarantees that no other consumer commits these partitions. */
  readonly isOwner: () => boolean;
}

const intervalMs = 200;
const retryMs = 5_000;
const timeoutMs = 30_000;

/**
 * Moves manually committed offsets over the transaction markers and aborted records that follow them. The application
 * never receives those offsets, so it has no occasion to commit them, and the group's lag would stay above 0. Such a
 * commit does not change which records the next reader receives.
 */
export class SkippedCommits {
  readonly #cluster: Cluster;
  readonly #parts: SkippedCommitsParts;
  #hasApplicationCommitted = false;
  #isCommitting = false;
  #nextAtMs = 0;

  constructor(cluster: Cluster, parts: SkippedCommitsParts) {
    this.#cluster = cluster;
    this.#parts = parts;
  }

  /**
   * Whether records must wait. An application that has not committed yet may commit in transactions, and this commit
   * must not arrive after one of those.
   */
  get holdsRecords(): boolean {
    return this.#isCommitting && !this.#hasApplicationCommitted;
  }

  /** Called when a commit of the application has succeeded. */
  onApplicationCommit(): void {
    this.#hasApplicationCommitted = true;
    this.#parts.host.wake();
  }

  /** Returns the monotonic time of the next check. */
  commitIfDue(): number {
    if (this.#offsets().length === 0) return Number.POSITIVE_INFINITY;
    const nowMs = this.#cluster.nowMs();
    if (nowMs >= this.#nextAtMs) void this.commit(nowMs + timeoutMs);
    return this.#nextAtMs;
  }

  /** A failure only leaves the lag as it was, so it is not reported to the application. */
  async commit(deadlineMs: number): Promise<void> {
    const offsets = this.#offsets();
    if (offsets.length === 0) return;
    this.#isCommitting = true;
    this.#nextAtMs = this.#cluster.nowMs() + intervalMs;
    try {
      await this.#parts.commit(offsets, deadlineMs);
    } catch (error) {
      this.#nextAtMs = this.#cluster.nowMs() + retryMs;
      this.#cluster.logger.debug({ err: error }, 'the offsets of transaction markers were not committed');
    }
    this.#isCommitting = false;
    this.#parts.host.wake();
  }

  #offsets(): OffsetToCommit[] {
    const { host, mayCommit, isOwner } = this.#parts;
    const hasCommitted = this.#hasApplicationCommitted;
    return mayCommit() && (hasCommitted || isOwner()) ? host.skipped(hasCommitted) : [];
  }
}
