import { BatchBuilder } from '@naru/record';
import { expect, test, vi } from 'vitest';
import { MemoryBudget } from '../memory/budget.ts';
import { itemBytes } from '../memory/sizes.ts';
import { LogMemory } from './log-memory.ts';
import { LogTail, TailBudget } from './log-tail.ts';
import { ProducerState } from './producers/producer-state.ts';
import { expiredProducersMax, producersMax } from './producers/producer-table.ts';
import { LogWorld, smallConfig } from './testing/log-world.ts';
import { marker, readBoth, transactionalBatch } from './testing/transactional-log.ts';

const [minute, day] = [60_000, 86_400_000];
const nowMs = 10 * day;

function batchOf(producerId: number, timestampMs = 0, isTransactional = false): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 128, isTransactional });
  builder.setProducer(producerId, 0, 0);
  builder.append(null, null, timestampMs);
  return builder.close();
}

function roomFor(producers: number) {
  const budget = new MemoryBudget(producers * itemBytes.producer, { monotonicMs: () => 0 });
  const memory = new LogMemory(budget, { expirationMs: () => day, retryMs: 10 * minute });
  return { budget, memory, state: new ProducerState(memory) };
}

test('eviction takes the longest idle producers of all logs, and stops when there is room', () => {
  const { memory, state } = roomFor(1_000);
  const other = new ProducerState(memory);
  for (let id = 0; id < 800; id++) (id < 400 ? other : state).appended(batchOf(id), nowMs - (800 - id) * minute);
  Array.from(memory.evictProducers(() => [{ producers: state }, { producers: other }], nowMs));
  expect([state.size, other.knows(69), other.knows(200)]).toEqual([400, false, true]);
  expect([memory.producersCount, memory.evictedCount]).toEqual([400 + other.size, 400 - other.size]);
});

test('no pressure evicts an open transaction, or a producer that may retry although its timestamps are old', () => {
  const { memory, state } = roomFor(1_000);
  state.appended(batchOf(0, 0, true), 0);
  state.appended(batchOf(1), nowMs - 11 * minute);
  const batch = Buffer.from(batchOf(0));
  for (let id = 2; id < producersMax + 2_000; id++) {
    batch.writeBigInt64BE(BigInt(id), 43);
    state.appended(batch, nowMs - 9 * minute);
  }
  Array.from(memory.evictProducers(() => [{ producers: state }], nowMs));
  expect([state.knows(0), state.knows(1), state.size]).toEqual([true, false, producersMax + 1_999]);
  expect(state.check(batchOf(2)).kind).toBe('duplicate');
});

test.each([
  ['have expired', nowMs - 2 * day, 0.5],
  ['are idle', nowMs - 60 * minute, 0.75],
  ['have timestamps in the future', nowMs + day, 0.9],
])('a replay of more producers than fit, which %s, keeps the latest and the transactions', (_, timestampMs, share) => {
  const { memory, state } = roomFor(20_000);
  let countMax = 0;
  for (let id = 0; id < 30_000; id++) {
    state.appended(batchOf(id, timestampMs, id === 0), nowMs, true);
    countMax = Math.max(countMax, memory.producersCount);
  }
  expect(Math.abs(countMax - share * 20_000)).toBeLessThanOrEqual(1_000);
  expect([0, 1, 25_000].map((id) => state.knows(id))).toEqual([true, false, true]);
});

test('expiry visits only what is due, also behind a producer that a wrong clock has stamped', () => {
  const { state } = roomFor(Number.POSITIVE_INFINITY);
  for (let id = 0; id < 500; id++) state.appended(batchOf(id), [nowMs + 365 * day, 0][id] ?? nowMs);
  expect(Array.from(state.expire(nowMs, day)).length).toBe(2);
  expect([0, 1, 2].map((id) => state.table.get(id)?.runs.length)).toEqual([1, 0, 1]);
});

