import { formatMs, type Timer, type Timers } from '@naru/runtime';
import { counter } from './task.ts';

const sampleMsMax = 5_000;
/** A sink that reads the same records again and again is idle in between, while it restarts or rejoins its group. */
const idleMsMin = 60_000;

/**
 * Notices a task whose records wait while its offsets do not advance. It reads the shared counters in the main thread,
 * so it also works while the task's thread is blocked, and across restarts of the task.
 */
export class Standstill {
  /** Describes the standstill while it lasts. */
  problem: string | undefined;
  readonly #counters: Float64Array;
  readonly #commitMs: number;
  #timer: Timer;
  #previous: Float64Array;
  #stillMs = 0;
  #heldMs = 0;
  #unreadMs = 0;

  /** A task may be busy without a commit for `commitMs`, or for any time if that is negative. */
  constructor(
    counters: Float64Array,
    commitMs: number,
    task: { readonly timers: Timers; isExcused(): boolean; onChange(): void },
  ) {
    this.#counters = counters;
    this.#commitMs = commitMs;
    this.#previous = counters.slice();
    const sampleMs = commitMs < 0 ? sampleMsMax : Math.min(sampleMsMax, 100 + commitMs / 10);
    const tick = (): void => {
      this.#timer = task.timers.after(sampleMs, tick);
      const before = this.problem;
      // Samples are counted instead of time, because a suspended worker has given its task no chance.
      this.problem = this.#sample(sampleMs, task.isExcused());
      if (this.problem !== before) task.onChange();
    };
    this.#timer = task.timers.after(sampleMs, tick);
  }

  close(): void {
    this.#timer.cancel();
    this.problem = undefined;
  }

  #sample(elapsedMs: number, isExcused: boolean): string | undefined {
    const [previous, current] = [this.#previous, this.#counters.slice()];
    const grew = (index: number): boolean => current[index] !== previous[index];
    this.#previous = current;
    this.#unreadMs = grew(counter.read) ? 0 : this.#unreadMs + elapsedMs;
    const isWell = isExcused || (grew(counter.idleRounds) && this.#unreadMs > Math.min(idleMsMin, this.#commitMs / 2));
    this.#stillMs = isWell || grew(counter.settled) ? 0 : this.#stillMs + elapsedMs;
    const [commitMs, holdMs] = [this.#commitMs, current[counter.holdMs] as number];
    this.#heldMs = isWell || grew(counter.advances) || holdMs <= 0 ? 0 : this.#heldMs + elapsedMs;
    if (commitMs >= 0 && this.#stillMs > commitMs) {
      const causes = 'a call of the connector hangs or fails, or the brokers do not accept its records or offsets';
      return `has not finished its work or committed an offset for more than ${formatMs(commitMs)}: ${causes}`;
    }
    if (this.#heldMs <= Math.max(0, holdMs)) return undefined;
    return `has held its records for more than ${formatMs(holdMs)}: its flush returns no later offsets`;
  }
}
