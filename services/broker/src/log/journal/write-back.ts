import { forEachConcurrently } from '../concurrently.ts';
import type { JournalLease } from './journal-lease.ts';

/** Tracks the logs that have entries in one journal file, and syncs their segments so that the file can be reused. */
export class WriteBack {
  /** The logs whose sync has not started, each with the end offset of its entries. */
  readonly #waiting = new Map<JournalLease, number>();
  /** The promises never reject. */
  readonly #running = new Set<Promise<void>>();
  #startedCount = 0;
  #failure: unknown;

  get isEmpty(): boolean {
    return this.#waiting.size === 0;
  }

  add(lease: JournalLease): void {
    this.#waiting.set(lease, lease.endOffset);
  }

  /** Starts syncs until this share of the logs has had its turn. */
  advanceTo(share: number): void {
    const count = share * (this.#startedCount + this.#waiting.size);
    for (const lease of this.#waiting.keys()) {
      if (this.#startedCount >= count) return;
      void this.#sync(lease);
    }
  }

  /** Resolves when no log needs the file. Throws `StorageError`. */
  async finish(): Promise<void> {
    await forEachConcurrently(this.#waiting.keys(), (lease) => this.#sync(lease));
    await Promise.all(this.#running);
    if (this.#failure !== undefined) throw this.#failure;
  }

  async #sync(lease: JournalLease): Promise<void> {
    const endOffset = this.#waiting.get(lease);
    if (endOffset === undefined) return;
    this.#waiting.delete(lease);
    this.#startedCount++;
    if (!lease.needsEntriesBelow(endOffset)) return;
    const sync = lease.writeBack().catch((error: unknown) => {
      this.#failure ??= error;
    });
    this.#running.add(sync);
    await sync;
    this.#running.delete(sync);
  }
}
