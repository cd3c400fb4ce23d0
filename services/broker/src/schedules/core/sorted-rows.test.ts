import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { SortedRows } from './sorted-rows.ts';

type Row = [number, number, number];

test('it equals a sorted array while it grows over many blocks and shrinks to nothing', () => {
  const random = new SeededRandom('1');
  const sorted = new SortedRows<Row>(3);
  const rows: Row[] = [];
  for (let step = 0; step < 4_000 || rows.length > 0; step++) {
    if (rows.length === 0 || random.nextInt(5) < (step < 4_000 ? 4 : 1)) {
      rows.push([random.nextInt(200), step, random.nextFloat()]);
      sorted.add(rows.at(-1) as Row);
    } else {
      const [row] = rows.splice(random.nextInt(rows.length), 1) as [Row];
      expect(`${sorted.get(row)} ${sorted.delete(row)} ${sorted.get(row) ?? sorted.delete(row)}`).toBe(
        `${row} ${row} undefined`,
      );
    }
    if (step % 200 !== 0 && rows.length > 1) continue;
    const key = [random.nextInt(202) - 1, step] as const;
    const later = rows.filter(([first]) => first > key[0]).sort((a, b) => a[0] - b[0]);
    expect([...sorted.after(key)].join()).toBe(later.join());
    expect([sorted.size, sorted.countUpTo(key)]).toEqual([rows.length, rows.length - later.length]);
  }
  expect([...sorted.after()]).toEqual([]);
});
