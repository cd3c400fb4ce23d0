import { expect, test } from 'vitest';
import type { Figure } from './report.ts';
import { tablesOf } from './tables.ts';

const figure = (name: string, unit: string, runs: Record<string, number[]>): Figure => ({ name, unit, value: 0, runs });

test('a fault has one row for each system that ran it, and the control cases have their own table', () => {
  const figures = [
    figure('Frozen: longest write', 's', { Naru: [1.5], 'Kafka 9': [12], Baseline: [3] }),
    figure('Frozen: main thread of its broker', '%', { Naru: [30], 'Kafka 9': [], Baseline: [30] }),
    figure('Cut off: longest write', 's', { Naru: [2], 'Kafka 9': [], Baseline: [] }),
    figure('Cut off: p99', 'ms', { Naru: [40], 'Kafka 9': [], Baseline: [] }),
    figure('All slow: leaders', 'changes', { Naru: [0], 'Kafka 9': [], Baseline: [] }),
  ];
  expect(tablesOf('bad-host', figures, 'Kafka 9')).toEqual([
    [
      ['Case', 'longest write (s)', 'p99 (ms)'],
      ['Frozen', '1.50', ''],
      ['Kafka 9', '12', ''],
      ['Cut off', '2', '40'],
    ],
    [
      ['Case', 'leaders (changes)'],
      ['All slow', '0'],
    ],
  ]);
});

test('a consumed rate is published only if it is the result of its workload', () => {
  const names = ['Write: acknowledged', 'Write: consumed', 'Write: JVM compilers', 'Replay: consumed'];
  const [table = []] = tablesOf(
    'load',
    names.map((name) => figure(name, 'records/s', { Naru: [1] })),
    'Kafka 9',
  );
  expect(table.slice(1)).toEqual([
    ['Write', 'acknowledged (records/s)', '1'],
    ['Replay', 'consumed (records/s)', '1'],
  ]);
});
