import { formatMs, type Timer, type Timers } from '@naru/runtime';
import { counter, type WaitingPartition } from './task.ts';

const sampleMsMax = 5_000;
/** A sink that reads the same records again and again is idle in between, while it restarts or rejoins its group. */
const idleMsMin = 60_000;
const namedMax = 5;

/**
 * Notices a task whose records wait while its offsets, or those of one partition, do not advance. It reads the shared
 * counters in the main thread, so it also works while the task's thread is blocked, and across restarts of the task.
 */
export class Standstill {
  /** Describes the standstill while it lasts. */
  problem: string | undefined;
  readonly #counters: Float64Array;
  readonly #commitMs: number;
  #timer: Timer;
  #previous: Float64Array;
  #stillMs = 0;
  #holdMs = -1;
  #waiting = new Map<string, WaitingPartition & { forMs: number }>();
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

  setWaiting(partitions: readonly WaitingPartition[], holdMs: number): void {
    this.#holdMs = holdMs;
    const before = this.#waiting;
    this.#waiting = new Map(partitions.map((one) => [one.place, { ...one, forMs: before.get(one.place)?.forMs ?? 0 }]));
  }

  close(): void {
    this.#timer.cancel();
    this.problem = undefined;
  }

  #sample(elapsedMs: number, isExcused: boolean): string | undefined {
    const commitMs = this.#commitMs;
    const [previous, current] = [this.#previous, this.#counters.slice()];
    const grew = (index: number): boolean => current[index] !== previous[index];
    this.#previous = current;
    this.#unreadMs = grew(counter.read) ? 0 : this.#unreadMs + elapsedMs;
    const isWell = isExcused || (grew(counter.idleRounds) && this.#unreadMs > Math.min(idleMsMin, commitMs / 2));
    this.#stillMs = isWell || grew(counter.settled) ? 0 : this.#stillMs + elapsedMs;
    for (const one of this.#waiting.values()) one.forMs = isExcused ? 0 : one.forMs + elapsedMs;
    if (commitMs >= 0 && this.#stillMs > commitMs) {
      const causes = 'a call of the connector hangs or fails, or the brokers do not accept its records or offsets';
      return `has not finished its work or committed an offset for more than ${formatMs(commitMs)}: ${causes}`;
    }
    const [held, unread] = [this.#overdue(true, this.#holdMs || -1), this.#overdue(false, commitMs)];
    if (held) return `has held its records of ${held}: its flush returns no later offsets`;
    return unread && `has not advanced in ${unread}: the record is refused, unreadable, or in an open transaction`;
  }

  #overdue(isHeld: boolean, limitMs: number): string | undefined {
    const overdue = [...this.#waiting.values()].filter((one) => one.isHeld === isHeld && one.forMs > limitMs);
    if (limitMs < 0 || overdue.length === 0) return undefined;
    const named = overdue.slice(0, namedMax).map(({ place }) => place);
    const rest = overdue.length > namedMax ? ' and other partitions' : '';
    return `${named.join(', ')}${rest} for more than ${formatMs(limitMs)}`;
  }
}
