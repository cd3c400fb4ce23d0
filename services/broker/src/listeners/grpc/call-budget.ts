import { RpcError } from '@naru/rpc';
import { type ByteLimit, currentBytes } from '@naru/runtime';

/**
 * Serving a request up to this size, such as a heartbeat or FindCoordinator, costs less than rejecting it and handling
 * the consequences.
 */
const smallBytesMax = 4_096;
/** Maximum number of waiting calls; each holds its request in memory. */
const waitingMax = 10_000;

/**
 * Memory for unary requests. Unlike streams they cannot be paused, and clients treat a rejection as a failure, so their
 * budget is independent of produce requests. Small requests are always admitted, because a member whose heartbeat is
 * late is removed from its group, and the rebalance costs more than the heartbeat. Larger requests are queued while the
 * budget is exhausted. The head of the queue is admitted regardless of its size once no other large request is running.
 */
export class CallBudget {
  readonly #bytesMax: ByteLimit;
  /** Waiting calls with their size in bytes, in the order of arrival. */
  readonly #waiting = new Map<() => void, number>();
  #smallBytes = 0;
  #largeBytes = 0;

  constructor(bytesMax: ByteLimit) {
    this.#bytesMax = bytesMax;
  }

  /** Bytes of the calls that are running. */
  get bytes(): number {
    return this.#smallBytes + this.#largeBytes;
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /**
   * Runs the call when memory is available, unless `signal` aborts first. Fails with `unavailable` when too many calls
   * are waiting.
   */
  async run<Result>(bytes: number, signal: () => AbortSignal, start: () => Promise<Result> | Result): Promise<Result> {
    if (bytes <= smallBytesMax) {
      this.#smallBytes += bytes;
      try {
        return await start();
      } finally {
        this.#smallBytes -= bytes;
      }
    }
    if (this.#waiting.size === 0 && this.#fits(bytes)) this.#largeBytes += bytes;
    else await this.#turn(bytes, signal());
    try {
      return await start();
    } finally {
      this.#largeBytes -= bytes;
      this.#admitWaiting();
    }
  }

  #fits(bytes: number): boolean {
    return this.#largeBytes === 0 || this.#largeBytes + bytes <= currentBytes(this.#bytesMax);
  }

  /** Resolves when the call has been admitted. */
  #turn(bytes: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#waiting.size >= waitingMax) {
        reject(new RpcError('unavailable', 'the broker has too many requests in progress'));
        return;
      }
      const admitted = (): void => {
        signal.removeEventListener('abort', onAbort);
        resolve();
      };
      const onAbort = (): void => {
        this.#waiting.delete(admitted);
        reject(signal.reason);
        this.#admitWaiting();
      };
      if (signal.aborted) {
        reject(signal.reason);
        return;
      }
      signal.addEventListener('abort', onAbort, { once: true });
      this.#waiting.set(admitted, bytes);
    });
  }

  #admitWaiting(): void {
    for (const [admitted, bytes] of this.#waiting) {
      if (!this.#fits(bytes)) return;
      this.#waiting.delete(admitted);
      this.#largeBytes += bytes;
      admitted();
    }
  }
}
