import { type ByteLimit, currentBytes } from '@naru/runtime';

/** A connection that receives a large request. */
export interface Receiver {
  /** Called when there is memory for the request. */
  granted(): void;
}

/** Reserved memory, and when it was reserved. */
interface Grant {
  readonly bytes: number;
  readonly atMs: number;
}

/**
 * Memory for the requests that all connections are receiving. Large requests are read in the order of arrival, and only
 * when memory is available for their announced size. The head of the queue is admitted regardless of its size once all
 * other memory is released.
 */
export class FrameMemory {
  readonly #bytesMax: ByteLimit;
  readonly #nowMs: () => number;
  readonly #granted = new Map<Receiver, Grant>();
  /** Waiting receivers with the bytes that they need, in the order of arrival. */
  readonly #waiting = new Map<Receiver, number>();
  #grantedBytes = 0;
  #isGranting = false;

  constructor(bytesMax: ByteLimit, nowMs: () => number) {
    this.#bytesMax = bytesMax;
    this.#nowMs = nowMs;
  }

  /** Returns true if the memory is available. Otherwise `granted` is called later. */
  reserve(receiver: Receiver, bytes: number): boolean {
    if (this.#waiting.size === 0 && this.#fits(bytes)) {
      this.#grant(receiver, bytes);
      return true;
    }
    this.#waiting.set(receiver, bytes);
    return false;
  }

  /** Called when the request is complete or was abandoned. Does nothing without a reservation. */
  release(receiver: Receiver): void {
    this.#waiting.delete(receiver);
    const grant = this.#granted.get(receiver);
    if (grant !== undefined) {
      this.#granted.delete(receiver);
      this.#grantedBytes -= grant.bytes;
    }
    this.#grantWaiting();
  }

  /** While others wait, returns the receivers that have held their memory for at least `ms`. */
  slow(ms: number): readonly Receiver[] {
    if (this.#waiting.size === 0) return [];
    const beforeMs = this.#nowMs() - ms;
    return [...this.#granted].filter(([, { atMs }]) => atMs <= beforeMs).map(([receiver]) => receiver);
  }

  #fits(bytes: number): boolean {
    return this.#grantedBytes === 0 || this.#grantedBytes + bytes <= currentBytes(this.#bytesMax);
  }

  #grant(receiver: Receiver, bytes: number): void {
    this.#granted.set(receiver, { bytes, atMs: this.#nowMs() });
    this.#grantedBytes += bytes;
  }

  /** `granted` may call `release` synchronously. The running loop then continues, and no nested loop starts. */
  #grantWaiting(): void {
    if (this.#isGranting) return;
    this.#isGranting = true;
    for (const [receiver, bytes] of this.#waiting) {
      if (!this.#fits(bytes)) break;
      this.#waiting.delete(receiver);
      this.#grant(receiver, bytes);
      receiver.granted();
    }
    this.#isGranting = false;
  }
}
