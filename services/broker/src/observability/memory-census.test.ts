import type { Heap } from '@naru/runtime';
import { expect, test, vi } from 'vitest';
import { MemoryBudget } from '../memory/budget.ts';
import { emptyImage, type TopicImage } from '../metadata/metadata-image.ts';
import { type CountedParts, MemoryCensus } from './memory-census.ts';

const unused = {
  groups: { allShards: [] },
  transactions: { allShards: [] },
  shares: { bytes: 0, promisedBytes: 0 },
  schedules: { shards: { all: [] } },
};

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
    logs: { count, logs: [] },
    ...unused,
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

/** As measured on a real broker. */
const bytes = { broker: 24.5e6, usedBroker: 28.5e6, empty: 12_200, written: 15_400, backedUp: 16_000 };

/** One client creates empty partitions until it is refused. */
function filled(heapMiB: number) {
  const limitBytes = heapMiB * 1_048_576;
  const resident = { neededBytes: 0, limitBytes, collect: vi.fn() };
  const heap = { limitBytes, liveBytes: 0, resident, onCollected: () => {}, refresh: () => {} };
  const budget = new MemoryBudget(limitBytes, { monotonicMs: () => 0 }, heap as unknown as Heap);
  const logs = { count: 0, logs: [] as object[] };
  let image = emptyImage;
  const census = new MemoryCensus(budget, {
    brokerId: 1,
    image: () => image,
    logs,
    ...unused,
  } as unknown as CountedParts);
  const topic = { partitions: Array(100).fill({ replicas: [1] }) } as unknown as TopicImage;
  const refusalOf = (principal: string, count: number) =>
    budget.admit({ principal, host: '' }, { resource: '', bytes: { partitions: count * bytes.written } });
  while (refusalOf('large', 100) === undefined) {
    logs.count = logs.logs.push(...Array(100).fill({ sizeBytes: 0 }));
    image = { ...image, topics: image.topics.with(new Map([[`topic-${logs.count}`, topic]])) };
    heap.liveBytes = bytes.broker + logs.count * bytes.empty;
    Array.from(census.countMetadata());
    budget.reconcile();
    budget.update();
  }
  return { budget, heap, count: logs.count, refusalOf };
}

test.each([96, 128, 256, 400])('the partitions in %i MiB have room for records and a round', (size) => {
  const { heap, count, refusalOf } = filled(size);
  const share = (bytes.usedBroker + count * bytes.backedUp) / heap.limitBytes;
  expect(share).toBeLessThan(0.851);
  expect(share).toBeGreaterThan(0.83);
  expect(refusalOf('small', 50)).toBeUndefined();
});

test('no round begins in a heap that release 0.7.0 has filled with 6,200 partitions', () => {
  const { budget, heap } = filled(128);
  budget.checkRoomForRound();
  heap.liveBytes = bytes.usedBroker + 6_200 * bytes.written;
  expect(() => budget.checkRoomForRound()).toThrow('is full (119 MiB of 128 MiB are in use)');
  heap.resident.collect.mockImplementation(() => {
    heap.liveBytes = 0.9 * heap.limitBytes;
  });
  budget.checkRoomForRound();
});

test.for([
  [80, 0.8, true],
  [80, 0.85, false],
  [1_024, 0.9, true],
] as const)('a heap of %i MiB that is used to %d has room for the console: %s', ([heapMiB, share, expected]) => {
  const { budget, heap } = filled(heapMiB);
  heap.liveBytes = share * heap.limitBytes;
  expect(budget.hasRoomForConsole).toBe(expected);
});
