import { hash } from 'node:crypto';
import { TaskMemory } from '@naru/runtime/workers';

/** A slot holds 16 bytes of the key's hash and the offset as a float, which is exact for every safe integer. */
const slotBytes = 24;
/** A fuller table needs too many probes. Kafka's `log.cleaner.io.buffer.load.factor`. */
const loadFactor = 0.9;
const slotsMin = 16;

/**
 * Maps every key that the cleaner has seen to its last offset, in bounded memory: a key of any length uses 24 bytes. A
 * hash collision would lose a record, so the hash is cryptographic (the first half of SHA-256) and collisions cannot be
 * constructed.
 *
 * The table uses open addressing with linear probing. Entries are never removed.
 */
export class OffsetMap {
  readonly capacity: number;
  readonly #slots: number;
  readonly #words: Uint32Array;
  /** The offset plus one, or 0 for a free slot. */
  readonly #offsets: Float64Array;
  readonly #hash = new Uint32Array(4);
  #size: number;

  /**
   * Sizes the map for `entriesWanted` entries, but uses at most `bytesMax` bytes. `table` is either new, or holds the
   * `size` entries of a map with the same limits.
   */
  constructor(bytesMax: number, entriesWanted: number, table = new TaskMemory(), size = 0) {
    this.#size = size;
    const slotsMax = Math.max(slotsMin, Math.floor(bytesMax / slotBytes));
    this.#slots = Math.min(slotsMax, Math.max(slotsMin, Math.ceil(entriesWanted / loadFactor) + 1));
    this.capacity = Math.floor(this.#slots * loadFactor);
    const memory = table.reserve(this.#slots * slotBytes).buffer;
    this.#words = new Uint32Array(memory);
    this.#offsets = new Float64Array(memory);
  }

  get size(): number {
    return this.#size;
  }

  get sizeBytes(): number {
    return this.#slots * slotBytes;
  }

  /** Returns false when the key is new and the map is full. Offsets must ascend. */
  put(key: Uint8Array, offset: number): boolean {
    const slot = this.#find(key);
    const at = slot * 3 + 2;
    if (this.#offsets[at] === 0) {
      if (this.#size === this.capacity) return false;
      this.#words.set(this.#hash, slot * 6);
      this.#size++;
    }
    this.#offsets[at] = offset + 1;
    return true;
  }

  /** Returns -1 for an unknown key. */
  get(key: Uint8Array): number {
    return (this.#offsets[this.#find(key) * 3 + 2] as number) - 1;
  }

  /** Returns the slot that holds the key, or the free slot where the key belongs. */
  #find(key: Uint8Array): number {
    const digest = hash('sha256', key, 'binary');
    const words = this.#hash;
    for (let i = 0; i < 4; i++) {
      const at = i * 4;
      words[i] =
        digest.charCodeAt(at) |
        (digest.charCodeAt(at + 1) << 8) |
        (digest.charCodeAt(at + 2) << 16) |
        (digest.charCodeAt(at + 3) << 24);
    }
    let slot = (words[0] as number) % this.#slots;
    while (this.#offsets[slot * 3 + 2] !== 0 && !this.#isAt(slot * 6)) slot = slot + 1 === this.#slots ? 0 : slot + 1;
    return slot;
  }

  #isAt(at: number): boolean {
    const words = this.#words;
    const wanted = this.#hash;
    return (
      words[at] === wanted[0] &&
      words[at + 1] === wanted[1] &&
      words[at + 2] === wanted[2] &&
      words[at + 3] === wanted[3]
    );
  }
}
