import { within } from '@naru/runtime';
import type { Cluster } from '../../cluster/cluster.ts';
import type { OffsetToCommit } from '../../committed-offset.ts';
import type { ConsumerConfig } from '../../config.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import type { GroupHost } from './group-host.ts';
import type { SkippedCommits } from './skipped-commits.ts';

export interface ProcessedCommitsParts {
  readonly host: Pick<GroupHost, 'assignment' | 'processed' | 'drain'>;
  readonly commit: (offsets: readonly OffsetToCommit[], deadlineMs: number) => Promise<void>;
  /** Whether the consumer may commit, because it is a member of the group or has no subscription. */
  readonly mayCommit: () => boolean;
  readonly skipped: SkippedCommits;
  readonly signal: AbortSignal;
}

/** A waiting poll checks at most this often whether a commit is due. */
const commitCheckMs = 100;

/**
 * Commits the offsets of processed records automatically: every `auto.commit.interval.ms`, and before partitions are
 * revoked.
 */
export class ProcessedCommits {
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #parts: ProcessedCommitsParts;
  #nextAtMs: number;
  #isCommitting = false;

  constructor(cluster: Cluster, config: ConsumerConfig, parts: ProcessedCommitsParts) {
    this.#cluster = cluster;
    this.#config = config;
    this.#parts = parts;
    this.#nextAtMs = cluster.nowMs() + config['auto.commit.interval.ms'];
  }

  get isDue(): boolean {
    return this.#config['enable.auto.commit'] && !this.#isCommitting && this.#cluster.nowMs() >= this.#nextAtMs;
  }

  /** Returns the monotonic time of the next check. */
  commitIfDue(): number {
    if (this.isDue) void this.#commit();
    if (!this.#config['enable.auto.commit']) return Number.POSITIVE_INFINITY;
    return Math.max(this.#nextAtMs, this.#cluster.nowMs() + commitCheckMs);
  }

  /** If the commit fails, the new owner processes some records again. The failure must not stop the rebalance. */
  async beforeRevoke(partitions: readonly TopicPartition[], deadlineMs: number): Promise<void> {
    await until(this.#cluster, this.#parts.host.drain(partitions), deadlineMs);
    await this.commitLast(partitions, deadlineMs);
  }

  /** Commits the offsets that are processed at the time of the call. A failure is only logged. */
  async commitLast(partitions: readonly TopicPartition[], deadlineMs: number): Promise<void> {
    if (!this.#config['enable.auto.commit']) return this.#parts.skipped.commit(deadlineMs);
    const offsets = this.#parts.host.processed(partitions);
    if (offsets.length === 0) return;
    await this.#parts.commit(offsets, deadlineMs).catch((error: unknown) => {
      this.#warn(error, 'commit before revoking partitions failed');
    });
  }

  /** Offsets that cannot be committed now are part of the next commit. */
  async #commit(): Promise<void> {
    const { host, commit, mayCommit, signal } = this.#parts;
    this.#nextAtMs = this.#cluster.nowMs() + this.#config['auto.commit.interval.ms'];
    const offsets = host.processed(host.assignment());
    if (offsets.length === 0 || !mayCommit()) return;
    this.#isCommitting = true;
    try {
      await commit(offsets, this.#cluster.nowMs() + this.#config['default.api.timeout.ms']);
    } catch (error) {
      if (!signal.aborted) this.#warn(error, 'automatic commit failed');
    } finally {
      this.#isCommitting = false;
    }
  }

  #warn(error: unknown, what: string): void {
    this.#cluster.logger.warn({ err: error, group: this.#config['group.id'] }, what);
  }
}

/** Waits until the promise has settled, or until `deadlineMs`. */
export async function until(cluster: Cluster, promise: Promise<unknown>, deadlineMs: number): Promise<void> {
  await within({ runtime: cluster.runtime }, Math.max(0, deadlineMs - cluster.nowMs()), promise).catch(() => {});
}
