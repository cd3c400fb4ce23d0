import { expect, test } from 'vitest';
import { CopyTrends } from './copy-trends.ts';
import { fallsBehind } from './group-lag.ts';

type Curve = (step: number) => number;

test.each<[string, Curve, Curve, string | undefined]>([
  ['faster than the writes', (s) => 200 * s, (s) => 100 * s, undefined],
  ['faster, in bursts of 20 seconds', (s) => 4_000 * Math.floor(s / 20), (s) => 100 * s, undefined],
  ['slower than the writes', (s) => 200 * s, (s) => 600 * s, 'is slower than the producers'],
  ['slower until its throttle is raised', (s) => Math.max(200 * s, 900 * s - 42_000), (s) => 600 * s, undefined],
  ['stalled', () => 5, () => 0, 'has made no progress for a minute'],
])('a copy that is %s', (_, copied, written, verdict) => {
  const trends = new CopyTrends();
  for (let s = 0; s <= 75; s++) {
    trends.sample([{ partition: 't-0', receiver: 'broker 3', copied: copied(s), total: 1e6 + written(s) }], 1_000 * s);
  }
  expect(trends.trouble(75_000)).toBe(verdict && `the copy of t-0 to broker 3 ${verdict}`);
});

test.each<[string, Curve, boolean, boolean]>([
  ['rises with members', (i) => 5 * i, true, true],
  ['rises between commits', (i) => 50 * i + 80 * (i % 2), true, true],
  ['rises far without members', (i) => 100 * i, false, true],
  ['rises slightly without members', (i) => i, false, false],
  ['is stuck', () => 40, true, true],
  ['consists of transaction markers', () => 3, true, false],
  ['varies', (i) => 5_000 + 900 * (i % 3), true, false],
  ['falls', (i) => 9_000 - i, true, false],
  ['is unknown', () => Number.NaN, true, false],
])('a lag that %s', (_, lag, hasMembers, verdict) => {
  const history = Array.from({ length: 60 }, (_, i) => lag(i));
  expect(fallsBehind(history, { hasMembers, partitions: 3, isWritten: () => false })).toBe(verdict);
});

test('a constant lag is no problem while records arrive', () => {
  expect(fallsBehind(Array(60).fill(40), { hasMembers: true, partitions: 3, isWritten: () => true })).toBe(false);
});
