import {
  close,
  closeSync,
  fdatasync,
  fstatSync,
  ftruncateSync,
  openSync,
  read,
  readSync,
  writeSync,
  writev,
  writevSync,
} from 'node:fs';
import process from 'node:process';
import { promisify } from 'node:util';
import { assert } from '../assert.ts';
import { releaseAll, retainAll } from '../buffer-pool.ts';
import { DiskError, type DiskFile } from '../disk.ts';
import { toDiskError } from './disk-error.ts';

const closeAsync = promisify(close);
const readAsync = promisify(read);
const writeAsync = promisify(writev);

/** The maximum number of chunks in one writev call. It is below IOV_MAX (1024) on all systems. */
const chunksPerWriteMax = 512;

/**
 * Closing a file can free its blocks. Up to this size, that costs less than waking a thread, so the file is closed on
 * the event loop.
 */
export const smallFileBytesMax = 65_536;

/** A file descriptor. Writes and `readNow` are synchronous calls into the page cache. */
export class NodeDiskFile implements DiskFile {
  readonly path: string;
  readonly identity: string;
  readonly #descriptor: number;
  #size: number;
  /** The last `prepareAppend`, until the next change or sync. `count` is the number of chunks that it has written. */
  #prepared: { count: number } | undefined;
  #closing: Promise<void> | undefined;
  /** The failed sync or write after which no data of this handle can be considered safe. */
  #failure: DiskError | undefined;
  /**
   * The number of calls in progress on the thread pool. The descriptor is closed only after they complete, because its
   * number could otherwise be reused for another file.
   */
  #running = 0;
  /** The sync in progress on `#descriptor`. It never rejects. */
  #syncing: Promise<void> | undefined;
  #onIdle: (() => void) | undefined;

  constructor(path: string, descriptor: number) {
    this.path = path;
    this.#descriptor = descriptor;
    const { size, dev, ino } = fstatSync(descriptor, { bigint: true });
    this.#size = Number(size);
    this.identity = `${dev}:${ino}`;
  }

  get size(): number {
    return this.#size;
  }

  append(chunks: readonly Uint8Array[]): void {
    this.#checkWritable('append to');
    let position = this.#size;
    const preparedCount = this.#prepared?.count ?? 0;
    this.#prepared = undefined;
    for (let index = 0; index < preparedCount; index++) position += (chunks[index] as Uint8Array).length;
    try {
      for (let index = preparedCount; index < chunks.length; index += chunksPerWriteMax) {
        position += this.#writeAll(chunks.slice(index, index + chunksPerWriteMax), position);
      }
    } catch (error) {
      this.#undoAppend();
      throw toDiskError(error, 'append to', this.path);
    }
    this.#size = position;
  }

