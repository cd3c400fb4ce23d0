import type { RowArena } from './row-arena.ts';

/** A digit of 26 bits and a row id fit into one double. */
export const rowsMax: number = 2 ** 27;

/** Rows whose keys are the same up to `depth`. */
interface Run {
  readonly from: number;
  readonly to: number;
  readonly depth: number;
}

/** Returns the ids of the selected rows in key order. Sorts plain numbers that each cover three bytes of a key. */
export function sortedIds(rows: RowArena, isSelected: (id: number) => boolean): Int32Array {
  const ids = selectedIds(rows.size, isSelected);
  const packed = new Float64Array(ids.length);
  const runs: Run[] = [{ from: 0, to: ids.length, depth: 0 }];
  // The steps are separate functions, because V8 repeatedly deoptimizes nested loops of such different lengths.
  for (let run = runs.pop(); run !== undefined; run = runs.pop()) {
    if (!pack(rows, run, ids, packed)) packed.subarray(run.from, run.to).sort();
    unpack(run, packed, ids, runs);
  }
  return ids;
}

function selectedIds(size: number, isSelected: (id: number) => boolean): Int32Array {
  const ids = new Int32Array(size);
  let count = 0;
  for (let id = 0; id < size; id++) if (isSelected(id)) ids[count++] = id;
  return ids.subarray(0, count);
}

/** Returns whether the numbers are sorted already. */
function pack(rows: RowArena, { from, to, depth }: Run, ids: Int32Array, packed: Float64Array): boolean {
  let isSorted = true;
  for (let i = from; i < to; i++) {
    packed[i] = rows.digit(ids[i]!, depth) * rowsMax + ids[i]!;
    if (i > from && packed[i]! < packed[i - 1]!) isSorted = false;
  }
  return isSorted;
}

/** Adds a run for each digit that several rows have. */
function unpack({ from, to, depth }: Run, packed: Float64Array, ids: Int32Array, runs: Run[]): void {
  for (let i = from, first = from; i < to; i++) {
    const base = Math.floor(packed[i]! / rowsMax) * rowsMax;
    ids[i] = packed[i]! - base;
    if (i + 1 < to && packed[i + 1]! - base < rowsMax) continue;
    if (i > first) runs.push({ from: first, to: i + 1, depth: depth + 3 });
    first = i + 1;
  }
}
