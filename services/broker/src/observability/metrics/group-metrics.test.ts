import { Metrics } from '@naru/observability';
import { expect, test } from 'vitest';
import { registerGroupMetrics } from './group-metrics.ts';

test('a scrape reads one group in a step, and its series add up to the lag of all groups', async () => {
  const groupsCount = 11_000;
  const offsets = new Map([['t', new Map([0, 1, 2].map((partition) => [partition, { offset: 4 }]))]]);
  let [reads, readsMax] = [0, 0];
  const offsetsOf = () => {
    readsMax = Math.max(readsMax, ++reads);
    return offsets;
  };
  const groupsWithOffsets = Array.from({ length: groupsCount }, (_, i) => `g${i}`);
  const noMembers = { classicGroups: [], serverAssignedGroups: [], streamsGroups: [], shareGroups: [] };
  const shards = [{ ...noMembers, committed: { groupsWithOffsets, offsetsOf, shareGroups: [] } }];
  // The end of the third partition is unknown.
  const logs = [10, 5].map((highWatermark) => ({ logStartOffset: 0, highWatermark }));
  const ask = async (topics: Iterable<string>) => new Map(Array.from(topics, (topic) => [topic, logs]));
  const metrics = new Metrics();
  metrics.scheduler = {
    run: async (work) => {
      for (;;) {
        reads = 0;
        const step = work.next();
        if (step.done) return step.value;
      }
    },
  };
  registerGroupMetrics(metrics, { shards } as never, { ask } as never, { image: { topics: offsets } } as never);
  const page = (await metrics.scrape()).join('');
  const totalOf = (name: string): number[] => {
    const series = [...page.matchAll(new RegExp(`^kafka_consumergroup_${name}\\{.* (\\d+)$`, 'gm'))];
    return [series.length, series.reduce((sum, [, value]) => sum + Number(value), 0) / groupsCount];
  };
  expect(totalOf('current_offset')).toEqual([5_001, 12]);
  expect(totalOf('lag')).toEqual([3_335, 7]);
  expect(totalOf('lag_sum')).toEqual([1_001, 7]);
  expect(metrics.format()).toContain(`naru_metrics_summed_up ${28_000 + 10_000}\n`);
  expect(readsMax).toBe(1);
});