  async prepareAppend(chunks: readonly Uint8Array[]): Promise<void> {
    this.#checkWritable('append to');
    const prepared = { count: 0 };
    this.#prepared = prepared;
    this.#running++;
    // The caller may release the chunks while the thread still reads them.
    retainAll(chunks);
    const result = await writeAsync(this.#descriptor, chunks, this.#size).catch(() => undefined);
    releaseAll(chunks);
    if (this.#prepared === prepared && result?.bytesWritten === sizeOf(chunks)) prepared.count = chunks.length;
    else this.#undoAppend();
    this.#finished();
  }

  writeAt(position: number, bytes: Uint8Array): void {
    this.#checkWritable('write');
    try {
      this.#writeAll([bytes], position);
    } catch (error) {
      throw toDiskError(error, 'write', this.path);
    }
    if (bytes.length > 0) this.#size = Math.max(this.#size, position + bytes.length);
  }

  async read(position: number, length: number, into?: Uint8Array): Promise<Uint8Array> {
    this.#checkOpen('read');
    const bytes = into?.subarray(0, this.#readable(position, length)) ?? this.#bufferFor(position, length);
    this.#running++;
    try {
      let filled = 0;
      while (filled < bytes.length) {
        const rest = bytes.length - filled;
        const { bytesRead } = await readAsync(this.#descriptor, bytes, filled, rest, position + filled);
        if (bytesRead === 0) break;
        filled += bytesRead;
      }
      return bytes.subarray(0, filled);
    } catch (error) {
      throw toDiskError(error, 'read', this.path);
    } finally {
      this.#finished();
    }
  }

  readNow(position: number, length: number): Uint8Array {
    this.#checkOpen('read');
    const bytes = this.#bufferFor(position, length);
    try {
      let filled = 0;
      while (filled < bytes.length) {
        const count = readSync(this.#descriptor, bytes, filled, bytes.length - filled, position + filled);
        if (count === 0) break;
        filled += count;
      }
      return bytes.subarray(0, filled);
    } catch (error) {
      throw toDiskError(error, 'read', this.path);
    }
  }

  truncate(size: number): void {
    this.#checkWritable('truncate');
    this.#prepared = undefined;
    try {
      ftruncateSync(this.#descriptor, size);
    } catch (error) {
      throw toDiskError(error, 'truncate', this.path);
    }
    this.#size = size;
  }

  async sync(): Promise<void> {
    if (this.#prepared !== undefined && !this.#closing) this.#undoAppend();
    this.#checkWritable('sync');
    this.#running++;
    // The kernel reports a lost page once to each descriptor, so two syncs at a time must not share one.
    const second = this.#syncing && this.#openAgain();
    if (second === undefined) {
      while (this.#syncing) await this.#syncing;
      this.#syncing = this.#syncThrough(this.#descriptor);
      await this.#syncing;
      this.#syncing = undefined;
    } else {
      // The earlier sync may have received the error before the second descriptor was opened.
      await Promise.all([this.#syncing, this.#syncThrough(second)]);
      close(second, () => {});
    }
    this.#finished();
    if (this.#failure) throw this.#failure;
  }

  #syncThrough(descriptor: number): Promise<void> {
    return new Promise((resolve) => {
      fdatasync(descriptor, (error) => {
        if (error) this.#failure ??= toDiskError(error, 'sync', this.path);
        resolve();
      });
    });
  }

  /** Returns undefined if no descriptor is available, or the system may report an error only once. */
  #openAgain(): number | undefined {
    if (process.platform !== 'linux') return undefined;
    try {
      return openSync(`/proc/self/fd/${this.#descriptor}`, 'r');
    } catch {
      return undefined;
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  closeNow(): void {
    assert(this.#running === 0, 'a file is closed synchronously only while it is idle');
    if (this.#closing) return;
    this.#closing = Promise.resolve();
    try {
      closeSync(this.#descriptor);
    } catch (error) {
      throw toDiskError(error, 'close', this.path);
    }
  }

  async #close(): Promise<void> {
    if (this.#running > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
    try {
      if (this.#size <= smallFileBytesMax) closeSync(this.#descriptor);
      else await closeAsync(this.#descriptor);
    } catch (error) {
      throw toDiskError(error, 'close', this.path);
    }
  }

  #finished(): void {
    this.#running--;
    if (this.#running === 0) this.#onIdle?.();
  }

  /** Allocates no more than the file contains. */
  #bufferFor(position: number, length: number): Buffer {
    return Buffer.allocUnsafeSlow(this.#readable(position, length));
  }

  #readable(position: number, length: number): number {
    return Math.max(0, Math.min(length, this.#size - position));
  }

  /** The kernel may write only a part, for example on a nearly full disk. The rest is then written again. */
  #writeAll(chunks: readonly Uint8Array[], position: number): number {
    const [first] = chunks;
    if (first === undefined) return 0;
    const total = sizeOf(chunks);
    let written =
      chunks.length === 1
        ? writeSync(this.#descriptor, first, 0, total, position)
        : writevSync(this.#descriptor, chunks, position);
    if (written === total) return total;
    const rest = Buffer.concat(chunks);
    while (written < total) {
      written += writeSync(this.#descriptor, rest, written, total - written, position + written);
    }
    return total;
  }

  /**
   * A failed append must not leave a partial batch. If the truncation also fails, no further append is accepted, and
   * recovery truncates the file.
   */
  #undoAppend(): void {
    this.#prepared = undefined;
    try {
      ftruncateSync(this.#descriptor, this.#size);
    } catch (error) {
      this.#failure ??= toDiskError(error, 'undo a failed append to', this.path);
    }
  }

  #checkOpen(action: string): void {
    if (this.#closing) throw new DiskError('closed', this.path, `cannot ${action} ${this.path}: it is closed`);
  }

  #checkWritable(action: string): void {
    this.#checkOpen(action);
    if (this.#failure) throw this.#failure;
  }
}

function sizeOf(chunks: readonly Uint8Array[]): number {
  return chunks.reduce((sum, chunk) => sum + chunk.length, 0);
}
