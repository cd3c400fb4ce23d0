import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { headlinesOf, rowOf } from './headlines.ts';

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), 'utf8');
const page = read('docs/reference/benchmarks.md');

test('the README repeats the published figures', () => {
  for (const headline of headlinesOf(page)) expect(read('README.md')).toContain(`| ${rowOf(headline).join(' | ')} |`);
});

test.each([
  ['acknowledged (records/s) | 90.2 (89.9–90.4) | 904,900 (795,100–951,200)', '90 records/s', 'acknowledged (A, gp3)'],
  ['CPU per record (µs) | 50,000 | 5', '50,000 µs', 'CPU per record (A, gp3), from one run'],
  ['longest write (s) | 500 | 0.05', '500 s', 'longest write (A, gp3), from one run'],
  ['a new cost (things) | 3 | 0', '3.0 things', 'a new cost (A, gp3), from one run'],
])('any figure can be the worst result: %s', (cells, naru, label) => {
  const section = `<!-- figures of other -->
Measured with Naru ${headlinesOf(page)[0]?.release} by a test.

| Workload | Figure | Naru, gp3 | Kafka 9, gp3 | Ratio |
|---|---|---|---|---|
| A | consumed (records/s) | 9,000,000 | 1 |  |
|  | errors (/s) | 0 | 0 |  |
|  | ${cells} |  |
<!-- end of figures -->`;
  expect(rowOf(headlinesOf(page + section).at(-1)!).slice(0, 2)).toEqual([`Naru's worst result: ${label}`, naru]);
});

test('the README shows figures of one release', () => {
  const mixed = page.replace(/Naru \S+(?= by `npm run bench -- --only gp3)/, 'Naru 0.0.1');
  expect(() => headlinesOf(mixed)).toThrow(/figures of one release, but 'gp3' is of 0.0.1/);
});
