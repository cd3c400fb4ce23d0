import type { TurnScheduler } from './turn-scheduler.ts';

/** Steps that wait for a thread or a server, such as password hashes, would otherwise only move to another queue. */
const runningMax = 64;

/** A step that returns a promise is running until the promise settles. It must not wait for the peer. */
type Step = () => unknown;

/**
 * Starts a few steps of new connections in each turn that the scheduler grants. The steps are counted, not timed,
 * because most of their work follows in callbacks. The whole queue occupies one place in the scheduler.
 *
 * The oldest and the newest step alternate. A broker that connects after thousands of clients therefore does not wait
 * for all of them, and an overloaded queue does not only serve peers that are about to give up.
 */
export class HandshakeQueue {
  readonly #scheduler: Pick<TurnScheduler, 'next'>;
  readonly #stepsPerTurn: number;
  readonly #waiting: Step[] = [];
  #runningCount = 0;
  #isScheduled = false;
  #takesOldest = false;

  constructor(scheduler: Pick<TurnScheduler, 'next'>, stepsPerTurn: number) {
    this.#scheduler = scheduler;
    this.#stepsPerTurn = stepsPerTurn;
  }

  add(step: Step): void {
    this.#waiting.push(step);
    this.#schedule();
  }

  /** Has no effect on a step that has started. */
  remove(step: Step): void {
    const index = this.#waiting.indexOf(step);
    if (index >= 0) this.#waiting.splice(index, 1);
  }

  get #canStart(): boolean {
    return this.#waiting.length > 0 && this.#runningCount < runningMax;
  }

  #schedule(): void {
    if (this.#isScheduled || !this.#canStart) return;
    this.#isScheduled = true;
    void this.#scheduler.next().then(() => {
      this.#isScheduled = false;
      for (let i = 0; i < this.#stepsPerTurn && this.#canStart; i++) void this.#start();
      this.#schedule();
    });
  }

  async #start(): Promise<void> {
    this.#takesOldest = !this.#takesOldest;
    const step = this.#takesOldest ? this.#waiting.shift() : this.#waiting.pop();
    this.#runningCount++;
    try {
      await step?.();
    } finally {
      this.#runningCount--;
      this.#schedule();
    }
  }
}
