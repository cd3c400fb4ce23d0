import { binarySearch } from '../binary-search.ts';

/**
 * Compares strings in the order of their UTF-8 bytes. UTF-16 has the same order except for surrogates, which encode the
 * highest characters.
 */
export function compareKeys(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let index = 0; index < length; index++) {
    const left = a.charCodeAt(index);
    const right = b.charCodeAt(index);
    if (left !== right) return rank(left) - rank(right);
  }
  return a.length - b.length;
}

function rank(unit: number): number {
  return unit >= 0xd800 && unit <= 0xdfff ? unit + 0x10000 : unit;
}

/** Position of `key` in a sorted list, or the position at which it would be inserted. */
export function positionOf(keys: readonly string[], key: string): number {
  // Logs grow at the end, so most new keys are the last.
  const last = keys.at(-1);
  if (last === undefined || compareKeys(last, key) < 0) return keys.length;
  return binarySearch(keys.length, (i) => compareKeys(keys[i] as string, key) >= 0);
}
