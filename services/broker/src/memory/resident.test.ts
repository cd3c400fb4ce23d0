// What a broker does about the limit of its container, and about that of a coordinator.
import { silentLogger } from '@naru/observability';
import { expect, test, vi } from 'vitest';
import { parseBrokerConfig } from '../config/broker-config.ts';
import { DynamicConfig } from '../config/dynamic-config.ts';
import { RequestBudget } from '../listeners/limits/request-budget.ts';
import { deferredBytesMaxOf, withFittingBuffers } from '../start/buffer-defaults.ts';
import { MemoryBudget } from './budget.ts';
import type { StateKind } from './sizes.ts';

const mebibyte = 1_048_576;
const clock = { monotonicMs: () => 0 };
const stalledPeers = async () => [];

function heapOf(heapMiB: number, limitMiB: number) {
  const methods = { count: () => {}, makeRoom: () => true, collect: () => {}, describe: () => 'the container' };
  const resident = { limitBytes: limitMiB * mebibyte, neededBytes: 0, isShort: false, stalledPeers, ...methods };
  return { limitBytes: heapMiB * mebibyte, liveBytes: 0, onCollected: () => {}, refresh: () => {}, resident };
}

function admits(budget: MemoryBudget, principal: string, kind: StateKind, mebibytes: number): boolean {
  const growth = { resource: '', bytes: { [kind]: mebibytes * mebibyte } };
  return budget.admit({ principal, clientId: '', host: '' }, growth) === undefined;
}

test('only defaults are lowered, and only in a small container', () => {
  const given = { 'queued.max.request.bytes': 256 * mebibyte };
  const config = parseBrokerConfig({ 'broker.id': 1, 'log.dirs': '/data', 'coordinator.connect': 'c:2181', ...given });
  expect(withFittingBuffers(config, heapOf(2_048, 4_096))).toEqual(config);
  const lowered = { 'queued.max.response.bytes': 64 * mebibyte };
  expect(withFittingBuffers(config, heapOf(512, 1_024))).toMatchObject({ ...given, ...lowered });
});

test('defaults follow a limit that shrinks and grows, also beside dynamic settings', () => {
  const heap = heapOf(512, 4_096);
  const parsed = parseBrokerConfig({ 'broker.id': 1, 'log.dirs': '/data', 'coordinator.connect': 'c:2181' });
  const config = withFittingBuffers(parsed, heap);
  const dynamic = new DynamicConfig(config, silentLogger);
  dynamic.apply(new Map([['1', new Map([['max.connections', '5']])]]));
  const sizesIn = (limitMiB: number): number[] => {
    heap.resident.limitBytes = limitMiB * mebibyte;
    const sizes = [config['queued.max.request.bytes'], dynamic.get('log.cleaner.dedupe.buffer.size')];
    return sizes.map((bytes) => bytes / mebibyte);
  };
  expect([1_024, 4_096].flatMap(sizesIn)).toEqual([64, 48, 256, 128]);
});

test.each([
  [4_096, {}, 64],
  [1_024, {}, 32],
  [512, {}, 11],
  [4_096, { 'log.memory.bytes': 8 * mebibyte }, 8],
])('in a container of %i MiB with %j, deferred appends get %i MiB', (limitMiB, given, expected) => {
  const heap = heapOf(limitMiB / 2, limitMiB);
  const config = parseBrokerConfig({ 'broker.id': 1, 'log.dirs': '/data', 'coordinator.connect': 'c:2181', ...given });
  expect(deferredBytesMaxOf(withFittingBuffers(config, heap), heap)).toBe(expected * mebibyte);
});

test('a full container stops large clients until it has room, but neither small clients nor loads', () => {
  const heap = heapOf(1_024, 512);
  const budget = new MemoryBudget(heap.limitBytes, clock, heap);
  heap.resident.neededBytes = 480 * mebibyte;
  budget.update();
  expect([budget.isFull, budget.demands('postpone-loads')]).toEqual([true, false]);
  expect(budget.describe()).toContain('the container');
  expect([admits(budget, 'large', 'groups', 10), admits(budget, 'small', 'groups', 1)]).toEqual([false, true]);
  heap.resident.neededBytes = 200 * mebibyte;
  budget.update();
  expect([budget.isFull, admits(budget, 'large', 'groups', 10)]).toEqual([false, true]);
});

test.each([
  [2_048, [false, false, true, false]],
  // This heap was never derived from the container.
  [400, [false, false, true, false]],
  [3_072, [false, false, false, false]],
])(
  'a heap of %i MiB admits only the state that a restart in its shrunken container could load',
  (heapMiB, expected) => {
    const heap = heapOf(heapMiB, 4_096);
    const budget = new MemoryBudget(heap.limitBytes, clock, heap);
    budget.count('groups', () => 250 * mebibyte);
    const isFullIn = (limitMiB: number): boolean => {
      heap.resident.limitBytes = limitMiB * mebibyte;
      budget.update();
      expect(admits(budget, 'small', 'groups', 0.1)).toBe(true);
      return budget.demands('refuse-large-clients');
    };
    expect([4_096, 1_024, 600, 4_096].map(isFullIn)).toEqual(expected);
  },
);

test.each([1, 5, 500])('%i clients cannot fill a coordinator between two of its reports', (clientsCount) => {
  const budget = new MemoryBudget(4_096 * mebibyte, clock);
  const { coordinators } = budget;
  const report = { name: 'c', neededBytes: 50 * mebibyte, limitBytes: 256 * mebibyte };
  coordinators.update([report], 0);
  for (let i = 0; i < 1_000; i++) admits(budget, `User:${i % clientsCount}`, 'settings', 0.5);
  expect(coordinators.fullest.share).toBeCloseTo(clientsCount < 500 ? 0.75 : 0.9, 1);
  expect(admits(budget, 'User:0', 'groups', 10)).toBe(true);
  coordinators.update([report], coordinators.unreportedBytes);
  expect(admits(budget, 'User:0', 'settings', 10)).toBe(true);
});

test('without room, ordinary requests wait for the budget, and only those that cannot wait are dropped', () => {
  const { resident } = heapOf(512, 1_024);
  const budget = new RequestBudget(mebibyte, resident);
  const source = { pause: vi.fn(), resume: vi.fn() };
  const dropped = (from?: typeof source) =>
    [1e3, 1e6, 1e7].filter((length) => budget.receive(100, { length, filledBytes: 100 }, from));
  budget.take(2 * mebibyte, undefined);
  expect([dropped(source), dropped(), source.pause.mock.calls.length]).toEqual([[], [], 0]);
  Object.assign(resident, { isShort: true, makeRoom: () => false });
  expect([dropped(source), dropped(), source.pause.mock.calls.length]).toEqual([[], [1e6, 1e7], 1]);
  budget.give(2 * mebibyte);
  expect([dropped(source), dropped(), source.resume.mock.calls.length]).toEqual([[1e7], [1e7], 1]);
});
