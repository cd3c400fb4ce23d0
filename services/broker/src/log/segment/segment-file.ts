import { type DiskFile, isDiskError, isDiskShortage } from '@naru/runtime';
import type { DeferralBudget } from './deferral-budget.ts';

/** One system call writes this many chunks on all systems. */
const deferredCountMax = 512;
/** A smaller write costs less than waking a thread. */
const threadedBytesMin = 32_768;

/**
 * The file of a segment, whose last appends may be *deferred*: they stay in memory until the next sync writes them with
 * one call on another thread. `size` and reads include them. A killed process loses them, so an append may be deferred
 * only if its acknowledgement waits for a sync of this file. Every other write first writes the deferred appends.
 */
export class SegmentFile implements DiskFile {
  readonly #file: DiskFile;
  readonly #deferred: Uint8Array[] = [];
  /** For each deferred append, the log end offset before it. */
  readonly #offsets: number[] = [];
  #deferredBytes = 0;
  #budget: DeferralBudget | undefined;
  /** The last write lacked space. No append is deferred until one succeeds, so that producers receive the error. */
  #isFull = false;

  constructor(file: DiskFile) {
    this.#file = file;
  }

  get path(): string {
    return this.#file.path;
  }

  get size(): number {
    return this.#file.size + this.#deferredBytes;
  }

  get deferredBytes(): number {
    return this.#deferredBytes;
  }

  /** The offset at which the deferred appends begin, if there are any. */
  get deferredOffset(): number | undefined {
    return this.#offsets.at(0);
  }

  /** Whether the disk had no space for the deferred appends. */
  get isBlocked(): boolean {
    return this.#isFull && this.#deferredBytes > 0;
  }

  /** Returns false if the caller must use `append` instead. Otherwise the bytes must not change afterwards. */
  defer(bytes: Uint8Array, offset: number, budget: DeferralBudget, diskBytesMax?: number): boolean {
    if (this.#isFull || this.#deferred.length === deferredCountMax || !budget.admit(bytes, diskBytesMax)) return false;
    this.#budget = budget;
    this.#deferred.push(bytes);
    this.#offsets.push(offset);
    this.#deferredBytes += bytes.length;
    return true;
  }

  /** Writes the oldest deferred appends to the page cache. Throws `DiskError`, in which case they remain deferred. */
  writeDeferred(count = this.#deferred.length): void {
    if (count === 0) return;
    this.#write(this.#deferred.slice(0, count));
    this.#drop(0, count);
  }

  append(chunks: readonly Uint8Array[]): void {
    this.writeDeferred();
    this.#write(chunks);
  }

  writeAt(position: number, bytes: Uint8Array): void {
    this.writeDeferred();
    this.#file.writeAt(position, bytes);
  }

  read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    const end = Math.min(position + length, this.size);
    if (end <= Math.max(position, this.#file.size)) return this.#file.read(position, length, into);
    return this.#readWithDeferred(position, into?.subarray(0, end - position) ?? Buffer.allocUnsafe(end - position));
  }

  readNow(position: number, length: number): Uint8Array {
    this.writeDeferred();
    return this.#file.readNow(position, length);
  }

  /** Needs no disk space. During a sync, the file may only be emptied. */
  truncate(size: number): void {
    while (this.#deferredBytes > 0 && this.size > size) {
      const last = this.#deferred.length - 1;
      const chunk = this.#deferred[last] as Uint8Array;
      const excessBytes = this.size - size;
      if (excessBytes >= chunk.length) this.#drop(last, 1);
      else {
        this.#deferred[last] = chunk.subarray(0, -excessBytes);
        this.#deferredBytes -= excessBytes;
      }
    }
    if (this.#deferredBytes === 0) this.#file.truncate(size);
  }

  async sync(): Promise<void> {
    await this.syncAppends();
  }

  /**
   * Resolves with the offset at which the sync has stopped, if it has left appends in memory. On a full disk, the
   * written part is synced nevertheless, because the journal, truncations and compaction depend on that. Syncs must not
   * overlap.
   */
  async syncAppends(): Promise<number | undefined> {
    const count = this.#deferred.length;
    if (count > 0) {
      const { size } = this.#file;
      if (this.#deferredBytes >= threadedBytesMin) await this.#file.prepareAppend?.([...this.#deferred]);
      try {
        // Otherwise another write has written these appends in the meantime.
        if (this.#file.size === size) this.writeDeferred(count);
      } catch (error) {
        if (!isDiskShortage(error)) throw error;
      }
    }
    const stoppedAt = this.deferredOffset;
    await this.#file.sync();
    return stoppedAt;
  }

  /** A damaged log is closed without a sync for its repair, and should keep its end. */
  close(): Promise<void> {
    try {
      this.writeDeferred();
    } catch (error) {
      // The appends were not reported as durable.
      if (!isDiskError(error)) throw error;
    }
    this.#drop(0, this.#deferred.length);
    return this.#file.close();
  }

  /** A read does not write the deferred appends, because it must also succeed on a full disk. */
  async #readWithDeferred(position: number, bytes: Uint8Array): Promise<Uint8Array> {
    const writtenBytes = this.#file.size - position;
    let at = writtenBytes;
    for (const chunk of this.#deferred) {
      if (at >= bytes.length) break;
      bytes.set(chunk.subarray(Math.max(0, -at), bytes.length - at), Math.max(0, at));
      at += chunk.length;
    }
    if (writtenBytes <= 0) return bytes;
    const written = await this.#file.read(position, writtenBytes, bytes);
    if (written.length < writtenBytes) return written;
    if (written.buffer !== bytes.buffer) bytes.set(written);
    return bytes;
  }

  #write(chunks: readonly Uint8Array[]): void {
    try {
      this.#file.append(chunks);
      this.#isFull = false;
    } catch (error) {
      this.#isFull = isDiskError(error, 'full');
      throw error;
    }
  }

  #drop(index: number, count: number): void {
    this.#offsets.splice(index, count);
    for (const chunk of this.#deferred.splice(index, count)) {
      this.#deferredBytes -= chunk.length;
      this.#budget?.release(chunk);
    }
  }
}
