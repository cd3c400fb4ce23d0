import { expect, it } from 'vitest';
import { Decimal } from '../data/decimal.ts';
import { copyOf } from './own-copies.ts';

it.each([
  { list: [{ bytes: Buffer.from('a') }] },
  new Map([['at', new Date(5)]]),
  Object.assign(Object.create(null), { bytes: Uint8Array.of(1) }),
  JSON.parse('{"constructor":{"a":1},"__proto__":{"b":2}}'),
])('copies every level of %o', (value) => {
  const objectsIn = (part: unknown): unknown[] =>
    typeof part === 'object'
      ? [part, ...(part instanceof Map ? [...part.values()] : Object.values(part!)).flatMap(objectsIn)]
      : [];
  const copy = copyOf(value);
  expect(copy).toEqual(value);
  expect(Object.getPrototypeOf(copy)).toBe(Object.getPrototypeOf(value));
  expect(objectsIn(copy).filter((part) => objectsIn(value).includes(part))).toEqual([]);
});

it('ends at a cycle, and keeps instances of classes', () => {
  const value: Record<string, unknown> = { price: Object.create(Decimal.prototype) };
  value.self = value;
  const copy = copyOf(value) as typeof value;
  expect(copy.price).toBe(value.price);
  expect(copy.self).not.toBe(value);
});
