import { Fifo, type Runtime, type Timer } from '@naru/runtime';
import type { KafkaError } from '../errors.ts';
import type { OutgoingRecord } from './accumulator.ts';

/** A record that is not in a batch yet, because metadata or buffer memory is missing. */
export interface WaitingSend extends OutgoingRecord {
  /** `max.block.ms` after the call, in monotonic milliseconds. */
  readonly deadlineMs: number;
  /** False as soon as the send was removed from the queue. */
  isWaiting: boolean;
}

/**
 * Sends that wait for the same condition, in the order of their calls. Their deadlines are in the same order, so that
 * one timer for the first send is sufficient.
 */
export class WaitingSends {
  readonly #runtime: Runtime;
  readonly #timeoutError: (send: WaitingSend) => KafkaError;
  readonly #onExpired: () => void;
  readonly #sends = new Fifo<WaitingSend>();
  #timer: Timer | undefined;
  /**
   * The total numbers of sends added and removed. All sends that were queued at a given moment have left when
   * `leftCount` reaches the `enteredCount` of that moment.
   */
  enteredCount = 0;
  leftCount = 0;

  constructor(runtime: Runtime, timeoutError: (send: WaitingSend) => KafkaError, onExpired: () => void) {
    this.#runtime = runtime;
    this.#timeoutError = timeoutError;
    this.#onExpired = onExpired;
  }

  get size(): number {
    return this.#sends.length;
  }

  push(send: WaitingSend): void {
    this.enteredCount++;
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
    if (this.size === 0) this.#timer?.cancel();
    return send;
  }

  /** Removes cancelled sends from the front, so that they do not delay `flush` and `close`. */
  dropCancelled(): void {
    for (let head = this.peek(); head !== undefined && head.callback === undefined; head = this.peek()) this.take();
  }

  failAll(error: (send: WaitingSend) => KafkaError): void {
    for (let send = this.take(); send !== undefined; send = this.take()) send.callback?.(error(send), undefined);
  }

  #arm(): void {
    this.#timer?.cancel();
    const head = this.peek();
    if (head === undefined) return;
    const delayMs = Math.max(0, head.deadlineMs - this.#runtime.clock.monotonicMs());
    this.#timer = this.#runtime.timers.after(delayMs, () => this.#expire());
  }

  #expire(): void {
    const nowMs = this.#runtime.clock.monotonicMs();
    for (let head = this.peek(); head !== undefined && head.deadlineMs <= nowMs; head = this.peek()) {
      this.take();
      head.callback?.(this.#timeoutError(head), undefined);
    }
    this.#arm();
    this.#onExpired();
  }
}
