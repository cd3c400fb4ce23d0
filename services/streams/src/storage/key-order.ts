import type { RowArena } from './row-arena.ts';

/** A walk through keys. An undefined bound is the end of the table. */
export interface Walk {
  start: Buffer | undefined;
  includesStart: boolean;
  /** The last key in the direction of the walk, included. */
  readonly end: Buffer | undefined;
  readonly reverse: boolean;
}

/** A digit of 26 bits and a row's number fit into one double. */
export const rowsMax: number = 2 ** 27;

/** The numbers of all rows in the order of their keys. It sorts plain numbers, three bytes of the keys at a time. */
export function sortedIds(rows: RowArena): Int32Array {
  const ids = new Int32Array(rows.size).map((_, id) => id);
  const packed = new Float64Array(rows.size);
  const runs = [{ from: 0, to: rows.size, depth: 0 }];
  for (let run = runs.pop(); run !== undefined; run = runs.pop()) {
    const { from, to, depth } = run;
    let isSorted = true;
    for (let i = from; i < to; i++) {
      packed[i] = rows.digit(ids[i]!, depth) * rowsMax + ids[i]!;
      if (i > from && packed[i]! < packed[i - 1]!) isSorted = false;
    }
    if (!isSorted) packed.subarray(from, to).sort();
    for (let i = from; i < to; ) {
      const first = i;
      const base = Math.floor(packed[i]! / rowsMax) * rowsMax;
      for (; i < to && packed[i]! - base < rowsMax; i++) ids[i] = packed[i]! - base;
      if (i - first > 1) runs.push({ from: first, to: i, depth: depth + 3 });
    }
  }
  return ids;
}

/** A block is split when it has more rows, so that an insertion moves few of them. */
const blockRowsMax = 128;

/** The order of the rows in an arena, kept up while rows are added. */
export class KeyOrder {
  readonly #rows: RowArena;
  /** No block is empty, except the only one of an empty arena. */
  readonly #blocks: number[][];
  /** The first row of each block. */
  readonly #firsts: number[];
  /** Where the last search ended. A walk goes on from there without a search. */
  #block = 0;
  #index = 0;

  constructor(rows: RowArena) {
    const ids = sortedIds(rows);
    const size = blockRowsMax / 2;
    const length = Math.max(1, Math.ceil(ids.length / size));
    this.#rows = rows;
    this.#blocks = Array.from({ length }, (_, i) => [...ids.subarray(i * size, (i + 1) * size)]);
    this.#firsts = this.#blocks.map(([first = 0]) => first);
  }

  add(id: number, key: Uint8Array): void {
    this.#seek(key);
    const ids = this.#blocks[this.#block]!;
    ids.splice(this.#index, 0, id);
    if (ids.length <= blockRowsMax) return;
    this.#firsts.splice(this.#block + 1, 0, ids[blockRowsMax / 2]!);
    this.#blocks.splice(this.#block + 1, 0, ids.splice(blockRowsMax / 2));
  }

  /** The first row of a walk, or -1. */
  first(walk: Walk): number {
    const id = this.#next(walk) ?? -1;
    if (id < 0 || walk.end === undefined) return id;
    const order = this.#rows.compare(id, walk.end);
    return (walk.reverse ? order < 0 : order > 0) ? -1 : id;
  }

  #next({ start, includesStart, reverse }: Walk): number | undefined {
    const blocks = this.#blocks;
    if (start === undefined) return reverse ? blocks.at(-1)?.at(-1) : blocks[0]?.[0];
    const isThere = this.#seek(start);
    const ids = blocks[this.#block]!;
    if (isThere && includesStart) return ids[this.#index];
    if (reverse) {
      if (this.#index > 0) return ids[--this.#index];
      return this.#block > 0 ? blocks[this.#block - 1]?.at(-1) : undefined;
    }
    if (isThere) this.#index++;
    return ids[this.#index] ?? this.#firsts[this.#block + 1];
  }

  /** Moves to the place where the key is or belongs. Returns whether it is there. */
  #seek(key: Uint8Array): boolean {
    if (this.#isAt(key)) return true;
    let low = 0;
    let high = this.#firsts.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if (this.#rows.compare(this.#firsts[middle]!, key) <= 0) low = middle;
      else high = middle - 1;
    }
    this.#block = low;
    const ids = this.#blocks[low]!;
    for (low = 0, high = ids.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if (this.#rows.compare(ids[middle]!, key) < 0) low = middle + 1;
      else high = middle;
    }
    this.#index = low;
    return this.#isAt(key);
  }

  #isAt(key: Uint8Array): boolean {
    const ids = this.#blocks[this.#block]!;
    return this.#index < ids.length && this.#rows.compare(ids[this.#index]!, key) === 0;
  }
}
