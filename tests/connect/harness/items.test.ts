import { expect, it } from 'vitest';
import { Arrivals, type Item, items, type Promised } from './items.ts';

function check(arrived: readonly Item[], promised: Promised): void {
  const arrivals = new Arrivals(300, promised);
  for (const item of arrived) arrivals.add(item);
  arrivals.checkComplete();
}

it('accepts a replay only if duplicates are allowed', () => {
  const replayed = [...items(0, 250), ...items(20, 300)];
  check(replayed, { duplicates: 'allowed' });
  expect(() => check(replayed, { duplicates: 'none' })).toThrow('record 20 is duplicated');
});

it.each([
  ['record 7 is missing', [...items(0, 7), ...items(8, 300)]],
  ['out of order', [...items(100, 200), ...items(0, 300)]],
  ['ends with record 0', [...items(0, 300), ...items(0, 1)]],
  ['never written', items(0, 301)],
])('detects: %s', (message, arrived) => expect(() => check(arrived, { duplicates: 'allowed' })).toThrow(message));
