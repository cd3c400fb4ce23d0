import type { coordinator as wire } from '@naru/rpc';
import type { Timers } from '@naru/runtime';
import type { QuorumStatus, ReplicatedLog } from '../quorum/state-machine.ts';
import { limits } from '../tree/limits.ts';

const waitMsMax = 60_000;

/** Holds status requests until this node knows the leader of a later term than the client does. */
export class ElectionWaits {
  readonly #log: ReplicatedLog;
  readonly #timers: Timers;
  /** Maps the function that ends a wait to the term that the client knows. */
  readonly #waiting = new Map<() => void, number>();

  constructor(log: ReplicatedLog, timers: Timers) {
    this.#log = log;
    this.#timers = timers;
    log.onRoleChange((status) => {
      for (const [end, afterTerm] of this.#waiting) if (hasLeaderAfter(status, afterTerm)) end();
    });
  }

  /** Resolves with false if the request was not held. */
  async wait({ afterTerm, waitMs }: wire.ElectionWait, signal: AbortSignal): Promise<boolean> {
    const isFull = this.#waiting.size >= limits.sessionsMax;
    if (isFull || signal.aborted || waitMs <= 0 || hasLeaderAfter(this.#log.status(), afterTerm)) return false;
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#waiting.delete(end);
        resolve(true);
      };
      const timer = this.#timers.after(Math.min(waitMs, waitMsMax), end);
      signal.addEventListener('abort', end, { once: true });
      this.#waiting.set(end, afterTerm);
    });
  }
}

function hasLeaderAfter({ leader, term }: QuorumStatus, afterTerm: number): boolean {
  return leader !== 0 && term > afterTerm;
}
