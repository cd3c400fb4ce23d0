import { isDeepStrictEqual } from 'node:util';
import { Alarm, within } from '@naru/runtime';
import { abortable } from '../../abortable.ts';
import type { ClientSends } from '../../client-sends.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { OffsetToCommit } from '../../committed-offset.ts';
import type { ConsumerConfig } from '../../config.ts';
import { CommitFailedError } from '../../errors.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import type { GroupHost } from './group-host.ts';
import type { SkippedCommits } from './skipped-commits.ts';

export interface ProcessedCommitsParts {
  readonly host: Pick<GroupHost, 'assignment' | 'processed' | 'drain'>;
  /** The commit takes its place in the order at once, and is sent when `ready` has resolved. */
  readonly commit: (offsets: readonly OffsetToCommit[], deadlineMs: number, ready?: Promise<void>) => Promise<void>;
  /** Whether the consumer may commit, because it is a member of the group or has no subscription. */
  readonly mayCommit: () => boolean;
  readonly skipped: SkippedCommits;
  readonly sends: ClientSends;
  readonly signal: AbortSignal;
}

/** The shortest interval while there is nothing to commit. */
const idleIntervalMs = 100;
/** How long pending sends may delay a rebalance or `close`. */
const lastSendsMs = 5_000;
const postponed = Symbol('postponed');

/**
 * Commits the offsets of finished records automatically: every `auto.commit.interval.ms` from the first poll on, and
 * before partitions are revoked. Each commit waits for the earlier sends of the client, which may be the results of its
 * records.
 */
export class ProcessedCommits {
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #parts: ProcessedCommitsParts;
  readonly #alarm: Alarm;
  #isStarted = false;
  /** Ends the wait of a periodic commit for sends. */
  #wait: AbortController | undefined;
  /** The failed sends after which the application has continued for a whole interval. */
  #acceptedFailures: number;
  #wasPostponed = false;
  #lastOffsets: readonly OffsetToCommit[] = [];

  constructor(cluster: Cluster, config: ConsumerConfig, parts: ProcessedCommitsParts) {
    this.#cluster = cluster;
    this.#config = config;
    this.#parts = parts;
    this.#acceptedFailures = parts.sends.failures;
    this.#alarm = new Alarm(cluster.runtime.clock, cluster.runtime.timers, (nowMs) => void this.#commit(nowMs));
    parts.signal.addEventListener('abort', () => {
      this.#alarm.close();
      this.giveWay();
    });
  }

  start(): void {
    if (this.#isStarted || !this.#config['enable.auto.commit']) return;
    this.#isStarted = true;
    this.#alarm.by(this.#cluster.nowMs() + this.#config['auto.commit.interval.ms']);
  }

  /** Called before any other commit, which must not queue behind one that waits for a stuck send. */
  giveWay(): void {
    this.#wait?.abort(postponed);
  }

  /** If the commit fails, the new owner processes some records again. The failure must not stop the rebalance. */
  async beforeRevoke(partitions: readonly TopicPartition[], deadlineMs: number): Promise<void> {
    await until(this.#cluster, this.#parts.host.drain(partitions), deadlineMs);
    await this.commitLast(partitions, deadlineMs);
  }

  /** Commits what was acknowledged since `beforeRevoke`, for example by the rebalance listener. */
  async afterListener(partitions: readonly TopicPartition[], deadlineMs: number): Promise<void> {
    const isNew = !isDeepStrictEqual(this.#parts.host.processed(partitions), this.#lastOffsets);
    if (isNew && this.#config['enable.auto.commit']) await this.commitLast(partitions, deadlineMs);
  }

  /** Commits the offsets that are finished at the time of the call. A failure is only logged. */
  async commitLast(partitions: readonly TopicPartition[], deadlineMs: number): Promise<void> {
    const { host, commit, skipped, sends } = this.#parts;
    if (!this.#config['enable.auto.commit']) return skipped.commit(deadlineMs);
    this.giveWay();
    const offsets = this.#isStarted ? host.processed(partitions) : [];
    this.#lastOffsets = offsets;
    if (offsets.length === 0) return;
    const settled = sends.settled()?.then(() => true);
    const check = (isSettled: boolean | undefined): void => {
      if (isSettled && sends.failures === this.#acceptedFailures) return;
      const state = isSettled ? 'has failed' : 'is still pending';
      throw new CommitFailedError(`a send of this client ${state}, so the records since the last commit are repeated`);
    };
    const limitMs = Math.min(lastSendsMs, (deadlineMs - this.#cluster.nowMs()) / 2);
    const ready = settled === undefined ? Promise.resolve(true) : within(this.#cluster, Math.max(0, limitMs), settled);
    await commit(offsets, deadlineMs, ready.then(check)).catch((error: unknown) => {
      this.#warn(error, 'the last commit of these partitions failed');
    });
  }

  /** Offsets that cannot be committed now are part of the next commit. */
  async #commit(nowMs: number): Promise<void> {
    const { host, commit, mayCommit, signal } = this.#parts;
    const offsets = mayCommit() ? host.processed(host.assignment()) : [];
    try {
      if (offsets.length > 0) await commit(offsets, nowMs + this.#config['default.api.timeout.ms'], this.#afterSends());
    } catch (error) {
      if (error !== postponed && !signal.aborted) this.#warn(error, 'automatic commit failed');
    }
    const intervalMs = Math.max(this.#config['auto.commit.interval.ms'], offsets.length > 0 ? 0 : idleIntervalMs);
    this.#alarm.by((this.#wasPostponed ? this.#cluster.nowMs() : nowMs) + intervalMs);
  }

  /** After a failed send, the application gets one interval in which to end. Constant failures stop no more commits. */
  async #afterSends(): Promise<void> {
    const { sends } = this.#parts;
    this.#wait = new AbortController();
    const settled = sends.settled();
    if (settled !== undefined) await abortable(settled, this.#wait.signal);
    this.#wasPostponed = !this.#wasPostponed && sends.failures !== this.#acceptedFailures;
    if (this.#wasPostponed) throw postponed;
    this.#acceptedFailures = sends.failures;
  }

  #warn(error: unknown, what: string): void {
    this.#cluster.logger.warn({ err: error, group: this.#config['group.id'] }, what);
  }
}

/** Waits until the promise has settled, or until `deadlineMs`. */
export async function until(cluster: Cluster, promise: Promise<unknown>, deadlineMs: number): Promise<void> {
  await within({ runtime: cluster.runtime }, Math.max(0, deadlineMs - cluster.nowMs()), promise).catch(() => {});
}
