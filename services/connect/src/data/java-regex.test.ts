import { expect, test } from 'vitest';
import { javaPattern, javaReplacer } from './java-regex.ts';

test.each([
  ['(?>a+)(b)c++(?<last>d)', '$2$1', 'aabccd', 'db'],
  ['(a)(?i:B)\\1', '$10', 'aba', 'a0'],
  [`(a)${'x?'.repeat(40)}(?<=a${'(?:x|)'.repeat(20)})(b)`, '$2$1', 'axxb', 'ba'],
  ['(?i)Über', 'x', 'über', 'x'],
  ['\\s', 'x', '\u00a0 ', '\u00a0x'],
])('%s with the replacement %s turns %s into %s', (pattern, replacement, text, result) => {
  expect(javaReplacer(javaPattern(pattern), replacement)(text)).toBe(result);
});
