import type { Timer, Timers } from '@naru/runtime';

export interface Hold {
  /** Returns whether the hold has lasted until this call. */
  release(): boolean;
}

interface HeldReplica {
  holdEnded(): void;
}

/**
 * Keeps the high watermarks of all leaders on this broker still, so that a backup can read the committed state of one
 * instant. Appends and replication continue, and only the acknowledgements wait.
 */
export class HighWatermarkHold {
  readonly #timers: Timers;
  /** Only these replicas are visited at the end, so idle partitions cost nothing. */
  readonly #deferred = new Set<HeldReplica>();
  #expiry: Timer | undefined;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Ends an earlier hold first, so that repeated calls cannot stop the acknowledgements for good. */
  hold(durationMs: number): Hold {
    this.end();
    const expiry = this.#timers.after(durationMs, () => this.end());
    this.#expiry = expiry;
    return {
      release: () => {
        if (this.#expiry !== expiry) return false;
        this.end();
        return true;
      },
    };
  }

  /** Called before a high watermark advances. After true, it must stay until the replica is notified. */
  defers(replica: HeldReplica): boolean {
    if (this.#expiry === undefined) return false;
    this.#deferred.add(replica);
    return true;
  }

  end(): void {
    this.#expiry?.cancel();
    this.#expiry = undefined;
    const deferred = [...this.#deferred];
    this.#deferred.clear();
    for (const replica of deferred) replica.holdEnded();
  }
}
