import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { json } from './json-serde.ts';

const context = { topic: 't', part: 'value' as const, headers: [] };
const inStore = { ...context, isReadBack: true };
const write = (value: unknown, serde = json(), where = context): string => `${serde.serialize(value, where)}`;
const read = (text: string, serde = json()): unknown => serde.deserialize(Buffer.from(text), context);

test.each([
  '{"id":1234567890123456789}',
  '[-9223372036854775808,9007199254740993,18446744073709551615,1.5,"1234567890123456789"]',
  '1234567890123456789',
  '{"a\\"":" 12345678901234567890\\\\","__proto__":{"n":12345678901234567891}}',
])('%s keeps its digits', (text) => {
  expect(write(read(text))).toBe(text);
});

test('a long integer is read as a bigint, and so are the integers of the listed properties', () => {
  expect(read('{"id": 1234567890123456789, "n": 5}')).toEqual({ id: 1234567890123456789n, n: 5 });
  expect(read('{"ids":[1,2],"n":5}', json({ bigints: ['ids'] }))).toEqual({ ids: [1n, 2n], n: 5 });
  expect(() => read('{"n":1e999}')).toThrow('too large for a double');
});

test('JSON values are written and read as by JSON.stringify and JSON.parse', () => {
  const property = fc.property(fc.jsonValue(), fc.double({ noNaN: true, min: -1e22, max: 1e22 }), (tree, number) => {
    const value = [tree, number, 2 ** 60];
    expect(write(value)).toBe(JSON.stringify(value));
    expect(read(write(value))).toEqual(JSON.parse(JSON.stringify(value)));
    expect(write([value, 1n])).toBe(JSON.stringify([value, 1]));
  });
  fc.assert(property, { seed: 3, numRuns: 300 });
});

test.each([
  ['the value is a Set', new Set([1])],
  ["'a.0' is a Map", { a: [new Map()] }],
  ["'n' is NaN", { n: Number.NaN }],
  ["'n' is -Infinity", { n: Number.NEGATIVE_INFINITY }],
  ["'at' is an invalid Date", { at: new Date(Number.NaN) }],
  ["'p' is a Promise", { p: Promise.resolve() }],
  ["'e' is an Error", { e: new RangeError('') }],
  ["'b' is a Uint8Array", { b: new Uint8Array(1) }],
])('%s, which is rejected', (message, value) => {
  expect(() => write(value)).toThrow(message);
  expect(write(value, json({ exact: false }))).toBe(JSON.stringify(value));
});

describe('a value that returns with another type', () => {
  const value = { at: new Date(0), count: 3n };

  test('is written to a topic', () => {
    expect(write(value)).toBe('{"at":"1970-01-01T00:00:00.000Z","count":3}');
  });

  test('is restored from a store, whose text has the same value for other parsers', () => {
    const nested = [value, { 'a\t \t': ['1970-01-01T00:00:00.000Z', new Date(5), 3, -7n] }];
    const stored = write(nested, json(), inStore);
    expect(read(stored)).toEqual(nested);
    expect(JSON.parse(stored)).toEqual(JSON.parse(write(nested)));
  });

  test('has the marks that the stores and internal topics of all releases contain', () => {
    const stored = '{"at":"1970-01-01T00:00:00.000Z"\t \t,"count":3\t \t}';
    expect([write(value, json(), inStore), read(stored)]).toEqual([stored, value]);
  });

  test('is otherwise rejected in a store, unless the serde restores it', () => {
    const asKey = { ...inStore, part: 'key' } as never;
    expect(() => write(value, json(), asKey)).toThrow("serdes.json({ bigints: ['count'] })");
    expect(write(value, json({ bigints: ['count'] }), asKey)).toBe(write(value));
    const link = { url: new URL('http://localhost/') };
    expect(() => write(link, json(), inStore)).toThrow("'url' is a URL, but it would be read back as a string");
    const validate = (given: unknown) => ({ value: { url: new URL(Object(given).url) } });
    expect(write(link, json<unknown>({ '~standard': { validate } }), inStore)).toBe('{"url":"http://localhost/"}');
  });
});

test('an unknown option and a circular value are errors', () => {
  expect(() => json({ bigint: true } as never)).toThrow("no option 'bigint'");
  const circle: unknown[] = [];
  circle.push(circle);
  expect(() => write(circle)).toThrow('circular');
});
