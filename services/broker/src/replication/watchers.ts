import { LazySet } from '@naru/runtime';

/** An observer that is notified when a partition has changed. */
export interface Watcher {
  /** May be called several times before the watcher reads the partition, which it does at the end of the turn. */
  wake(): void;
}

/** The watchers of one property of one partition. */
export class Watchers extends LazySet<Watcher> {
  wakeAll(): void {
    for (const watcher of this) watcher.wake();
  }
}
