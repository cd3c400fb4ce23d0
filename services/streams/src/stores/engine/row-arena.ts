import type { Row } from '../rows.ts';
import { compareAt, copyInto, copyOf } from './bytes.ts';
import { seal, trailerBytes } from './row-format.ts';

/** The header before each key holds the key length, the value length (-1 for none) and the size of the whole slot. */
const headerBytes = 12;
const arenaBytesMax = 2 ** 32 - 1;

/**
 * Copies of rows in one buffer, numbered from 0. They add no garbage collection cost, keep no fetch response alive, and
 * are passed to SQLite unchanged. A row without a value is a tombstone.
 */
export class RowArena {
  size = 0;
  #bytes = Buffer.allocUnsafeSlow(512);
  #buffer = this.#bytes.buffer;
  #view = new DataView(this.#buffer);
  #starts = new Uint32Array(8);
  #end = 0;
  /** The size of the slots that were abandoned when their rows grew. */
  #abandoned = 0;

  /** The size of the rows, including their share of the lookup tables. */
  get bytes(): number {
    return this.#end - this.#abandoned + this.size * 32;
  }

  key(id: number): Buffer {
    const start = this.#starts[id]!;
    return copyOf(this.#bytes, start + headerBytes, this.#view.getInt32(start, true));
  }

  /** -1 for a tombstone. */
  valueLength(id: number): number {
    return this.#view.getInt32(this.#starts[id]! + 4, true);
  }

  row(id: number): Row<Buffer> | undefined {
    const length = this.valueLength(id);
    if (length < 0) return undefined;
    const start = this.#starts[id]!;
    const at = start + headerBytes + this.#view.getInt32(start, true);
    return { value: copyOf(this.#bytes, at, length), timestamp: this.#view.getFloat64(at + length, true) };
  }

  /** Returns a negative number if the row's key sorts before `key`. */
  compare(id: number, key: Uint8Array): number {
    const start = this.#starts[id]!;
    return compareAt(this.#bytes, start + headerBytes, this.#view.getInt32(start, true), key);
  }

  /**
   * Packs three bytes of a key, starting at `depth`, with their count in two bits. These numbers sort like the keys.
   */
  digit(id: number, depth: number): number {
    const start = this.#starts[id]!;
    const count = Math.min(3, this.#view.getInt32(start, true) - depth);
    const missingBits = 8 * (3 - count);
    return (((this.#view.getUint32(start + headerBytes + depth) >>> 8) >>> missingBits) << (missingBits + 2)) | count;
  }

  /** Appends the key and value of a row in their on-disk format. Both are views that are valid until the next write. */
  pushColumns(id: number, columns: Uint8Array[]): void {
    const keyAt = this.#starts[id]! + headerBytes;
    const valueAt = keyAt + this.#view.getInt32(keyAt - headerBytes, true);
    const length = this.valueLength(id) + trailerBytes;
    seal(this.#bytes, keyAt, valueAt + length);
    columns.push(new Uint8Array(this.#buffer, keyAt, valueAt - keyAt), new Uint8Array(this.#buffer, valueAt, length));
  }

  /** Overwrites a row with the same key, or adds one if `id` is `size`. */
  protected write(id: number, key: Uint8Array, value: Uint8Array | null, timestamp: number): void {
    const needed = headerBytes + key.length + (value?.length ?? 0) + trailerBytes;
    const room = id === this.size ? 0 : this.#view.getInt32(this.#starts[id]! + 8, true);
    if (needed > room) {
      this.#place(id, key, needed);
      this.#abandoned += room;
    }
    const start = this.#starts[id]!;
    this.#view.setInt32(start + 4, value?.length ?? -1, true);
    if (value === null) return;
    copyInto(value, this.#bytes, start + headerBytes + key.length);
    this.#view.setFloat64(start + needed - trailerBytes, timestamp, true);
  }

  #place(id: number, key: Uint8Array, size: number): void {
    if (this.#end + size > this.#bytes.length) this.#makeRoom(size);
    if (id === this.#starts.length) {
      const starts = new Uint32Array(2 * id);
      starts.set(this.#starts);
      this.#starts = starts;
    }
    if (id === this.size) this.size++;
    this.#starts[id] = this.#end;
    this.#view.setInt32(this.#end, key.length, true);
    this.#view.setInt32(this.#end + 8, size, true);
    copyInto(key, this.#bytes, this.#end + headerBytes);
    this.#end += size;
  }

  /** Moves the rows to a new buffer, without the abandoned slots. */
  #makeRoom(more: number): void {
    const needed = this.#end - this.#abandoned + more;
    if (needed > arenaBytesMax) throw new RangeError('a store has more than 4 GiB in memory: use a stateDir');
    const bytes = Buffer.allocUnsafeSlow(Math.min(2 * needed, arenaBytesMax));
    if (this.#abandoned === 0) this.#bytes.copy(bytes, 0, 0, this.#end);
    else {
      this.#end = this.#abandoned = 0;
      for (let id = 0; id < this.size; id++) {
        const start = this.#starts[id]!;
        this.#starts[id] = this.#end;
        this.#end += this.#bytes.copy(bytes, this.#end, start, start + this.#view.getInt32(start + 8, true));
      }
    }
    this.#bytes = bytes;
    this.#buffer = bytes.buffer;
    this.#view = new DataView(bytes.buffer);
  }
}
