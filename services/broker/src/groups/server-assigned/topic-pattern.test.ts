import { expect, test } from 'vitest';
import { topicPattern } from './topic-pattern.ts';

test.each(['a-\ufffd', 'a-\\x{FFFD}'])(
  'only a pattern that ignores case is limited to eight ranges like %s',
  (range) => {
    expect(topicPattern(`(?i)[${range.repeat(8)}]+`)?.('Orders')).toBe(true);
    expect(topicPattern(`(?si:[${range.repeat(9)}]+)`)).toBeUndefined();
    expect(topicPattern(`[${range.repeat(100)}]+`)?.('orders')).toBe(true);
  },
);

test('ranges of ASCII and hyphens in names are not limited', () => {
  expect(topicPattern(`(?i)${'a-ü|'.repeat(100)}[${'a-z'.repeat(100)}]`)?.('A-Ü')).toBe(true);
});
