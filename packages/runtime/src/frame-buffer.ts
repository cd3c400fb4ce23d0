import { releaseBytes, takeBytes } from './buffer-pool.ts';

/** A frame up to this size gets its whole buffer immediately. */
export const preallocatedBytesMax = 2 * 1_048_576;

export type FrameProgress = Pick<FrameBuffer, 'length' | 'filledBytes'>;

/**
 * Collects a frame of a known length from borrowed chunks. A large frame gets its whole buffer only when 2 MiB have
 * arrived, so that a peer that announces much but sends little uses little memory. The pages of the buffer become
 * resident as they are filled. Buffers of intermediate sizes would stay with the allocator.
 */
export class FrameBuffer {
  readonly length: number;
  readonly #allocate: (length: number) => Buffer;
  #bytes: Buffer;
  #filled = 0;

  /** With `isPooled`, the owner must release `bytes`. */
  constructor(length: number, isPooled: boolean) {
    this.length = length;
    this.#allocate = isPooled ? takeBytes : Buffer.allocUnsafe;
    this.#bytes = this.#allocate(Math.min(length, preallocatedBytesMax));
  }

  get filledBytes(): number {
    return this.#filled;
  }

  get isComplete(): boolean {
    return this.#filled === this.length;
  }

  /** The frame, once it is complete. */
  get bytes(): Buffer {
    return this.#bytes;
  }

  /** Copies the missing bytes from `position` on, and returns the position after them. */
  fill(chunk: Uint8Array, position: number): number {
    const count = Math.min(chunk.length - position, this.length - this.#filled);
    if (this.#filled + count > this.#bytes.length) this.#grow();
    this.#bytes.set(count === chunk.length ? chunk : chunk.subarray(position, position + count), this.#filled);
    this.#filled += count;
    return position + count;
  }

  #grow(): void {
    const larger = this.#allocate(this.length);
    this.#bytes.copy(larger, 0, 0, this.#filled);
    releaseBytes(this.#bytes);
    this.#bytes = larger;
  }
}
