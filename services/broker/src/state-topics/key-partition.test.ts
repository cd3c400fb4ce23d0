import { expect, test } from 'vitest';
import { partitionOf } from './key-partition.ts';

// From java.lang.String.hashCode: "" 0, "a" 97, "group" 98629247, "Aa" and "BB" 2112, "polygenelubricants" the smallest
// integer.
test('groups and transactional ids have the same partition as in Kafka: String.hashCode, made positive by Utils.abs', () => {
  expect(partitionOf('a', 50)).toBe(97 % 50);
  expect(partitionOf('group', 50)).toBe(98_629_247 % 50);
  expect(partitionOf('Aa', 50)).toBe(partitionOf('BB', 50));
  expect(partitionOf('polygenelubricants', 50)).toBe(0);
  expect(partitionOf('console-consumer-12345', 50)).toBe(javaHash('console-consumer-12345') % 50);
  expect(partitionOf('grüße-😀', 50)).toBe(javaHash('grüße-😀') % 50);
});

/**
 * The definition: s[0]·31^(n-1) + … + s[n-1] over UTF-16 units, modulo 2^32, as a signed number; then its absolute
 * value.
 */
function javaHash(text: string): number {
  let sum = 0n;
  for (let i = 0; i < text.length; i++) sum = sum * 31n + BigInt(text.charCodeAt(i));
  const signed = Number(BigInt.asIntN(32, sum));
  return Math.abs(signed);
}
