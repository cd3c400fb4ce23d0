import { hashOf } from './bytes.ts';
import { KeyOrder, type Walk } from './key-order.ts';
import { RowArena } from './row-arena.ts';
import { rowsMax, sortedIds } from './sort-keys.ts';

/** A hash map of rows. The sorted index is built on the first traversal, which may never happen. */
export class RowMap extends RowArena {
  readonly seed: number;
  /** Open addressing, at most half full. Each slot holds a hash and a row id plus 1, so 0 marks a free slot. */
  #slots = new Int32Array(16);
  #order: KeyOrder | undefined;

  constructor(seed: number) {
    super();
    this.seed = seed;
  }

  /** Returns the id of a key's row, or -1. */
  find(key: Uint8Array): number {
    return this.size === 0 ? -1 : this.#slots[this.#slotOf(key, hashOf(key, this.seed)) + 1]! - 1;
  }

  /** Returns the id of the row. The id of a key never changes. */
  set(key: Uint8Array, value: Uint8Array | null, timestamp: number): number {
    const hash = hashOf(key, this.seed);
    const slot = this.#slotOf(key, hash);
    const known = this.#slots[slot + 1]! - 1;
    const id = known < 0 ? this.size : known;
    if (id === rowsMax) throw new RangeError(`a store has ${rowsMax} keys in memory: use a stateDir`);
    const wasPresent = known >= 0 && this.valueLength(id) >= 0;
    this.write(id, key, value, timestamp);
    if (wasPresent && value === null) this.#order?.remove(key);
    if (!wasPresent && value !== null && this.#order?.add(id, key) === false) this.#order = undefined;
    if (known >= 0) return id;
    this.#slots[slot] = hash;
    this.#slots[slot + 1] = id + 1;
    if (this.size * 4 > this.#slots.length) this.#grow();
    return id;
  }

  /** Returns the first row of a traversal that is not a tombstone, or -1. */
  first(walk: Walk): number {
    if (this.size === 0) return -1;
    this.#order ??= new KeyOrder(this);
    return this.#order.first(walk);
  }

  /** Returns the ids of the rows that have a value, in key order. */
  sorted(): Int32Array {
    return this.#order?.ids() ?? sortedIds(this, (id) => this.valueLength(id) >= 0);
  }

  /** Returns the ids of the tombstones, in key order. */
  sortedTombstones(): Int32Array {
    return sortedIds(this, (id) => this.valueLength(id) < 0);
  }

  #slotOf(key: Uint8Array, hash: number): number {
    const slots = this.#slots;
    const mask = slots.length - 1;
    for (let slot = (hash << 1) & mask; ; slot = (slot + 2) & mask) {
      const id = slots[slot + 1]! - 1;
      if (id < 0 || (slots[slot] === hash && this.compare(id, key) === 0)) return slot;
    }
  }

  #grow(): void {
    const old = this.#slots;
    const slots = new Int32Array(2 * old.length);
    const mask = slots.length - 1;
    for (let from = 0; from < old.length; from += 2) {
      if (old[from + 1] === 0) continue;
      let slot = (old[from]! << 1) & mask;
      while (slots[slot + 1] !== 0) slot = (slot + 2) & mask;
      slots[slot] = old[from]!;
      slots[slot + 1] = old[from + 1]!;
    }
    this.#slots = slots;
  }
}
