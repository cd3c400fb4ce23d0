import fc from 'fast-check';
import { expect, test } from 'vitest';
import { canonicalNumber } from './values.ts';

test('every spelling of a long gives its exact digits', () => {
  fc.assert(
    fc.property(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }), fc.nat(18), (long, zeros) => {
      const digits = String(long - (long % 10n ** BigInt(zeros)));
      const scientific = digits.replace(/(\d)(\d*)/, (_, first, rest) => `${first}.${rest}e+0${rest.length}`);
      for (const text of [` ${digits} `, `${digits}.000`, `${digits}0E-1`, scientific.replace(/\.?0*e/, 'e')])
        expect(canonicalNumber('long', text), text).toBe(digits);
    }),
  );
});

test.each([
  ['long', '9.223372036854776e+18', '9223372036854775807'],
  ['long', '-9.223372036854776e+18', '-9223372036854775808'],
  ['long', '0x20000000000001', '9007199254740993'],
  ['double', '5e-01', '0.5'],
  ...['9223372036854775808', '1e19', '1e999999999', '1.5', '', '7d'].map((text) => ['long', text, text]),
  ['double', '1.0', '1.0'],
  ['string', '1e3', '1e3'],
])('the %s %j is spelled %j', (type, text, expected) => {
  expect(canonicalNumber(type, text)).toBe(expected);
});
