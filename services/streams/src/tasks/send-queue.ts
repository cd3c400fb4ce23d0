import { Fifo } from '@naru/runtime';
import { type Awaitable, isPromise } from '../awaitable.ts';
import type { Unfinished } from './failure-handling.ts';
import { Pending, serdeCallsMax } from './pending.ts';
import type { TaskHost, TaskRecord } from './task-host.ts';

interface Waiting {
  readonly result: Pick<Pending<TaskRecord>, 'outcome'>;
  readonly place: Unfinished;
  readonly onError: (error: unknown) => void;
}

/**
 * Keeps the results of a task in order while asynchronous serializers work. A sink has no children, so the operators
 * continue with the next records in the meantime.
 */
export class SendQueue {
  /** Becomes true when a serializer first returns a promise, and is never reset. */
  isAsynchronous = false;
  readonly #host: TaskHost;
  readonly #waiting = new Fifo<Waiting>();

  constructor(host: TaskHost) {
    this.#host = host;
  }

  get isIdle(): boolean {
    return this.#waiting.length === 0;
  }

  get isFull(): boolean {
    return this.#waiting.length >= serdeCallsMax;
  }

  get unfinished(): Unfinished[] {
    return Array.from(this.#waiting, ({ place }) => place);
  }

  clear(): void {
    this.#waiting.clear();
  }

  /** `onError` is called by `advance` if the promise rejects. */
  add(record: Awaitable<TaskRecord>, place: Unfinished, onError: Waiting['onError']): void {
    this.isAsynchronous ||= isPromise(record);
    const result = isPromise(record) ? new Pending(record, () => this.#host.wake()) : { outcome: { value: record } };
    this.#waiting.push({ result, place, onError });
  }

  /** Sends the leading records that are serialized. */
  advance(): void {
    for (let next = this.#waiting.first; next?.result.outcome !== undefined; next = this.#waiting.first) {
      const { outcome } = next.result;
      this.#waiting.shift();
      if ('value' in outcome) this.#host.send(outcome.value);
      else next.onError(outcome.error);
    }
  }
}