test('cached batches are dropped before anything is refused', () => {
  const { budget, memory } = roomFor(1_000);
  const [tail, batch] = [new LogTail(new TailBudget(2 ** 30, memory)), batchOf(0)];
  for (let offset = 0; offset < 10_000; offset++) tail.push(offset, offset + 1, batch);
  expect(tail.startOffset).toBe(0);
  memory.producersCount = 500;
  budget.update();
  tail.push(10_000, 10_001, batch);
  expect(tail.startOffset).toBeGreaterThan(1_000);
});

async function openLog(seed: number, memory: LogMemory, segmentBytes = 2 ** 30) {
  const world = new LogWorld(seed, { ...smallConfig, 'segment.bytes': segmentBytes });
  const options = world.managerOptions.bind(world);
  vi.spyOn(world, 'managerOptions').mockImplementation(() => ({
    ...options(),
    memory,
    producerIdExpirationMs: minute,
  }));
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  return { world, log };
}

test('a crash does not bring expired producers back, and checkpoints do not accumulate', async () => {
  const { world, log } = await openLog(1, roomFor(1e9).memory);
  for (let id = 0; id < 3_000; id++) {
    log.appendAsLeader(batchOf(id), 0, 0);
    if (id % 500 === 499) await world.complete(world.manager.applyRetention());
  }
  await world.simulation.runFor(minute);
  await world.complete(world.manager.applyRetention());
  world.node.crash();
  const { producers } = await world.open();
  expect([producers.size, producers.table.expiredBelow]).toEqual([expiredProducersMax, 3_000]);
  expect([...world.node.disk.files()].filter(([path]) => path.endsWith('.snapshot')).length).toBe(3);
});

test('a power cut at any step of rewriting a snapshot keeps the times of its producers', async () => {
  for (let steps = 1, isDone = false; !isDone; steps++) {
    const { world, log } = await openLog(steps, roomFor(1e9).memory);
    for (let id = 0; id < 50; id++) log.appendAsLeader(batchOf(id), 0, 0);
    await world.complete(log.flush().then(() => world.manager.applyRetention()));
    const writtenMs = Math.floor(log.producers.table.get(0)?.lastActiveMs ?? -1);
    await world.simulation.runFor(minute);
    void world.manager.applyRetention().then(() => {
      isDone = true;
    });
    let left = steps;
    await world.simulation.runUntil(() => isDone || left-- === 0);
    world.node.losePower();
    expect((await world.open()).producers.table.get(0)?.lastActiveMs).toBe(writtenMs);
  }
});

test('a log moves its aborted transactions to the disk while the memory is filling', async () => {
  const { budget, memory } = roomFor(1_000);
  const { world, log } = await openLog(1, memory);
  const abort = (sequence: number): void => {
    log.appendAsLeader(transactionalBatch({ producerId: 1, sequence, keys: ['k'], isTransactional: true }), 0, 0);
    log.appendAsLeader(marker(1, 'abort'), 0, 0);
  };
  for (let i = 0; i < 300; i++) abort(i);
  expect(log.segmentsCount).toBe(1);
  memory.producersCount += 600;
  budget.update();
  for (let i = 300; i < 600; i++) abort(i);
  await world.complete(log.flush());
  expect(log.segmentsCount).toBe(3);
  expect(log.committed.readNow(0, 1_000, log.committed.lastStableOffset(log.logEndOffset))).toBeUndefined();
  const { all, committed } = await readBoth(world, log, { from: 0, maxBytes: 1_000 });
  expect([all.length > 0, committed]).toEqual([true, []]);
});

test('a log stops rolling small segments while memory is tight, and a closed log releases its producers', async () => {
  const { budget, memory } = roomFor(1_000);
  const { world, log } = await openLog(1, memory, 100);
  const segmentsAfter = (failoverBytes: number): number => {
    budget.neighbours = { failoverBytes, brokers: [] };
    budget.update();
    for (let i = 0; i < 30; i++) log.appendAsLeader(batchOf(log.logEndOffset), 0, 0);
    return log.segmentsCount;
  };
  expect([segmentsAfter(budget.limitBytes), segmentsAfter(0), memory.producersCount]).toEqual([17, 47, 60]);
  expect(memory.furtherSegmentsCount).toBe(46);
  await world.complete(log.close());
  expect([memory.producersCount, memory.furtherSegmentsCount]).toEqual([0, 0]);
});
