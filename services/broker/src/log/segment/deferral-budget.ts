import { type ByteLimit, currentBytes, releaseBytes, retainBytes } from '@naru/runtime';

/**
 * The memory of the deferred appends of all logs. An append keeps its whole network buffer in memory, so each buffer
 * counts once with its full size.
 */
export class DeferralBudget {
  readonly #bytesMax: ByteLimit;
  /** The number of deferred appends in each buffer. */
  readonly #counts = new Map<ArrayBufferLike, number>();
  #usedBytes = 0;

  constructor(bytesMax: ByteLimit) {
    this.#bytesMax = bytesMax;
  }

  /** Retains the bytes, unless all deferred appends together would exceed the budget or `diskBytesMax`. */
  admit(bytes: Uint8Array, diskBytesMax = Number.POSITIVE_INFINITY): boolean {
    const { buffer } = bytes;
    const count = this.#counts.get(buffer) ?? 0;
    const usedBytes = this.#usedBytes + (count === 0 ? buffer.byteLength : 0);
    if (usedBytes > Math.min(currentBytes(this.#bytesMax), diskBytesMax)) return false;
    this.#usedBytes = usedBytes;
    this.#counts.set(buffer, count + 1);
    retainBytes(bytes);
    return true;
  }

  release(bytes: Uint8Array): void {
    const { buffer } = bytes;
    const count = (this.#counts.get(buffer) as number) - 1;
    if (count > 0) this.#counts.set(buffer, count);
    else {
      this.#counts.delete(buffer);
      this.#usedBytes -= buffer.byteLength;
    }
    releaseBytes(bytes);
  }
}
