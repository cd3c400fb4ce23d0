import type { TaskScope } from '../tasks/task.ts';

const tickMs = 500;
/** Far below the time after which another worker takes over a task. */
const suspendedMsMin = 2_000;

/**
 * Without transactions, no broker fences a source task that was replaced while its worker was suspended. Its events
 * would follow the newer ones of its successor. This stops such a task, and reports what its producer may still send.
 */
export class SuspensionGuard {
  readonly #scope: TaskScope;
  readonly #onLate: (topic: string) => Promise<void>;
  /** The number of flushes that had begun before the last record of each topic. */
  readonly #unflushed = new Map<string, number>();
  #flushes = 0;
  #seenAtMs: number;
  #isCurrent = Promise.resolve(true);

  constructor(scope: TaskScope, onLate: (topic: string) => Promise<void>) {
    const { clock } = scope.context;
    this.#scope = scope;
    this.#onLate = onLate;
    this.#seenAtMs = clock.monotonicMs();
    const tick = (): void => {
      void this.isCurrent();
      clock.after(tickMs, tick);
    };
    tick();
  }

  /** Returns whether the task may write. It asks the herder only after a suspension. */
  isCurrent(): Promise<boolean> {
    const nowMs = this.#scope.context.clock.monotonicMs();
    if (nowMs - this.#seenAtMs >= suspendedMsMin) this.#isCurrent = this.#isCurrent.then((is) => is && this.#confirm());
    this.#seenAtMs = nowMs;
    return this.#isCurrent;
  }

  noteRecord(topic: string): void {
    this.#unflushed.set(topic, this.#flushes);
  }

  /** Runs a flush of the producer, and returns whether the task may store the offsets of its records. */
  async flush(flush: () => Promise<void>): Promise<boolean> {
    const number = ++this.#flushes;
    await flush();
    const isCurrent = await this.isCurrent();
    const flushed = [...this.#unflushed].filter(([, flushes]) => flushes < number).map(([topic]) => topic);
    for (const topic of flushed) this.#unflushed.delete(topic);
    if (!isCurrent) for (const topic of flushed) await this.#onLate(topic);
    return isCurrent;
  }

  async #confirm(): Promise<boolean> {
    try {
      await this.#scope.host.confirm();
      return true;
    } catch (error) {
      this.#scope.control.fail(error);
      return false;
    }
  }
}
