import fc from 'fast-check';
import { expect, test } from 'vitest';
import { binarySearch } from './binary-search.ts';

test('finds what a linear search finds, in a logarithmic number of steps within the list', () => {
  const property = fc.property(fc.array(fc.nat(20), { maxLength: 70, size: 'max' }), fc.nat(21), (items, wanted) => {
    const sorted = items.toSorted((a, b) => a - b);
    const visited: number[] = [];
    const found = binarySearch(sorted.length, (index) => {
      visited.push(index);
      return (sorted[index] as number) >= wanted;
    });
    expect(found).toBe([...sorted, Infinity].findIndex((item) => item >= wanted));
    expect(visited.filter((index) => !(index in sorted))).toEqual([]);
    expect(visited.length).toBeLessThanOrEqual(Math.ceil(Math.log2(sorted.length + 1)));
  });
  fc.assert(property, { seed: 1, numRuns: 300 });
});
