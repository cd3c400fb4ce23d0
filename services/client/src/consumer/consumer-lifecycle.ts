import { reserveMs } from '../closing.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { IllegalStateError } from '../errors.ts';
import type { Lifetime } from '../rules/lifetime.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import { until } from './groups/processed-commits.ts';

export const closeTimeoutMs = 30_000;
/** How long `close` waits for a loop to commit or acknowledge its records. A later commit would be rejected. */
const loopFinishMs = 5_000;

/** The steps of closing that other parts of the consumer perform. */
export interface ClosingSteps {
  readonly group: () => ConsumerGroup | undefined;
  /** What the application must finish before the rebalance listener is called, and what may wait for the listener. */
  readonly loopFinished: (isAfterListener: boolean) => Promise<unknown> | undefined;
  readonly handlersFinished: () => Promise<void>;
  readonly stopFetching: () => void;
}

/** Closes the parts of a consumer in order. */
export class ConsumerLifecycle {
  readonly #cluster: Cluster;
  readonly #lifetime: Lifetime;
  readonly #steps: ClosingSteps;
  #closed: Promise<void> | undefined;

  constructor(cluster: Cluster, lifetime: Lifetime, steps: ClosingSteps) {
    this.#cluster = cluster;
    this.#lifetime = lifetime;
    this.#steps = steps;
  }

  checkOpen(): void {
    if (this.#lifetime.phase !== 'open') throw new IllegalStateError('the consumer is closed');
  }

  /** Same as `checkOpen`, but permits calls from the rebalance listener while the consumer is closing. */
  checkInGroup(): void {
    if (this.#lifetime.phase === 'closed') this.checkOpen();
  }

  /** Later calls return the result of the first call, and can shorten its time limit. */
  close(timeoutMs: number | undefined): Promise<void> {
    if (this.#closed !== undefined && timeoutMs === undefined) return this.#closed;
    const expireMs = timeoutMs ?? closeTimeoutMs;
    // A handler that never ends must leave time to commit the other records and to leave the group.
    const abortMs = expireMs - reserveMs(expireMs);
    this.#lifetime.close({ abortMs, expireMs });
    this.#closed ??= this.#close(abortMs, expireMs);
    return this.#closed;
  }

  async #close(workMs: number, limitMs: number): Promise<void> {
    const cluster = this.#cluster;
    const { expired } = this.#lifetime;
    const beganMs = cluster.nowMs();
    const loopFinished = (isAfterListener: boolean): Promise<void> | undefined => {
      const finished = this.#steps.loopFinished(isAfterListener);
      return finished && until(cluster, Promise.race([finished, expired]), beganMs + Math.min(workMs, loopFinishMs));
    };
    const before = loopFinished(false);
    if (before !== undefined) await before;
    try {
      const closed = this.#steps.group()?.close(beganMs + limitMs, expired, () => loopFinished(true));
      await (closed ?? this.#steps.handlersFinished());
    } finally {
      this.#steps.stopFetching();
      // A connection to a silent broker lingers for a second.
      await Promise.race([cluster.close(), expired]);
      this.#lifetime.end();
    }
  }
}
