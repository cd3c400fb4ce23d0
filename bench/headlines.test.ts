import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { headlinesOf, rowOf } from './headlines.ts';

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), 'utf8');
const page = read('docs/reference/benchmarks.md');

test('the README repeats the published figures', () => {
  for (const headline of headlinesOf(page)) expect(read('README.md')).toContain(`| ${rowOf(headline).join(' | ')} |`);
});

test('the best and the worst result have a label in headlines.ts', () => {
  for (const { name } of headlinesOf(page)) expect(name).not.toMatch(/: .*: /);
});

test('a high rate and a low cost are good, and only Kafka without syncs counts for the best result', () => {
  const section = `<!-- figures of other -->
| Workload | Figure | Naru | Kafka 9 | Ratio | Kafka 9 with syncs | Ratio |
|---|---|---|---|---|---|---|
| A | acknowledged (records/s) | 9,049 (7,951–9,512) | 90.2 (89.9–90.4) | 100 | 9 | 1,000 |
|  | CPU per record (µs) | 500 | 5 | 100 |  |  |
<!-- end of figures -->`;
  expect(
    headlinesOf(page + section)
      .slice(-2)
      .map(rowOf),
  ).toEqual([
    ["Naru's best result: A: acknowledged", '9,000 records/s (8,000–9,500)', '90 records/s'],
    ["Naru's worst result: A: CPU per record, from one run", '500 µs', '5.0 µs'],
  ]);
});
