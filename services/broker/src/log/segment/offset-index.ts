import { binarySearch } from '@naru/runtime';

/** Kafka's `.index`: entries of relative offset (i32) and file position (i32), big endian, both strictly increasing. */
export const offsetIndexEntryBytes = 8;

/** Small enough for V8 to store the array on its heap, so that the index of an idle log needs no buffer. */
const entriesAtFirst = 4;
/** Shared by all empty indexes. */
const noEntries = new Int32Array(0);

/**
 * Maps offsets to positions in the segment file. As in Kafka, there is one entry per `index.interval.bytes`, which
 * holds the last offset of a batch and the position where the batch starts. The index is kept in memory while it is in
 * use, and is written only when the segment is sealed or the log is closed. Recovery scans the end of an unsealed
 * segment anyway, so an append costs one write instead of three.
 */
export class OffsetIndex {
  readonly baseOffset: number;
  /** Relative offset and position, alternating. */
  #entries: Int32Array = noEntries;
  #count = 0;

  constructor(baseOffset: number) {
    this.baseOffset = baseOffset;
  }

  get sizeBytes(): number {
    return this.#count * offsetIndexEntryBytes;
  }

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  /** The entry that was added last. */
  get last(): { readonly offset: number; readonly position: number } | undefined {
    return this.#count === 0 ? undefined : this.#at(this.#count - 1);
  }

  append(offset: number, position: number): void {
    if (this.#count * 2 === this.#entries.length) {
      const larger = new Int32Array(2 * Math.max(this.#entries.length, entriesAtFirst));
      larger.set(this.#entries);
      this.#entries = larger;
    }
    this.#entries[this.#count * 2] = offset - this.baseOffset;
    this.#entries[this.#count * 2 + 1] = position;
    this.#count++;
  }

  /**
   * Returns the position of a batch that starts at or below `offset`: the position in the last entry that is not above
   * `offset`, or 0.
   */
  positionFor(offset: number): number {
    const below = this.#countUpTo(offset);
    return below === 0 ? 0 : (this.#entries[below * 2 - 1] as number);
  }

  /** Removes the entries from `offset` on. */
  truncateTo(offset: number): void {
    this.#count = this.#countUpTo(offset - 1);
  }

  /** The content of the index file. */
  encode(): Uint8Array {
    const bytes = Buffer.allocUnsafe(this.sizeBytes);
    for (let i = 0; i < this.#count * 2; i++) bytes.writeInt32BE(this.#entries[i] as number, i * 4);
    return bytes;
  }

  /** Returns undefined when the bytes cannot be the index of a segment of `segmentBytes`. It must then be rebuilt. */
  static decode(baseOffset: number, bytes: Uint8Array, segmentBytes: number): OffsetIndex | undefined {
    if (bytes.length % offsetIndexEntryBytes !== 0) return undefined;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const index = new OffsetIndex(baseOffset);
    let lastOffset = -1;
    let lastPosition = -1;
    for (let at = 0; at < bytes.length; at += offsetIndexEntryBytes) {
      const relative = view.getInt32(at);
      const position = view.getInt32(at + 4);
      if (relative <= lastOffset || position <= lastPosition || position >= segmentBytes) return undefined;
      index.append(baseOffset + relative, position);
      lastOffset = relative;
      lastPosition = position;
    }
    return index;
  }

  #at(i: number): { offset: number; position: number } {
    return {
      offset: this.baseOffset + (this.#entries[i * 2] as number),
      position: this.#entries[i * 2 + 1] as number,
    };
  }

  /** Number of entries with an offset of at most `offset`. */
  #countUpTo(offset: number): number {
    const relative = offset - this.baseOffset;
    return binarySearch(this.#count, (i) => (this.#entries[i * 2] as number) > relative);
  }
}
