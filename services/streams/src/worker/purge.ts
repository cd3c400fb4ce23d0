import { type Admin, AuthorizationError, type OffsetToCommit, type TopicPartition } from '@naru/client';
import type { ActiveTask } from './active-task.ts';
import type { ThreadContext } from './thread-context.ts';

type End = TopicPartition & { readonly offset: bigint | number | undefined };

/** How often records are deleted, as in Java. */
const intervalMs = 30_000;

/**
 * Deletes what is no longer needed from the internal topics that have no retention time: the processed records of
 * repartition topics, and the expired rows of changelogs.
 */
export class Purge {
  readonly #admin: Admin;
  readonly #topics: ReadonlySet<string>;
  readonly #context: ThreadContext;
  /** Topic and partition → the offset after the last processed record. */
  readonly #processed = new Map<string, End>();
  /** Topic and partition → the time before which changes have expired. */
  readonly #expired = new Map<string, TopicPartition & { readonly spec: { readonly timestamp: number } }>();
  #purgedAt: number;

  constructor(context: ThreadContext, admin: Admin, repartitionTopics: ReadonlySet<string>) {
    this.#admin = admin;
    this.#topics = repartitionTopics;
    this.#context = context;
    this.#purgedAt = context.runtime.clock.monotonicMs();
  }

  /** Called after a commit of these tasks. After a failed deletion, the next commit leads to another. */
  committed(tasks: readonly ActiveTask[], offsets: readonly OffsetToCommit[]): void {
    const { clock } = this.#context.runtime;
    for (const offset of offsets)
      if (this.#topics.has(offset.topic)) this.#processed.set(`${offset.topic}-${offset.partition}`, offset);
    for (const { partition, expiringChangelogs } of tasks)
      for (const [topic, changelog] of expiringChangelogs) {
        // One timestamp from the future must not expire the others.
        const timestamp = Math.floor(Math.min(changelog.latestTimestamp, clock.wallMs())) - changelog.retentionMs;
        if (timestamp > 0) this.#expired.set(`${topic}-${partition}`, { topic, partition, spec: { timestamp } });
      }
    if (this.#processed.size + this.#expired.size === 0 || clock.monotonicMs() - this.#purgedAt < intervalMs) return;
    this.#purgedAt = clock.monotonicMs();
    const [processed, expired] = [[...this.#processed.values()], [...this.#expired.values()]];
    this.#processed.clear();
    this.#expired.clear();
    this.#deleteBefore(processed).catch(() => {});
    if (expired.length > 0)
      this.#admin
        .listOffsets(expired)
        .then((found) => this.#deleteBefore(found))
        .catch(() => {});
  }

  async #deleteBefore(ends: readonly End[]): Promise<void> {
    const targets = ends.flatMap(({ topic, partition, offset }) =>
      offset === undefined ? [] : [{ topic, partition, beforeOffset: offset }],
    );
    if (targets.length === 0) return;
    const refused = (await this.#admin.deleteRecords(targets).settled()).find(
      ({ error }) => error instanceof AuthorizationError,
    );
    if (refused !== undefined)
      this.#context.logger.warn({ topic: refused.topic }, 'an internal topic grows without limit: grant Delete on it');
  }
}
