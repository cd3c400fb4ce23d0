import { Fifo } from '@naru/runtime';
import type { WaitingSend } from './waiting-send.ts';

/** The copy of a record that the producer has taken, but that the application can still withdraw. */
export interface HeldSend {
  readonly send: WaitingSend;
  /** Withdraws the record unless it is released. */
  readonly signal: AbortSignal;
  isReleased: boolean;
}

/**
 * The records in the queues of a producer's streams, in the order of their writes. A record in a batch cannot be
 * withdrawn, so these are released only when their stream reaches them, or when a later call must not overtake them.
 */
export class HeldSends {
  /** When a waiting record last entered a batch. `max.block.ms` then starts again for the records that are held. */
  advancedMs = Number.NEGATIVE_INFINITY;
  readonly #sends = new Fifo<HeldSend>();
  readonly #add: (send: WaitingSend) => void;
  #isReleasing = false;

  /** `add` must not throw. */
  constructor(add: (send: WaitingSend) => void) {
    this.#add = add;
  }

  get size(): number {
    return this.#sends.length;
  }

  hold(send: WaitingSend, signal: AbortSignal): HeldSend {
    const held = { send, signal, isReleased: false };
    this.#sends.push(held);
    return held;
  }

  /** Adds the records up to `last`, or all of them. */
  release(last?: HeldSend): void {
    // The partitioner may call the producer, and the next record must not overtake the one that it is placing.
    if (this.#isReleasing) return;
    this.#isReleasing = true;
    while (!last?.isReleased) {
      const send = this.take();
      if (send === undefined) break;
      send.call.atMs = Math.max(send.call.atMs, this.advancedMs);
      this.#add(send);
    }
    this.#isReleasing = false;
  }

  /** Removes the first record that is not withdrawn. */
  take(): WaitingSend | undefined {
    this.dropWithdrawn();
    const held = this.#sends.shift();
    if (held !== undefined) held.isReleased = true;
    return held?.send;
  }

  dropWithdrawn(): void {
    while (this.#sends.first?.signal.aborted) this.#sends.shift();
  }
}
