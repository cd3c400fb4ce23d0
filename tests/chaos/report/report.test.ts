import { describe, expect, test } from 'vitest';
import type { PartitionChange } from '../../harness/faults/observer.ts';
import type { CellResult } from '../run/result.ts';
import { controllerLane, partitionLanes, registeredLane } from './lanes.ts';
import { electionCount, inSyncSteps } from './partition-history.ts';
import { reportHtml } from './report.ts';
import { timelineSvg } from './timeline.ts';

function state(
  atMs: number,
  leader: number,
  leaderEpoch: number,
  isr: number[],
  more: Partial<PartitionChange> = {},
): PartitionChange {
  return { kind: 'partition', atMs, topic: 'chaos', partition: 0, leader, leaderEpoch, isr, elr: [], ...more };
}

/**
 * Broker 1 leads and dies at 10 s. Broker 2 is elected, alone in the ISR, with broker 3 in the ELR. All are back at 17
 * s.
 */
const changes: CellResult['changes'] = [
  state(-500, 1, 0, [1, 2, 3]),
  state(-500, 2, 4, [2], { topic: '__consumer_offsets' }),
  ...[1, 2, 3].map((broker) => ({ kind: 'broker', atMs: -900, broker, isRegistered: true }) as const),
  { kind: 'controller', atMs: -800, broker: 1 },
  { kind: 'broker', atMs: 12_000, broker: 1, isRegistered: false },
  { kind: 'controller', atMs: 12_050, broker: 3 },
  state(12_100, 2, 1, [2], { elr: [3] }),
  { kind: 'broker', atMs: 16_500, broker: 1, isRegistered: true },
  state(17_000, 2, 1, [2, 3, 1]),
];

const result: CellResult = {
  cell: 'steady/kill-leader',
  seed: 5,
  network: 'namespaces',
  figures: {
    acked: 9_000,
    unknown: 1,
    failed: 2,
    lost: 0,
    duplicated: 0,
    reordered: 0,
    torn: 0,
    availability: 0.83,
    longestGapMs: 2_345,
  },
  group: undefined,
  transactions: undefined,
  streams: undefined,
  queue: undefined,
  violations: [],
  faultFromMs: 10_000,
  faultToMs: 16_000,
  stopMs: 19_000,
  endMs: 20_000,
  unseen: 0,
  fullIsrMs: 1_000,
  acks: Array.from({ length: 190 }, (_, i) => (i > 100 && i < 122 ? 0 : 60)),
  changes,
  notes: [{ atMs: 10_000, text: 'kill -9 of broker-1' }],
  directory: '/kept/001-steady-kill-leader',
};

const failing: CellResult = {
  ...result,
  cell: 'large/kill-<any>',
  violations: [{ rule: 'C1', message: 'record 1:2 was acknowledged at 0@7, where nothing is' }],
  fullIsrMs: undefined,
};

describe('the lanes of a timeline', () => {
  test('the lane of a partition shows ISR, ELR, leader and elections, without partitions of other topics', () => {
    const { lanes, hidden } = partitionLanes(changes);
    expect(lanes.map(({ name }) => name)).toEqual(['chaos-0', 'offsets-0']);
    expect(hidden).toBe(0);
    const [lane] = lanes;
    expect(lane?.marks).toEqual([12_100]);
    expect(lane?.stretches.map(({ broker, look, fromMs, toMs }) => [broker, look, fromMs, toMs])).toEqual([
      [1, 'full', -500, 12_100],
      [2, 'pale', -500, 12_100],
      [3, 'pale', -500, 12_100],
      [2, 'full', 12_100, 17_000],
      [3, 'outlined', 12_100, 17_000],
      [2, 'full', 17_000, undefined],
      [3, 'pale', 17_000, undefined],
      [1, 'pale', 17_000, undefined],
    ]);
    expect(electionCount(changes, 20_000)).toBe(1);
    expect(electionCount(changes, 12_000)).toBe(0);
  });

  test('eight partitions are drawn and the others counted; the curve of in-sync replicas includes all', () => {
    const many = Array.from({ length: 50 }, (_, partition) => state(partition, 1, 0, [1, 2, 3], { partition }));
    expect(partitionLanes(many)).toMatchObject({ lanes: { length: 8 }, hidden: 42 });
    expect(inSyncSteps([...many, state(99, 1, 0, [1, 2])]).slice(-2)).toEqual([
      { atMs: 49, members: 150 },
      { atMs: 99, members: 149 },
    ]);
    expect(timelineSvg({ ...result, changes: many })).toContain('and 42 more');
  });

  test('lanes for the registered brokers and the controller', () => {
    expect(registeredLane(changes).stretches.map(({ broker, fromMs, toMs }) => [broker, fromMs, toMs])).toEqual([
      [1, -900, 12_000],
      [2, -900, undefined],
      [3, -900, undefined],
      [1, 16_500, undefined],
    ]);
    expect(controllerLane(changes).stretches.map(({ broker, toMs }) => [broker, toMs])).toEqual([
      [1, 12_050],
      [3, undefined],
    ]);
  });
});

describe('the HTML report', () => {
  const page = reportHtml(
    [result, failing],
    [{ cell: 'steady/full-disk-leader', reason: 'mounting is <not> permitted' }],
    ['network: namespaces'],
  );

  test('is self-contained', () => {
    expect(page).not.toMatch(/<script|<link|<img|url\(|https?:/);
  });

  test('has the summary, then failed runs before the others, with rule, directory and the command to repeat them', () => {
    expect(page).toContain('2 runs of 2 cells, 1 FAILED, 1 cells skipped');
    expect(page.indexOf('large/kill')).toBeLessThan(page.indexOf('steady/kill-leader'));
    expect(page).toContain('C1: a record acknowledged with acks=all can be read at its acknowledged offset');
    expect(page).toContain('kept in <code>/kept/001-steady-kill-leader</code>');
    expect(page).toContain('npm run chaos -- --cell large/kill-&lt;any&gt; --seed 5 --once');
    expect(page).toContain('mounting is &lt;not&gt; permitted');
  });

  test('without any runs it does not look successful', () => {
    const empty = reportHtml([], [], []);
    expect(empty).toContain('nothing was tested');
    expect(empty).not.toContain('class="good"');
  });
});

test('a run without a final read does not count as a run without losses', () => {
  const unread = { ...result, figures: { ...result.figures, lost: undefined } };
  expect(reportHtml([result], [], [])).toContain('lost 0,');
  expect(reportHtml([result, unread], [], [])).toContain('lost 0 or more,');
});
