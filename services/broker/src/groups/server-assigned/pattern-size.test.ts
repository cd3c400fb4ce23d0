import fc from 'fast-check';
import { RE2JS, RE2JSException } from 're2js';
import { expect, test } from 'vitest';
import { patternSize } from './pattern-size.ts';

const pieces = String.raw`a abcdefgh . | ( (?: (?P<n> ) ) (?i) * ? {20} {20} {0,20} {20,} {0} [ [^ ] - +- [:alpha:]
  \Q \E \Q\E \\ \] \( \x41 \x{41} \101 \d \pL \p{Greek} 😀`.split(/\s+/);
const { source } = fc.letrec<{ source: string; pair: string }>((tie) => ({
  source: fc
    .array(
      fc.oneof(
        { maxDepth: 2 },
        { arbitrary: fc.constantFrom(...pieces), weight: 6 },
        { arbitrary: tie('pair'), weight: 2 },
      ),
      { maxLength: 5 },
    )
    .map((parts) => parts.join('')),
  pair: fc
    .tuple(fc.constantFrom('()', '[]'), tie('source'), fc.constantFrom('', '{20}'))
    .map(([[open, close], inner, count]) => `${open}${inner}${close}${count}`),
}));

test("the library's program has at most twice the estimated size", () => {
  let validCount = 0;
  const property = fc.property(source, (pattern) => {
    try {
      // Every program has three instructions of its own.
      expect(RE2JS.compile(pattern).programSize() - 3).toBeLessThanOrEqual(2 * patternSize(pattern));
      validCount++;
    } catch (error) {
      if (!(error instanceof RE2JSException)) throw error;
    }
  });
  fc.assert(property, { seed: 1, numRuns: 5_000 });
  expect(validCount).toBeGreaterThan(1_000);
});

test('a size beyond all numbers is infinite', () => {
  expect(patternSize(`a${'{999}'.repeat(200)}(a){2}`)).toBe(Number.POSITIVE_INFINITY);
});
