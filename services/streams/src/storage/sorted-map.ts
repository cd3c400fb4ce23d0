import type { ByteText } from './byte-text.ts';
import type { Walk } from './database.ts';

/** A block is split when it has more keys, so that an insertion moves few of them. */
const blockKeysMax = 256;

/** A hash map that also keeps its keys in order, but only from the first walk on: most stores never need the order. */
export class SortedMap<V> {
  readonly #values = new Map<ByteText, V>();
  /** No block is empty, except the only one of an empty map. */
  #blocks: ByteText[][] | undefined;
  /** Where the last search ended. A walk goes on from there without a search. */
  #block = 0;
  #index = 0;

  get size(): number {
    return this.#values.size;
  }

  get(key: ByteText): V | undefined {
    return this.#values.get(key);
  }

  set(key: ByteText, value: V): void {
    const { size } = this.#values;
    this.#values.set(key, value);
    if (this.#blocks === undefined || this.#values.size === size) return;
    const keys = this.#seek(this.#blocks, key);
    keys.splice(this.#index, 0, key);
    if (keys.length > blockKeysMax) this.#blocks.splice(this.#block + 1, 0, keys.splice(blockKeysMax / 2));
  }

  delete(key: ByteText): void {
    if (!this.#values.delete(key) || this.#blocks === undefined) return;
    const keys = this.#seek(this.#blocks, key);
    keys.splice(this.#index, 1);
    if (keys.length === 0 && this.#blocks.length > 1) this.#blocks.splice(this.#block, 1);
  }

  values(): Iterable<V> {
    return this.#values.values();
  }

  /** The values in the order of their keys. */
  sorted(): V[] {
    this.#blocks ??= this.#sort();
    const values: V[] = [];
    for (const keys of this.#blocks) for (const key of keys) values.push(this.#values.get(key) as V);
    return values;
  }

  /** The first value of a walk. */
  first(walk: Walk): V | undefined {
    this.#blocks ??= this.#sort();
    const key = this.#firstKey(this.#blocks, walk);
    const { end, reverse } = walk;
    if (key === undefined || (end !== undefined && (reverse ? key < end : key > end))) return undefined;
    return this.#values.get(key);
  }

  #firstKey(blocks: ByteText[][], { start, includesStart, reverse }: Walk): ByteText | undefined {
    if (start === undefined) return reverse ? blocks.at(-1)?.at(-1) : blocks[0]?.[0];
    const keys = this.#seek(blocks, start);
    const isThere = keys[this.#index] === start;
    if (isThere && includesStart) return start;
    if (reverse) {
      if (this.#index > 0) return keys[--this.#index];
      return this.#block > 0 ? blocks[this.#block - 1]?.at(-1) : undefined;
    }
    if (isThere) this.#index++;
    return keys[this.#index] ?? blocks[this.#block + 1]?.[0];
  }

  /** Moves to the place where the key is or belongs, and returns its block. */
  #seek(blocks: ByteText[][], key: ByteText): ByteText[] {
    const last = blocks[this.#block];
    if (last !== undefined && last[this.#index] === key) return last;
    let low = 0;
    let high = blocks.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (blocks[middle]![0]! <= key) low = middle;
      else high = middle - 1;
    }
    this.#block = low;
    const keys = blocks[low]!;
    for (low = 0, high = keys.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if (keys[middle]! < key) low = middle + 1;
      else high = middle;
    }
    this.#index = low;
    return keys;
  }

  #sort(): ByteText[][] {
    const keys = [...this.#values.keys()].sort();
    const size = blockKeysMax / 2;
    const length = Math.max(1, Math.ceil(keys.length / size));
    return Array.from({ length }, (_, i) => keys.slice(i * size, (i + 1) * size));
  }
}
