import fc from 'fast-check';
import { expect, test } from 'vitest';
import { replicaTranslator } from './placement.ts';

test('a partition keeps its remaining brokers, and as many replicas as there are brokers for', () => {
  const ids = fc.uniqueArray(fc.nat(9), { minLength: 1 });
  const property = fc.property(ids, ids, fc.integer({ min: 1, max: 5 }), (before, after, count) => {
    const replicas = before.slice(0, count);
    const placed = replicaTranslator(before, after)(replicas);
    expect(placed).toEqual([...new Set(placed)].filter((id) => after.includes(id)));
    expect(placed).toHaveLength(Math.min(replicas.length, after.length));
    expect(placed).toEqual(expect.arrayContaining(replicas.filter((id) => after.includes(id))));
  });
  fc.assert(property, { seed: 1 });
});

test('new brokers succeed the missing ones in order, and the remaining replicas are spread', () => {
  const translate = replicaTranslator([1, 2, 3, 4], [10, 2, 9]);
  expect(translate([3, 2, 1])).toEqual([10, 2, 9]);
  expect([[4], [4], [4]].flatMap(translate)).toEqual([10, 2, 9]);
});
