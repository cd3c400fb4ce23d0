import type { replication } from '@naru/rpc';
import { expect, test } from 'vitest';
import { MemoryBudget } from '../memory/budget.ts';
import { MemoryNeighbours, type MemoryNeighboursOptions } from './memory-neighbours.ts';

const mebibyte = 1_048_576;
const clock = { monotonicMs: () => 0 };
const image = () => ({
  brokers: new Map([1, 2].map((id) => [id, {}])),
  topics: new Map([['orders', { partitions: [{ replicas: [1, 2] }, { replicas: [1] }] }]]),
});

function broker(brokerId: number, heapMiB: number, send?: (report: replication.ReportMemoryRequest) => unknown) {
  const budget = new MemoryBudget(heapMiB * mebibyte, clock);
  const peers = { call: async (_: number, __: unknown, report: replication.ReportMemoryRequest) => send?.(report) };
  const options = { brokerId, budget, clock, image, peers } as unknown as MemoryNeighboursOptions;
  return { budget, neighbours: new MemoryNeighbours(options) };
}

test.each([
  { name: 'with the same heap', heapMiB: 128, admittedMiB: 3 },
  { name: 'with a smaller heap', heapMiB: 4_096, admittedMiB: 3 },
  { name: 'without a replica', heapMiB: 128, index: 1, admittedMiB: 95 },
])('beside a full broker $name, a client gets $admittedMiB MiB', ({ heapMiB, index = 0, admittedMiB }) => {
  const { budget, neighbours } = broker(1, heapMiB);
  const full = broker(2, 128, (report) => neighbours.receive(report));
  full.budget.count('partitions', () => 97 * mebibyte);
  full.budget.update();
  full.neighbours.send(new Map());
  budget.neighbours = neighbours.current;
  const growth = { resource: 'orders', partition: { topic: 'orders', index }, bytes: { producers: mebibyte } };
  const reasons = Array.from({ length: 200 }, () => budget.admit({ principal: 'User:a', host: 'h' }, growth));
  expect(reasons.filter((reason) => reason === undefined)).toHaveLength(admittedMiB);
});
