import { reserveMs } from '../closing.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { IllegalStateError } from '../errors.ts';
import type { ConsumerGroup } from './groups/consumer-group.ts';
import { until } from './groups/processed-commits.ts';

export const closeTimeoutMs = 30_000;
/** How long `close` waits for a loop to commit or acknowledge its records. A later commit would be rejected. */
const loopFinishMs = 5_000;

/** The steps of closing that other parts of the consumer perform. */
export interface ClosingSteps {
  readonly group: () => ConsumerGroup | undefined;
  /** Ends the waiting poll and all loops. */
  readonly stopDelivery: () => void;
  readonly loopCommitted: () => Promise<unknown> | undefined;
  readonly handlersFinished: () => Promise<void>;
  readonly abortHandlers: () => void;
  readonly stopFetching: () => void;
}

/** Tracks whether a consumer is open, and closes its parts in order. */
export class ConsumerLifecycle {
  readonly #cluster: Cluster;
  readonly #steps: ClosingSteps;
  /** Set by the client, which closes its workers before this consumer. True if the caller is a running job. */
  isInLastJob: (() => boolean) | undefined;
  #isClosed = false;
  /**
   * True once the consumer has left its group. Until then, `close` may call the rebalance listener, which may commit.
   */
  #hasLeft = false;
  #closed: Promise<void> | undefined;
  #expire: (() => void) | undefined;

  constructor(cluster: Cluster, steps: ClosingSteps) {
    this.#cluster = cluster;
    this.#steps = steps;
  }

  /** True from the call of `close` onwards. */
  get isClosed(): boolean {
    return this.#isClosed;
  }

  /**
   * True from the call of `close`, or of the client's `close`. No record starts then, and no failure is blamed on a
   * record. A job that reads the consumer itself is exempt, because it could not finish otherwise.
   */
  get isClosing(): boolean {
    return this.#isClosed || this.isInLastJob?.() === false;
  }

  checkOpen(): void {
    if (this.#isClosed) throw new IllegalStateError('the consumer is closed');
  }

  /** Same as `checkOpen`, but permits calls from the rebalance listener while the consumer is closing. */
  checkInGroup(): void {
    if (this.#hasLeft) this.checkOpen();
  }

  /** Later calls return the result of the first call, and can shorten its time limit. */
  close(timeoutMs: number | undefined): Promise<void> {
    if (this.#closed !== undefined && timeoutMs === undefined) return this.#closed;
    const limitMs = timeoutMs ?? closeTimeoutMs;
    const { timers } = this.#cluster.runtime;
    // A handler that never ends must leave time to commit the other records and to leave the group.
    const workMs = limitMs - reserveMs(limitMs);
    const limits = [timers.after(workMs, this.#steps.abortHandlers), timers.after(limitMs, () => this.#expire?.())];
    this.#closed ??= this.#close(workMs, limitMs);
    return this.#closed.finally(() => limits.map((timer) => timer.cancel()));
  }

  async #close(workMs: number, limitMs: number): Promise<void> {
    const cluster = this.#cluster;
    const group = this.#steps.group();
    const expired = new Promise<void>((resolve) => {
      this.#expire = resolve;
    });
    this.#isClosed = true;
    this.#steps.stopDelivery();
    const beganMs = cluster.nowMs();
    const committed = this.#steps.loopCommitted();
    if (committed) await until(cluster, Promise.race([committed, expired]), beganMs + Math.min(workMs, loopFinishMs));
    try {
      await (group?.close(beganMs + limitMs, expired) ?? this.#steps.handlersFinished());
    } finally {
      this.#hasLeft = true;
      this.#steps.stopFetching();
      // A connection to a silent broker lingers for a second.
      await Promise.race([cluster.close(), expired]);
    }
  }
}
