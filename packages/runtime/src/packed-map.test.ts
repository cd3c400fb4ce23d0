import fc from 'fast-check';
import { expect, test } from 'vitest';
import { PackedMap } from './packed-map.ts';

// These two parts have the same hash.
const colliding = fc.array(fc.constantFrom('Aa', 'BB'), { maxLength: 3 }).map((parts) => parts.join(''));
const key = fc.oneof(colliding, fc.string({ unit: 'binary' }));
const value = fc.tuple(key, fc.constantFrom(0, 1, 1, 100, 8_190)).map(([text, count]) => text.repeat(count));

test('it behaves like a Map', () => {
  const property = fc.property(fc.array(fc.tuple(key, value), { maxLength: 80, size: 'max' }), (entries) => {
    const [packed, plain] = [new PackedMap<string>({ pack: String, unpack: String }), new Map<string, string>()];
    for (const [name, text] of entries) {
      expect(packed.get(name)).toBe(plain.get(name));
      for (const map of [packed, plain]) map.set(name, text);
    }
    expect([packed.size, ...packed.keys(), ...packed.values()]).toEqual([
      plain.size,
      ...plain.keys(),
      ...plain.values(),
    ]);
  });
  fc.assert(property, { numRuns: 30 });
});
