import { expect, test } from 'vitest';
import { DataError } from '../api/errors.ts';
import { Decimal } from './decimal.ts';
import { inferSchema } from './infer.ts';
import { jsonText, parseJson } from './json.ts';

test('long numbers keep their digits, also beside strings that contain some', () => {
  const value = [2n ** 53n + 1n, 2 ** 53 - 1, '", 12345678901234567890', Decimal.parse('-0.12345678901234567891')];
  expect(parseJson(jsonText(value), true)).toEqual(value);
});

test.each([
  ['deep nesting', `${'['.repeat(600)}${']'.repeat(600)}`],
  ['a huge number', '9'.repeat(1_001)],
  ['a huge exponent', '1.000000000000000e99999'],
  ['invalid text', '{"password": secret}'],
])('%s is refused without quoting the input', (_, text) => {
  expect(() => parseJson(text, true)).toThrow(DataError);
  expect(() => parseJson(text, true)).not.toThrow(text.slice(-7));
});

test('values outside the data model are refused', () => {
  const circle: unknown[] = [];
  circle.push(circle);
  for (const value of [circle, new Set([1]), { call: () => 1 }]) {
    expect(() => jsonText(value)).toThrow(DataError);
    expect(() => inferSchema(value)).toThrow(DataError);
  }
});

test('an inferred schema widens, and names a field whose types conflict', () => {
  const schema = inferSchema({ a: 1.5, b: true, c: 'x' }, inferSchema({ a: 1, b: null }));
  expect(schema.fields!.map((field) => field.schema.type)).toEqual(['double', 'boolean', 'string']);
  expect(() => inferSchema({ b: 1 }, schema)).toThrow("the field 'b' is a number, but it had the type boolean");
});
