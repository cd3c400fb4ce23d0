import { expect, test } from 'vitest';
import { argumentsOf, type Case, outages } from './cases.ts';
import { rankByCoverage } from './coverage.ts';

const typeByPath: Record<string, string> = {
  '/data/a-0/00000000000000000007.log': 'segment',
  '/data/a-0/00000000000000000009.log': 'segment',
  '*.log': 'segment',
  'grown:b1:/data/b-1/00000000000000000000.index': 'index',
  '/data/a-0/tAUk-tSd.topicid': 'topic id',
  '/data/b-1/CUSe_ejF.topicid': 'topic id',
  '/data/a-0': 'partition',
  '/data2/b-1': 'partition',
};
const items = Object.keys(typeByPath).flatMap((path) =>
  outages.flatMap((outage) =>
    ['deleted', 'cut'].map((damage) => ({ case: { role: 'broker', order: 'first', outage, damage, path } as Case })),
  ),
);

test.each([1, 2, 3])('past failures come first, and then each pair of file type and damage once (seed %i)', (seed) => {
  const failure = argumentsOf(items[3]?.case as Case);
  const { covering, others } = rankByCoverage(items, [failure], seed);
  expect(covering[0]).toBe(items[3]);
  const pairs = covering.map((item) => `${typeByPath[item.case.path]} ${item.case.damage}`);
  expect([pairs.length, new Set(pairs).size]).toEqual([8, 8]);
  expect(new Set([...covering, ...others]).size).toBe(items.length);
});

test('a failure of a segment that no longer exists selects another segment of that log', () => {
  const failed = { ...(items[3]?.case as Case), path: '/data/a-0/00000000000000000008.log' };
  const [first] = rankByCoverage(items, [argumentsOf(failed)], 1).covering;
  expect(first?.case).toEqual({ ...failed, path: expect.stringMatching(/a-0\/\d+\.log/) });
});
