import type { Timer, Timers, TurnEnd } from '@naru/runtime';

/** Longest wait for the group before: it may hang on a partition that the next one does not need. */
const gatherMsMax = 10;

interface Scheduling {
  readonly timers: Timers;
  readonly turnEnd: TurnEnd;
}

/**
 * Gathers items into groups, because a replicated write costs about the same for one record as for fifty. Items leave
 * at the end of their turn, unless a group is under way: then they leave together when it is done. So a single producer
 * does not wait, and groups grow with the load.
 */
export class Gathering<Item> {
  readonly #scheduling: Scheduling;
  readonly #send: (items: readonly Item[], done: () => void) => void;
  #items: Item[] = [];
  /** The last group, until it is done. */
  #underWay: readonly Item[] | undefined;
  #timer: Timer | undefined;

  constructor(scheduling: Scheduling, send: (items: readonly Item[], done: () => void) => void) {
    this.#scheduling = scheduling;
    this.#send = send;
  }

  add(item: Item): void {
    if (this.#items.push(item) > 1) return;
    if (this.#underWay === undefined) this.#scheduling.turnEnd.schedule(this.#leave);
    else this.#timer = this.#scheduling.timers.after(gatherMsMax, this.#leave);
  }

  readonly #leave = (): void => {
    const items = this.#items;
    if (items.length === 0) return;
    this.#timer?.cancel();
    this.#items = [];
    this.#underWay = items;
    this.#send(items, () => {
      if (this.#underWay !== items) return;
      this.#underWay = undefined;
      if (this.#items.length > 0) this.#scheduling.turnEnd.schedule(this.#leave);
    });
  };
}
