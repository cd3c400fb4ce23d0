import { Fifo, type Runtime, type Timer } from '@naru/runtime';
import type { WaitingSend } from './waiting-send.ts';

/**
 * The waiting sends of one topic or of one missing partition, in the order of their calls. Their deadlines are in the
 * same order, so that one timer for the first send is sufficient.
 */
export class WaitingSends {
  /** The topic, or the `partitionKey`. */
  readonly key: string;
  /**
   * When a record of a list last entered a batch. `max.block.ms` then starts again for all sends behind it, because a
   * long list would otherwise time out on a healthy cluster.
   */
  advancedMs = Number.NEGATIVE_INFINITY;
  /** The number of sends that belong to no list. */
  singlesCount = 0;
  /**
   * The total numbers of sends added and removed. All sends that were queued at a given moment have left when
   * `leftCount` reaches the `enteredCount` of that moment.
   */
  enteredCount = 0;
  leftCount = 0;
  readonly #runtime: Runtime;
  readonly #maxBlockMs: number;
  readonly #onTimer: (sends: WaitingSends) => void;
  readonly #sends = new Fifo<WaitingSend>();
  #timer: Timer | undefined;

  /** `onTimer` removes the sends that have reached their deadline. */
  constructor(key: string, runtime: Runtime, maxBlockMs: number, onTimer: (sends: WaitingSends) => void) {
    this.key = key;
    this.#runtime = runtime;
    this.#maxBlockMs = maxBlockMs;
    this.#onTimer = onTimer;
  }

  get size(): number {
    return this.#sends.length;
  }

  /** The deadline of the first send, in monotonic milliseconds. */
  get deadlineMs(): number {
    return Math.max(this.peek()?.call.atMs ?? Number.POSITIVE_INFINITY, this.advancedMs) + this.#maxBlockMs;
  }

  push(send: WaitingSend): void {
    send.isWaiting = true;
    this.enteredCount++;
    if (!send.call.isList) this.singlesCount++;
    this.#sends.push(send);
    if (this.size === 1) this.#arm();
  }

  peek(): WaitingSend | undefined {
    return this.#sends.first;
  }

  take(): WaitingSend | undefined {
    const send = this.#sends.shift();
    if (send === undefined) return undefined;
    send.isWaiting = false;
    this.leftCount++;
    if (!send.call.isList) this.singlesCount--;
    if (this.size === 0) this.#timer?.cancel();
    return send;
  }

  /** Removes cancelled sends from the front, so that they do not delay `flush` and `close`. */
  dropCancelled(): void {
    for (let head = this.peek(); head !== undefined && head.callback === undefined; head = this.peek()) this.take();
  }

  #arm(): void {
    this.#timer?.cancel();
    if (this.size === 0) return;
    const { clock, timers } = this.#runtime;
    this.#timer = timers.after(Math.max(0, this.deadlineMs - clock.monotonicMs()), () => {
      this.#onTimer(this);
      this.#arm();
    });
  }
}
