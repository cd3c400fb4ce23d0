import { binarySearch } from '@naru/runtime';
import { compareAt } from './bytes.ts';
import type { RowArena } from './row-arena.ts';
import { sortedIds } from './sort-keys.ts';

/** A traversal of a key range. An undefined bound means the end of the table. */
export interface Walk {
  start: Buffer | undefined;
  includesStart: boolean;
  /** The last key in the direction of the traversal, inclusive. */
  readonly end: Buffer | undefined;
  readonly reverse: boolean;
}

/** A block is split when it exceeds this many rows, so that an insertion moves few rows. */
const blockRowsMax = 64;
/** The index is rebuilt each time the common prefix shrinks. This limit bounds the number of rebuilds. */
const prefixBytesMax = 32;

/**
 * Rows as pairs of a hint and a row id. The hint is the six bytes after the prefix that all keys share. Most
 * comparisons are decided by the hint, and need not load a key from elsewhere in memory.
 */
type Block = number[];

/**
 * A sorted index of the rows in a non-empty arena, maintained as rows are added and deleted. It omits tombstones, which
 * every traversal would have to pass until the next commit.
 */
export class KeyOrder {
  readonly #rows: RowArena;
  readonly #prefix: Buffer;
  /** Only a single block may be empty. */
  readonly #blocks: Block[] = [[]];
  /** For each block but the last, the row that was its last one when it was formed. */
  readonly #lasts: Block = [];
  /** The position at which the last search ended. A traversal continues from there without another search. */
  #block = 0;
  #index = 0;

  constructor(rows: RowArena) {
    // The prefix includes the tombstones, so that it never grows again.
    const ids = sortedIds(rows, () => true);
    const [first, last] = [rows.key(ids[0]!), rows.key(ids.at(-1)!)];
    const differs = first.findIndex((byte, i) => i === prefixBytesMax || byte !== last[i]);
    this.#rows = rows;
    this.#prefix = differs < 0 ? first : first.subarray(0, differs);
    for (const id of ids) {
      if (rows.valueLength(id) < 0) continue;
      if (this.#blocks.at(-1)!.length === 2 * blockRowsMax) this.#blocks.push([]);
      this.#blocks.at(-1)!.push(this.#hintOf(rows.key(id)), id);
    }
    for (const block of this.#blocks.slice(0, -1)) this.#lasts.push(...block.slice(-2));
  }

  ids(): Int32Array {
    const ids = new Int32Array(this.#blocks.reduce((sum, block) => sum + (block.length >> 1), 0));
    let count = 0;
    for (const block of this.#blocks) count = copyIds(block, ids, count);
    return ids;
  }

  /** Returns false if the key lacks the common prefix. The index must then be rebuilt. */
  add(id: number, key: Uint8Array): boolean {
    const hint = this.#hintOf(key);
    if (!Number.isFinite(hint)) return false;
    this.#seek(key, hint);
    const block = this.#blocks[this.#block]!;
    block.splice(2 * this.#index, 0, hint, id);
    if (block.length > 2 * blockRowsMax) {
      this.#blocks.splice(this.#block + 1, 0, block.splice(blockRowsMax));
      this.#lasts.splice(2 * this.#block, 0, ...block.slice(-2));
    }
    return true;
  }

  /** The key must be in the index. */
  remove(key: Uint8Array): void {
    this.#seek(key, this.#hintOf(key));
    const block = this.#blocks[this.#block]!;
    block.splice(2 * this.#index, 2);
    if (block.length > 0 || this.#blocks.length === 1) return;
    this.#blocks.splice(this.#block, 1);
    this.#lasts.splice(2 * Math.min(this.#block, this.#blocks.length - 1), 2);
    this.#block = 0;
  }

  /** Returns the first row of a traversal, or -1. */
  first(walk: Walk): number {
    const id = (this.#next(walk) ?? -1) | 0;
    if (id < 0 || walk.end === undefined) return id;
    const order = this.#rows.compare(id, walk.end);
    return (walk.reverse ? order < 0 : order > 0) ? -1 : id;
  }

  #next({ start, includesStart, reverse }: Walk): number | undefined {
    const blocks = this.#blocks;
    if (start === undefined) return reverse ? blocks.at(-1)?.at(-1) : blocks[0]?.[1];
    const isThere = this.#seek(start, this.#hintOf(start));
    if (!isThere || !includesStart) this.#index += reverse ? -1 : Number(isThere);
    if (this.#index >= 0) return blocks[this.#block]![2 * this.#index + 1] ?? blocks[this.#block + 1]?.[1];
    this.#index = 0;
    return this.#block > 0 ? blocks[this.#block - 1]?.at(-1) : undefined;
  }

  /** Moves to the position of the key, or to its insertion point. Returns whether the key exists. */
  #seek(key: Uint8Array, hint: number): boolean {
    if (this.#isAt(key, hint)) return true;
    this.#block = this.#countBefore(this.#lasts, key, hint);
    this.#index = this.#countBefore(this.#blocks[this.#block]!, key, hint);
    return this.#isAt(key, hint);
  }

  #countBefore(block: Block, key: Uint8Array, hint: number): number {
    return binarySearch(block.length >> 1, (i) => {
      const other = block[2 * i]!;
      return other === hint ? this.#rows.compare(block[2 * i + 1]! | 0, key) >= 0 : other > hint;
    });
  }

  #isAt(key: Uint8Array, hint: number): boolean {
    const block = this.#blocks[this.#block]!;
    const at = 2 * this.#index;
    return at < block.length && block[at] === hint && this.#rows.compare(block[at + 1]! | 0, key) === 0;
  }

  /** Returns an infinite hint for a key without the common prefix, because it sorts before or after all rows. */
  #hintOf(key: Uint8Array): number {
    const { length } = this.#prefix;
    const order = compareAt(key, 0, Math.min(length, key.length), this.#prefix);
    if (order !== 0) return order * Number.POSITIVE_INFINITY;
    let hint = 0;
    for (let i = length; i < length + 6; i++) hint = hint * 256 + (i < key.length ? key[i]! : 0);
    return hint;
  }
}

/** Returns the offset after the copied ids. */
function copyIds(block: Block, target: Int32Array, offset: number): number {
  for (let i = 1; i < block.length; i += 2) target[offset + (i >> 1)] = block[i]!;
  return offset + (block.length >> 1);
}
