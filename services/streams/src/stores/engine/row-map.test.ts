import fc from 'fast-check';
import { expect, test } from 'vitest';
import { hashOf } from './bytes.ts';
import { RowMap } from './row-map.ts';

test('keeps rows that grow and shrink, and sorts keys that begin alike', () => {
  const key = fc
    .array(fc.constantFrom('00', '000000', 'ff', 'ffffff', '80'), { maxLength: 4 })
    .map((all) => all.join(''));
  fc.assert(
    fc.property(fc.array(fc.tuple(key, fc.option(fc.nat(90))), { minLength: 50 }), (writes) => {
      const map = new RowMap(0);
      const expected = new Map<string, string>();
      writes.forEach(([hex, length], i) => {
        map.set(Buffer.from(hex, 'hex'), length === null ? null : Buffer.alloc(length, i), i);
        expected.set(hex, length === null ? `${hex} none` : `${hex} ${Buffer.alloc(length, i)}@${i}`);
      });
      const found = [...map.sorted(), ...map.sortedTombstones()].map((id) => {
        const row = map.row(map.find(map.key(id)));
        return `${map.key(id).toString('hex')} ${row === undefined ? 'none' : `${row.value}@${row.timestamp}`}`;
      });
      const all = [...expected.values()].sort();
      const isTombstone = (row: string): boolean => /^\w* none$/.test(row);
      expect(found).toEqual([...all.filter((row) => !isTombstone(row)), ...all.filter(isTombstone)]);
    }),
  );
});

test('keeps keys apart that have the same hash', () => {
  const [a, b] = [Buffer.from('b5j72b'), Buffer.from('6sxwcw')];
  expect(hashOf(a, 0)).toBe(hashOf(b, 0));
  const map = new RowMap(0);
  expect([map.set(a, a, 0), map.find(b), map.set(b, b, 0), map.find(a)]).toEqual([0, -1, 1, 0]);
});

test('a value that keeps growing counts once', () => {
  const map = new RowMap(0);
  for (let length = 0; length <= 1_000; length++) map.set(Buffer.of(1), Buffer.alloc(length), 0);
  expect(Math.floor(map.bytes / 100)).toBe(10);
});

test('walks find their first key, and no tombstone, while blocks split and vanish and the prefix shrinks', () => {
  const step = fc.tuple(fc.nat(999), fc.nat(999), fc.boolean(), fc.boolean());
  const keyOf = (i: number, number: number): string =>
    `${'5'.repeat(Math.max(0, 40 - (i >> 2)))}${number % 10}------${number}`;
  const property = fc.property(fc.array(step, { minLength: 400, maxLength: 400 }), (steps) => {
    const map = new RowMap(0);
    const keys: string[] = [];
    steps.forEach(([added, asked, includesStart, reverse], i) => {
      const deleted = i % 150 === 149 ? keys.splice(reverse ? 0 : -100, 100) : keys.splice(added, 1);
      for (const key of deleted) map.set(Buffer.from(key), null, 0);
      for (const key of [keyOf(i, added), ...(includesStart ? deleted.slice(0, 1) : [])]) {
        map.set(Buffer.from(key), Buffer.of(1), 0);
        if (!keys.includes(key)) keys.push(key);
      }
      const start = keys.sort()[asked] ?? keyOf(i + 4, asked);
      const ahead = keys.filter((key) => (key === start ? includesStart : key < start === reverse));
      const id = map.first({ start: Buffer.from(start), includesStart, reverse, end: undefined });
      expect(id < 0 ? undefined : String(map.key(id))).toBe(ahead.at(reverse ? -1 : 0));
    });
    expect(Array.from(map.sorted(), (id) => String(map.key(id)))).toEqual(keys);
  });
  fc.assert(property, { numRuns: 5 });
});
