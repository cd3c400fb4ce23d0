import type { Admin, OffsetToCommit } from '@naru/client';

/** How often processed records are deleted, as in Java. */
const intervalMs = 30_000;

/** Deletes processed records from repartition topics, which have no retention time. */
export class Purge {
  readonly #admin: Admin;
  readonly #topics: ReadonlySet<string>;
  readonly #now: () => number;
  /** Topic and partition → the offset after the last processed record. */
  readonly #processed = new Map<string, OffsetToCommit>();
  #purgedAt: number;

  constructor(admin: Admin, topics: ReadonlySet<string>, now: () => number) {
    this.#admin = admin;
    this.#topics = topics;
    this.#now = now;
    this.#purgedAt = now();
  }

  /** Called after a commit. A failed deletion is retried next time. */
  committed(offsets: readonly OffsetToCommit[]): void {
    for (const offset of offsets)
      if (this.#topics.has(offset.topic)) this.#processed.set(`${offset.topic}-${offset.partition}`, offset);
    if (this.#processed.size === 0 || this.#now() - this.#purgedAt < intervalMs) return;
    this.#purgedAt = this.#now();
    const targets = Array.from(this.#processed.values(), ({ topic, partition, offset }) => ({
      topic,
      partition,
      beforeOffset: offset,
    }));
    this.#processed.clear();
    this.#admin
      .deleteRecords(targets)
      .settled()
      .catch(() => {});
  }
}
