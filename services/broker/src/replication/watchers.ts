/** An observer that is notified when a partition has changed. */
export interface Watcher {
  /** May be called several times before the watcher reads the partition, which it does at the end of the turn. */
  wake(): void;
}

/** The watchers of one property of one partition. */
export class Watchers {
  readonly #watchers = new Set<Watcher>();

  get size(): number {
    return this.#watchers.size;
  }

  add(watcher: Watcher): void {
    this.#watchers.add(watcher);
  }

  delete(watcher: Watcher): void {
    this.#watchers.delete(watcher);
  }

  wakeAll(): void {
    for (const watcher of this.#watchers) watcher.wake();
  }
}
