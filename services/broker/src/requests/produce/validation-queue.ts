import type { TurnScheduler } from '@naru/runtime';

/**
 * An estimate is used instead of a measurement, so that the simulation distributes the work over turns in the same way.
 */
const decodedBytesPerMs = 256 * 1024;

/** The number of bytes that a step has decoded, or a promise that the next step must wait for. It never rejects. */
export type CheckStep = number | Promise<void>;

type Pause = 'next-turn' | Promise<void>;

export type Check = Iterator<CheckStep, void>;

/**
 * Runs the validation of produced records, which may need several turns of the event loop or a worker thread. The
 * checks of one partition complete in the order of their arrival, and partitions are served round-robin.
 */
export class ValidationQueue {
  readonly #scheduler: TurnScheduler;
  readonly #waiting = new Map<object, Check[]>();

  constructor(scheduler: TurnScheduler) {
    this.#scheduler = scheduler;
  }

  /**
   * Runs the check immediately for as long as the turn has time, unless an earlier check of the partition is waiting.
   */
  add(partition: object, check: Check): void {
    const earlier = this.#waiting.get(partition);
    if (earlier !== undefined) earlier.push(check);
    else {
      const pause = this.#run(check);
      if (pause !== undefined) this.#wait(partition, [check], pause);
    }
  }

  #wait(partition: object, checks: Check[], pause: Pause): void {
    this.#waiting.set(partition, checks);
    const resume = (): void => {
      for (let done = 0; done < checks.length; done++) {
        const next = this.#run(checks[done] as Check);
        if (next === undefined) continue;
        checks.splice(0, done);
        this.#wait(partition, checks, next);
        return;
      }
      this.#waiting.delete(partition);
    };
    if (pause === 'next-turn') this.#scheduler.later(resume);
    else void pause.then(resume);
  }

  /** Returns undefined when the check is complete. */
  #run(check: Check): Pause | undefined {
    for (let step = check.next(); !step.done; step = check.next()) {
      if (typeof step.value !== 'number') return step.value;
      this.#scheduler.spend(step.value / decodedBytesPerMs);
      if (this.#scheduler.isSpent) return 'next-turn';
    }
    return undefined;
  }
}
