import { expect, test } from 'vitest';
import { MemoryBudget } from '../memory/budget.ts';
import { emptyImage, type TopicImage } from '../metadata/metadata-image.ts';
import { type CountedParts, MemoryCensus } from './memory-census.ts';

test.for([
  ['logs that were measured before the metadata arrived are never counted twice', 3_000, 0.6],
  ['logs that are not open yet explain nothing of the measured heap', 2_000, 0.744],
] as const)('%s', ([, count, expected]) => {
  const heap = { limitBytes: 1e8, liveBytes: 6e7, onCollected: () => {}, refresh: () => {} };
  const budget = new MemoryBudget(heap.limitBytes, { monotonicMs: () => 0 }, heap);
  let image = emptyImage;
  const census = new MemoryCensus(budget, {
    brokerId: 1,
    image: () => image,
    logs: { count },
    groups: { allShards: [] },
    transactions: { allShards: [] },
    shares: { bytes: 0, promisedBytes: 0 },
    schedules: { shards: { all: [] } },
  } as unknown as CountedParts);
  budget.reconcile();
  Array.from(census.countMetadata());
  const topic = { partitions: Array(3_000).fill({ replicas: [1] }) } as unknown as TopicImage;
  image = { ...image, topics: image.topics.with(new Map([['orders', topic]])) };
  const share = (): number => {
    budget.update();
    return budget.share;
  };
  expect([...Array.from(census.countMetadata(), share), share()]).toEqual([0.6, expected]);
  expect(budget.bytesOf('partitions')).toBeGreaterThan(4e7);
});
