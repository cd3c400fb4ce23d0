import type { Timer, Timers, TurnEnd } from '@naru/runtime';

/** Longest wait for the group before: it may hang on a partition that the next one does not need. */
const lingerMsMax = 10;

interface Scheduling {
  readonly timers: Timers;
  readonly turnEnd: TurnEnd;
}

/**
 * Gathers items into groups, because a replicated write costs about the same for one record as for fifty. Items flush
 * at the end of their turn, unless a group is under way: then they flush together when it is done. So a single producer
 * does not wait, and groups grow with the load.
 */
export class Batcher<Item> {
  readonly #scheduling: Scheduling;
  readonly #send: (items: readonly Item[], done: () => void) => void;
  #items: Item[] = [];
  /** The last group, until it is done. */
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
