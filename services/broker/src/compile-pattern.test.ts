import fc from 'fast-check';
import { RE2JS } from 're2js';
import { expect, test } from 'vitest';
import { compilePattern } from './compile-pattern.ts';

test('a pattern matches the same texts as in the library, or is invalid in both', () => {
  const unit = fc.constantFrom('[', '[:', ':]', ']', '[:alpha:]', '\\', '\\Q', '\\E', 'a', '-', '^', '*');
  const outcome = (compile: () => RE2JS) => {
    try {
      const pattern = compile();
      return ['', 'a', 'b', ':', '[', '\\', '[:', '[:a', 'a]'].filter((text) => pattern.matches(text));
    } catch {
      return 'invalid';
    }
  };
  fc.assert(
    fc.property(fc.string({ unit, maxLength: 6 }), (source) => {
      expect(outcome(() => compilePattern(source))).toEqual(outcome(() => RE2JS.compile(source)));
    }),
    { numRuns: 2_000 },
  );
});

test('the library sees no start of a named class that has no end', () => {
  expect(compilePattern('[[:alpha:][:a[:b]').pattern()).toBe('[[:alpha:][\\:a[\\:b]');
});
