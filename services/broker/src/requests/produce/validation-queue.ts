import type { RequestScheduler } from '../limits/request-scheduler.ts';

/**
 * An estimate is used instead of a measurement, so that the simulation distributes the work over turns in the same way.
 */
const decodedBytesPerMs = 256 * 1024;

/** Each step does a part of the validation and yields the number of decoded bytes. */
export type Check = Iterator<number, void>;

/**
 * Spreads the validation of produced records over several turns of the event loop when it decodes a lot of data. The
 * checks of one partition complete in the order of their arrival, and partitions are served round-robin.
 */
export class ValidationQueue {
  readonly #scheduler: RequestScheduler;
  readonly #waiting = new Map<object, Check[]>();

  constructor(scheduler: RequestScheduler) {
    this.#scheduler = scheduler;
  }

  /**
   * Runs the check immediately for as long as the turn has time, unless an earlier check of the partition is waiting.
   */
  add(partition: object, check: Check): void {
    const earlier = this.#waiting.get(partition);
    if (earlier !== undefined) earlier.push(check);
    else if (!this.#run(check)) this.#wait(partition, [check]);
  }

  #wait(partition: object, checks: Check[]): void {
    this.#waiting.set(partition, checks);
    this.#scheduler.later(() => {
      let done = 0;
      while (done < checks.length && this.#run(checks[done] as Check)) done++;
      checks.splice(0, done);
      if (checks.length > 0) this.#wait(partition, checks);
      else this.#waiting.delete(partition);
    });
  }

  /** Returns false when the check must continue in another turn. */
  #run(check: Check): boolean {
    for (let step = check.next(); !step.done; step = check.next()) {
      this.#scheduler.spend(step.value / decodedBytesPerMs);
      if (this.#scheduler.isSpent) return false;
    }
    return true;
  }
}
