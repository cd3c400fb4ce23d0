import type { Timer, Timers, TurnEnd } from '@naru/runtime';

/** The maximum wait for the previous batch, which may be blocked on a partition that the next batch does not need. */
const lingerMsMax = 10;

interface Scheduling {
  readonly timers: Timers;
  readonly turnEnd: TurnEnd;
}

/**
 * Accumulates items into batches, because a replicated write costs about the same for one record as for fifty. Items
 * are sent at the end of the current turn or, if a batch is in flight, when that batch completes. A single producer
 * therefore does not wait, and batches grow with the load.
 */
export class Batcher<Item> {
  readonly #scheduling: Scheduling;
  readonly #send: (items: readonly Item[], done: () => void) => void;
  #items: Item[] = [];
  /** The last batch, until it completes. */
  #inFlight: readonly Item[] | undefined;
  #timer: Timer | undefined;

  constructor(scheduling: Scheduling, send: (items: readonly Item[], done: () => void) => void) {
    this.#scheduling = scheduling;
    this.#send = send;
  }

  add(item: Item): void {
    if (this.#items.push(item) > 1) return;
    if (this.#inFlight === undefined) this.#scheduling.turnEnd.schedule(this.#flush);
    else this.#timer = this.#scheduling.timers.after(lingerMsMax, this.#flush);
  }

  readonly #flush = (): void => {
    const items = this.#items;
    if (items.length === 0) return;
    this.#timer?.cancel();
    this.#items = [];
    this.#inFlight = items;
    this.#send(items, () => {
      if (this.#inFlight !== items) return;
      this.#inFlight = undefined;
      if (this.#items.length > 0) this.#scheduling.turnEnd.schedule(this.#flush);
    });
  };
}
