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

test.each([
  ['repetitions', 'a{999}'.repeat(1_390)],
  ['nested repetitions', `((${'a'.repeat(100)}){30}){30}`],
  ['repetitions after a range that ends with a bracket', `[+-[:alpha:]${'a{999}'.repeat(40)}]`],
  ['a repetition after flags', `(${'a'.repeat(100)})(?s){999}`],
  ['a repetition after an empty quotation', `(${'a'.repeat(100)})\\Q\\E{999}`],
  ['Unicode classes', '\\pL'.repeat(4_000)],
  ['Unicode classes in brackets', '[\\pL\\pN]'.repeat(4_000)],
  ['its length', `[${'a'.repeat(32_766)}]`],
])('a valid pattern is refused if it is too large because of %s', (_, source) => {
  expect(topicPattern(source)).toBeUndefined();
});

test("a list of names that fills a string of Kafka's protocol is accepted, and so are usual counts", () => {
  const names = Array.from({ length: 2_048 }, (_, index) => `orders.eu.${10_000 + index}`).join('|');
  expect(names).toHaveLength(32_767);
  expect(topicPattern(names)?.('orders.eu.12047')).toBe(true);
  const uuids = '[\\pL.]{1,200}-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|'.repeat(50);
  expect(topicPattern(uuids)?.('jobs-123e4567-e89b-12d3-a456-426614174000')).toBe(true);
});
