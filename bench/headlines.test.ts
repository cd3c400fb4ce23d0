import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { headlinesOf } from './headlines.ts';

const read = (path: string) => readFileSync(new URL(`../${path}`, import.meta.url), 'utf8');
const page = read('docs/reference/benchmarks.md');

test('the README repeats the published figures', () => {
  for (const { name, naru, kafka, unit } of headlinesOf(page))
    expect(read('README.md')).toContain(`| ${name} | ${naru} ${unit} | ${kafka} ${unit} |`);
});

test('a high rate and a low cost are good, and only Kafka without syncs counts for the best result', () => {
  const section = `<!-- figures of other -->
| Workload | Figure | Naru | Kafka 9 | Ratio | Kafka 9 with syncs | Ratio |
|---|---|---|---|---|---|---|
| A | acknowledged (records/s) | 9,000 (8,000–9,500) | 90 | 100 | 9 | 1,000 |
|  | CPU per record (µs) | 500 | 5 | 100 |  |  |
<!-- end of figures -->`;
  expect(headlinesOf(page + section).slice(-2)).toMatchObject([
    { name: "A: acknowledged, Naru's best result", naru: '9,000', kafka: '90' },
    { name: "A: CPU per record, Naru's worst result", naru: '500', kafka: '5' },
  ]);
});
