import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { DueOrder, type Position } from './due-order.ts';

test('it equals a sorted array while it grows over many blocks and shrinks to nothing', () => {
  const random = new SeededRandom('1');
  const order = new DueOrder<Position>();
  const items: Position[] = [];
  for (let offset = 0; offset < 6_000 || items.length > 0; offset++) {
    if (items.length === 0 || random.nextInt(5) < (offset < 6_000 ? 4 : 1)) {
      items.push({ dueMs: random.nextInt(200), offset });
      order.add(items.at(-1) as Position);
    } else order.delete(items.splice(random.nextInt(items.length), 1)[0] as Position);
    if (offset % 200 !== 0 && items.length > 1) continue;
    const dueMs = random.nextInt(202) - 1;
    const later = items.filter((item) => item.dueMs > dueMs).sort((a, b) => a.dueMs - b.dueMs);
    const offsetsOf = (list: Iterable<Position>) => Array.from(list, (item) => item.offset).join();
    expect(offsetsOf(order.after({ dueMs, offset }))).toBe(offsetsOf(later));
    expect([order.size, order.countUpTo(dueMs)]).toEqual([items.length, items.length - later.length]);
  }
  expect(order.first).toBeUndefined();
});
