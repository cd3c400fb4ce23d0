import { expect, test } from 'vitest';
import { topicPattern } from './topic-pattern.ts';

test.each(['a-\ufffd', 'a-\\x{FFFD}', '\\x{61}-\u{10000}', '\\--\ufffd'])(
  'only a pattern that ignores case is limited in the width of ranges like %s',
  (range) => {
    expect(topicPattern(`(?i)[${range.repeat(7)}]+`)?.('Orders')).toBe(true);
    expect(topicPattern(`(?si:[${range.repeat(8)}]+)`)).toBeUndefined();
    expect(topicPattern(`[${range.repeat(100)}]+`)?.('orders')).toBe(true);
  },
);

test('narrow ranges, hyphens in names and a range to the end of Unicode are accepted', () => {
  expect(topicPattern(`(?i)${'a-한|'.repeat(100)}[${'a-zа-яぁ-ん'.repeat(100)}]`)?.('Я')).toBe(true);
  expect(topicPattern('(?i)[a-\\x{10FFFF}]')?.('A')).toBe(true);
});
