import { binarySearch } from '@naru/runtime';

/**
 * Kafka's `.timeindex`: entries of timestamp (i64) and relative offset (i32), big endian; timestamps strictly increase.
 */
export const timeIndexEntryBytes = 12;

/** Small enough for V8 to store the array on its heap, so that the index of an idle log needs no buffer. */
const entriesAtFirst = 4;
/** Shared by all empty indexes. */
const [noTimestamps, noOffsets] = [new Float64Array(0), new Int32Array(0)];

/**
 * An entry (T, O) means that T is the largest timestamp up to offset O, and that the batch ending at O is the first one
 * with it. Kept in memory and written to its file like the offset index.
 */
export class TimeIndex {
  readonly baseOffset: number;
  #timestamps: Float64Array = noTimestamps;
  #offsets: Int32Array = noOffsets;
  #count = 0;

  constructor(baseOffset: number) {
    this.baseOffset = baseOffset;
  }

  get sizeBytes(): number {
    return this.#count * timeIndexEntryBytes;
  }

  get last(): { readonly timestampMs: number; readonly offset: number } | undefined {
    if (this.#count === 0) return undefined;
    return {
      timestampMs: this.#timestamps[this.#count - 1] as number,
      offset: this.baseOffset + (this.#offsets[this.#count - 1] as number),
    };
  }

  /** Adds an entry if the timestamp is larger than the last one. */
  maybeAppend(timestampMs: number, offset: number): void {
    if (this.#count > 0 && timestampMs <= (this.#timestamps[this.#count - 1] as number)) return;
    if (timestampMs < 0) return;
    if (this.#count === this.#timestamps.length) this.#grow();
    this.#timestamps[this.#count] = timestampMs;
    this.#offsets[this.#count] = offset - this.baseOffset;
    this.#count++;
  }

  /**
   * Returns the offset at which a search for `timestampMs` starts. The records of all earlier batches are older. This
   * is the offset of the last entry that is not later than `timestampMs`, or else the base offset.
   */
  offsetFor(timestampMs: number): number {
    const count = binarySearch(this.#count, (i) => (this.#timestamps[i] as number) > timestampMs);
    return count === 0 ? this.baseOffset : this.baseOffset + (this.#offsets[count - 1] as number);
  }

  /** Removes the entries from `offset` on. */
  truncateTo(offset: number): void {
    while (this.#count > 0 && (this.#offsets[this.#count - 1] as number) >= offset - this.baseOffset) this.#count--;
  }

  encode(): Uint8Array {
    const bytes = Buffer.allocUnsafe(this.sizeBytes);
    for (let i = 0; i < this.#count; i++) {
      bytes.writeBigInt64BE(BigInt(this.#timestamps[i] as number), i * timeIndexEntryBytes);
      bytes.writeInt32BE(this.#offsets[i] as number, i * timeIndexEntryBytes + 8);
    }
    return bytes;
  }

  /** Returns undefined when the bytes are not a valid time index. */
  static decode(baseOffset: number, bytes: Uint8Array): TimeIndex | undefined {
    if (bytes.length % timeIndexEntryBytes !== 0) return undefined;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const index = new TimeIndex(baseOffset);
    let lastTimestamp = -1;
    let lastOffset = -1;
    for (let at = 0; at < bytes.length; at += timeIndexEntryBytes) {
      const timestampMs = Number(view.getBigInt64(at));
      const relative = view.getInt32(at + 8);
      const fits = timestampMs > lastTimestamp && relative > lastOffset;
      if (!fits || !Number.isSafeInteger(timestampMs)) return undefined;
      index.maybeAppend(timestampMs, baseOffset + relative);
      lastTimestamp = timestampMs;
      lastOffset = relative;
    }
    return index;
  }

  #grow(): void {
    const timestamps = new Float64Array(Math.max(this.#count * 2, entriesAtFirst));
    timestamps.set(this.#timestamps);
    this.#timestamps = timestamps;
    const offsets = new Int32Array(timestamps.length);
    offsets.set(this.#offsets);
    this.#offsets = offsets;
  }
}
