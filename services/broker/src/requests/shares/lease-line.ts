import type { SharePartition } from '../../shares/share-partition.ts';

/** Holding a response for a shorter call costs less than the additional requests of the member. */
const slowCallMs = 50;
const windowSizeMin = 16;
const windowSizeMax = 256;
/** After this many leases of a partition have expired while the member has used none, the session stops waiting. */
const missesMax = 2;

interface Renewal {
  isPending: boolean;
  missesCount: number;
  /** The session's count of used leases when this one was requested. */
  usedCount: number;
}

/**
 * The partitions that a session passes over until they have a lease, because their coordinator is slow. A held response
 * would keep the member from the jobs of other partitions and leaders for that long. Only a window of the partitions
 * calls the coordinator. It grows with used leases and shrinks with expired ones, so the calls follow the jobs.
 */
export class LeaseLine<Entry extends { readonly shared: SharePartition | undefined }> {
  /** The duration of the latest call for which the session has waited. That of an idle partition may be outdated. */
  callMs = 0;
  readonly #window = new Map<Entry, Renewal>();
  readonly #queue = new Set<Entry>();
  #windowSize = windowSizeMin;
  #usedCount = 0;
  /** The member or the event loop is too slow for a lease, so jobs are held until one is used in time. */
  #isSuspended = false;
  readonly #onSettled: (entry: Entry) => void;

  /** `onSettled` must have the partition examined again, which ends with `defers` or `delete`. */
  constructor(onSettled: (entry: Entry) => void) {
    this.#onSettled = onSettled;
  }

  /** Returns true if no jobs of the partition should be acquired now. */
  defers(entry: Entry, shared: SharePartition): boolean {
    const isSlow = Math.max(this.callMs, shared.store.lastCallMs) >= slowCallMs;
    if (!isSlow || this.#isSuspended || !shared.needsLease) return false;
    const renewal = this.#window.get(entry);
    if (renewal === undefined) this.#queue.add(entry);
    if (renewal === undefined || renewal.isPending) return true;
    renewal.missesCount = renewal.usedCount === this.#usedCount ? renewal.missesCount + 1 : 0;
    this.#isSuspended = renewal.missesCount >= missesMax;
    if (this.#isSuspended) return false;
    this.#windowSize = Math.max(windowSizeMin, this.#windowSize - 1);
    if (this.#window.size <= this.#windowSize) this.#renew(entry, renewal.missesCount);
    else if (this.#window.delete(entry)) this.#queue.add(entry);
    return true;
  }

  /** Starts the calls for which the window has room. */
  advance(): void {
    for (const entry of this.#queue) {
      if (this.#window.size >= this.#windowSize) return;
      this.#queue.delete(entry);
      this.#renew(entry, 0);
    }
  }

  delete(entry: Entry, hasUsedLease = false): void {
    this.#queue.delete(entry);
    if (hasUsedLease) this.#isSuspended = false;
    if (!this.#window.delete(entry) || !hasUsedLease) return;
    this.#usedCount++;
    this.#windowSize = Math.min(windowSizeMax, this.#windowSize + 3);
  }

  #renew(entry: Entry, missesCount: number): void {
    const renewal = { isPending: true, missesCount, usedCount: this.#usedCount };
    const { shared } = entry;
    this.#window.set(entry, renewal);
    shared?.renewLease(() => {
      renewal.isPending = false;
      this.callMs = shared.store.lastCallMs;
      if (this.#window.get(entry) === renewal) this.#onSettled(entry);
    });
  }
}
