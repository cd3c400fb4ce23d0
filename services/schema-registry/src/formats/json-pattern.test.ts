import fc from 'fast-check';
import { expect, test } from 'vitest';
import { checkPattern, compilePattern } from './json-pattern.ts';

const tokens = String.raw`\p{L} \p{L} \P{L} \p{Nope} \p{Script=Greek} \pL p{L} \\ \ [ [^ ] [a- && - ( ) (?i) (?iU) (?<
  > a z 1 ü \w \x{zz} \ud800 \udc00 \1 + {2} { $ |`.split(/\s+/);

function accepts(read: (pattern: string) => unknown, pattern: string): boolean {
  try {
    read(pattern);
    return true;
  } catch {
    return false;
  }
}

test('the syntax check accepts exactly the patterns that can be compiled', () => {
  fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom(...tokens), maxLength: 8 }), (pattern) => {
      expect(accepts(checkPattern, pattern)).toBe(accepts(compilePattern, pattern));
    }),
    { numRuns: 2_000, examples: [[String.raw`(?i)[\x{d800}\x{dc00}-\x{ffff}]`], [String.raw`\\p{Nope}\p{Nope}`]] },
  );
});
