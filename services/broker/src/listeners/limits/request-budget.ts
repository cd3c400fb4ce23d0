import { CallBudget } from '../grpc/call-budget.ts';

/** A connection or stream that can be paused. */
export interface Pausable {
  pause(): void;
  resume(): void;
}

/**
 * The size of the in-flight requests of all connections (`queued.max.request.bytes`). Above the limit, streams and
 * Kafka connections that send more are paused, and the transport's flow control slows the client down. Requests that
 * were already read are still served, so each connection can exceed the limit by one request.
 */
export class RequestBudget {
  /** Budget for unary requests, which cannot be paused. */
  readonly calls: CallBudget;
  readonly #bytesMax: number;
  readonly #paused = new Set<Pausable>();
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.calls = new CallBudget(bytesMax);
  }

  get bytes(): number {
    return this.#bytes + this.calls.bytes;
  }

  /** Connections and streams that are paused, and calls that wait for memory. */
  get waitingCount(): number {
    return this.#paused.size + this.calls.waitingCount;
  }

  /** Pauses `source`, if there is one, when the budget is exceeded. */
  take(bytes: number, source: Pausable | undefined): void {
    this.#bytes += bytes;
    if (source === undefined || this.#bytes <= this.#bytesMax || this.#paused.has(source)) return;
    this.#paused.add(source);
    source.pause();
  }

  give(bytes: number): void {
    this.#bytes -= bytes;
    // Half of the budget must be free first. Otherwise every response would admit one request from each connection.
    if (this.#paused.size === 0 || this.#bytes > this.#bytesMax / 2) return;
    const waiting = [...this.#paused];
    this.#paused.clear();
    for (const source of waiting) source.resume();
  }

  forget(source: Pausable): void {
    this.#paused.delete(source);
  }
}
