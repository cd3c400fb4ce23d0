import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Row, Rows } from '../rows.ts';

const bytes = (text: string): Buffer => Buffer.from(text, 'latin1');
const row = (text: string, timestamp = 0): Row<Buffer> => ({ value: bytes(text), timestamp });
const keysOf = (found: Iterable<readonly [Buffer, Row<Buffer>]>): string[] =>
  Array.from(found, ([key]) => key.toString('latin1'));

/** Few distinct keys, including empty keys and prefixes of other keys, so that they collide. */
const someKey = fc.string({ unit: fc.constantFrom('\x00', 'a', 'b', '\xff'), maxLength: 3 });
const change = fc.record({ key: someKey, value: fc.option(fc.string(), { nil: null }), time: fc.nat() });

/** The behaviour of `Rows`, in memory and on disk. */
export function rowsContract(open: () => Rows): void {
  describe('rows contract', () => {
    test('returns the last value and its time', () => {
      const rows = open();
      expect(rows.get(bytes('a'))).toBeUndefined();
      rows.set(bytes('a'), row('1', 5));
      rows.set(bytes('a'), row('2', 3));
      expect(rows.get(bytes('a'))).toEqual(row('2', 3));
      rows.delete(bytes('a'));
      rows.delete(bytes('never there'));
      expect(rows.get(bytes('a'))).toBeUndefined();
    });

    test('behaves like a sorted list of all rows', () => {
      const bounds = fc.record({ from: fc.option(someKey), to: fc.option(someKey), reverse: fc.boolean() });
      fc.assert(
        fc.property(fc.array(change, { maxLength: 60 }), bounds, (changes, { from, to, reverse }) => {
          const rows = open();
          const expected = new Map<string, Row<Buffer>>();
          for (const { key, value, time } of changes) {
            if (value === null) {
              rows.delete(bytes(key));
              expected.delete(key);
            } else {
              rows.set(bytes(key), row(value, time));
              expected.set(key, row(value, time));
            }
          }
          const within = [...expected.keys()].filter((key) => (from ?? '') <= key && (to === null || key <= to)).sort();
          const range = { from: from === null ? undefined : bytes(from), to: to === null ? undefined : bytes(to) };
          const found = [...rows.range({ ...range, reverse })];
          expect(keysOf(found)).toEqual(reverse ? within.reverse() : within);
          for (const [key, value] of found) expect(value).toEqual(expected.get(key.toString('latin1')));
        }),
      );
    });

    test('rows may change while a range is read', () => {
      const rows = open();
      for (const key of 'abcdef') rows.set(bytes(key), row(key));
      const seen: string[] = [];
      for (const [key] of rows.range({})) {
        seen.push(key.toString());
        rows.delete(key);
        rows.delete(bytes('d'));
        if (key.toString() === 'b') rows.set(bytes('bb'), row('new'));
      }
      expect(seen).toEqual(['a', 'b', 'bb', 'c', 'e', 'f']);
      expect([...rows.range({})]).toEqual([]);
    });

    test('keeps the order of many keys that come in any order', () => {
      const rows = open();
      const name = (i: number): string => String((i * 7919) % 5_000).padStart(4, '0');
      for (let i = 0; i < 5_000; i++) rows.set(bytes(name(i)), row(name(i)));
      for (let i = 0; i < 5_000; i += 2) rows.delete(bytes(name(i)));
      const left = Array.from({ length: 2_500 }, (_, i) => name(2 * i + 1)).sort();
      expect(keysOf(rows.range({}))).toEqual(left);
      expect(keysOf(rows.range({ reverse: true }))).toEqual(left.toReversed());
      expect(rows.get(bytes(left[1_000] as string))).toEqual(row(left[1_000] as string));
    });
  });
}
