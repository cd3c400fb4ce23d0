import { runAtOnce } from '@naru/runtime';
import { expect, test } from 'vitest';
import { ClusterHistory, lagsOf } from './cluster-history.ts';
import { SeriesTable, samplesMax } from './series-table.ts';

const unknown = Number.NaN;

/** Each broker receives this many bytes per second for the topic `t`. */
function samples(...rates: number[]) {
  const sampleOf = (rate: number) => ({
    totals: [rate],
    topics: [{ topic: 't', rates: [rate] }],
    positions: undefined,
    conditions: [],
  });
  return new Map(rates.map((rate, i) => [i + 1, sampleOf(rate)]));
}

test('brokers are summed, and missing samples are unknown rather than zero', () => {
  const history = new ClusterHistory(10);
  history.record(100, samples(1, 2), new Map());
  history.record(120, samples(4), new Map(), true);
  expect(history.timesMs).toEqual([100, 110, 120]);
  expect(history.ofTopic('t', 'bytesIn')).toEqual([3, unknown, 4]);
  expect(history.ofBroker(2, 'bytesIn')).toEqual([2, unknown, unknown]);
  expect(history.ofTopic('other', 'bytesIn')).toEqual([0, unknown, unknown]);
});

test('times stay in order when the clock jumps', () => {
  const history = new ClusterHistory(10);
  for (const timeMs of [100, 50]) history.record(timeMs, samples(1), new Map());
  expect(history.timesMs).toEqual([40, 50]);
  history.record(1e12, samples(2), new Map());
  expect(history.ofTopic('t', 'bytesIn')).toEqual([...Array(samplesMax - 1).fill(unknown), 2]);
});

test('the values stay within 10 MB, and a copy reads the same', () => {
  const history = new ClusterHistory(10);
  const topics = Array.from({ length: 5_000 }, (_, i) => ({ topic: `t${i}`, rates: [1, 1, 1, 1] }));
  const all = samples(...Array(200).fill(1)).set(1, { totals: [1], topics, positions: undefined, conditions: [] });
  history.record(10, all, new Map(topics.map(({ topic }) => [`${topic}/g`, [7]])));
  const exported = history.export();
  const rows = [...exported.brokers, ...exported.topics, ...exported.lags];
  expect(rows.reduce((sum, { values }) => sum + values.length, 0)).toBeLessThan(10e6);
  const copy = new ClusterHistory(10);
  expect([copy.import(exported), new ClusterHistory(20).import(exported)]).toEqual([true, false]);
  expect([copy.lagOf('g', 't0'), copy.lagOf('g', 't4999')]).toEqual([[7], [unknown]]);
});

test('an idle row makes room for an active one', () => {
  const table = new SeriesTable(1, 1);
  table.append(new Map([['old', [1]]]), 0);
  for (let i = 0; i < 31; i++) table.append(new Map([['new', [2]]]), 0);
  expect(table.read('new', 0, 2)).toEqual([unknown, 2]);
});

test('the lag is unknown while a leader has not reported', () => {
  const at = (partitions: number[], offsets: number[]) => [{ group: 'g', topic: 't', partitions, offsets }];
  const first = { version: '', starts: [], ends: at([0], [10]), committed: at([0, 1], [4, 9]) };
  expect([...runAtOnce(lagsOf([first])).values()]).toEqual([[unknown]]);
  expect([
    ...runAtOnce(lagsOf([first, { version: '', starts: [], ends: at([1, 2], [8, 50]), committed: [] }])).values(),
  ]).toEqual([[6]]);
});

test('abandoned groups make room for a running group, and their lag becomes unknown rather than zero', () => {
  const at = (group: string, offset: number) => ({ group, topic: 't', partitions: [0], offsets: [offset] });
  const abandoned = Array.from({ length: 2_100 }, (_, i) => ({ ...at(`old/${i}`, 1), committedMs: i }));
  const lagsWith = (committed: ReturnType<typeof at>[]) =>
    runAtOnce(lagsOf([{ version: '', starts: [], ends: [at('', 10)], committed }]));
  const history = new ClusterHistory(10);
  history.record(10, samples(), lagsWith(abandoned));
  const lags = lagsWith([...abandoned, at('running', 3)]);
  for (let i = 2; i < 34; i++) history.record(10 * i, samples(), lags);
  const groups = ['running', 'old/2099', 'old/101', 'old/100', 'old/0'];
  expect(groups.flatMap((group) => history.lagOf(group, 't', 1))).toEqual([7, 9, 9, unknown, unknown]);
  history.forgetTopics(new Set(['t']));
  expect([...history.lagging()]).toEqual([]);
});
