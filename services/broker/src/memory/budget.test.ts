import { expect, test } from 'vitest';
import { MemoryBudget } from './budget.ts';

const mebibyte = 1_048_576;
const application = { principal: 'User:a', clientId: 'producer-1', host: '10.0.0.1' };
const letters = (i: number): string => String(i).replace(/\d/g, (digit) => 'ghijklmnop'.charAt(Number(digit)));

function setUp() {
  const state = { bytes: 0, nowMs: 0, collect: () => {} };
  const onCollected = (collect: () => void) => void Object.assign(state, { collect });
  const heap = { limitBytes: 100 * mebibyte, liveBytes: 0, onCollected, refresh: () => {} };
  const budget = new MemoryBudget(heap.limitBytes, { monotonicMs: () => state.nowMs }, heap);
  budget.count('groups', () => state.bytes);
  const create = (changes: object = {}, resource = 'orders', groups = 16_384): string | undefined => {
    const reason = budget.admit({ ...application, ...changes }, { resource, bytes: { groups } });
    if (reason === undefined) state.bytes += groups;
    return reason;
  };
  return { state, heap, budget, create };
}

test.each<[string, (i: number) => [object, string?], string]>([
  ['one client id', () => [{ clientId: 'report-7' }], 'client id "report-7" of "User:a" at 10.0.0.1'],
  ["Java's numbered client ids", (i) => [{ clientId: `producer-${i + 2}` }], 'client id "producer-*"'],
  ['arbitrary client ids', (i) => [{ clientId: letters(i) }], 'various client ids of "User:a"'],
  ['many hosts', (i) => [{ host: `10.1.${i >> 8}.${i & 255}` }], 'client id "producer-*"'],
  ['the same client id and other names', (i) => [{}, letters(i)], 'client id "producer-*"'],
  ['another user', () => [{ principal: 'User:b' }], '"User:b"'],
])('a client with %s is refused and named, and its neighbour continues', (_, greedy, owner) => {
  const { state, budget, create } = setUp();
  create();
  for (let i = 0; i < 20_000; i++) create(...greedy(i));
  expect(state.bytes / mebibyte).toBeCloseTo(75, 0);
  expect(create()).toBeUndefined();
  expect(budget.describe()).toContain(owner);
  expect(create(...greedy(20_000))).toContain('no room for more groups');
  state.bytes = 70 * mebibyte;
  budget.update();
  expect(create(...greedy(20_000))).toBeUndefined();
});

test('the largest owner is refused before one of medium size, and many owners together do not fill the heap', () => {
  const { state, create } = setUp();
  create({ clientId: 'medium' }, 'orders', 10 * mebibyte);
  while (create({ clientId: 'large' }) === undefined);
  expect(create({ clientId: 'medium' })).toBeUndefined();
  for (let i = 0; i < 20_000; i++) create({ principal: letters(i % 900), clientId: letters(i) });
  expect(state.bytes).toBeLessThan(90 * mebibyte);
  expect(create({ clientId: 'medium' })).toBeDefined();
});

test('memory that no estimate covers is counted until it is collected', () => {
  const { state, heap, budget, create } = setUp();
  const isRefusedAt = (mebibytes: number): boolean => {
    heap.liveBytes = mebibytes * mebibyte;
    state.collect();
    budget.update();
    return create() !== undefined;
  };
  expect([91, 50].map(isRefusedAt)).toEqual([true, false]);
});

test('another node that is full stops only the large owners, and is named', () => {
  const { budget, create } = setUp();
  create({ clientId: 'large' }, 'orders', 10 * mebibyte);
  budget.neighbours = { failoverBytes: 0, fullest: { name: 'broker 2', share: 1 } };
  expect([create({ clientId: 'large' }), create()]).toEqual([expect.stringContaining('broker 2'), undefined]);
});

test('state that was deleted no longer counts against its owner, and silent clients give up their places', () => {
  const { state, budget, create } = setUp();
  for (let i = 0; i < 300; i++) create({ clientId: letters(i) }, 'orders', 200_000);
  Object.assign(state, { bytes: 0, nowMs: 86_400_000 });
  budget.update();
  budget.owners.removeSilent(state.nowMs);
  create({ clientId: 'later' });
  expect(budget.describe()).toContain('"later"');
});

test('the warning lasts while the use varies around its threshold', () => {
  const budget = new MemoryBudget(100, { monotonicMs: () => 0 });
  let bytes = 0;
  budget.count('groups', () => bytes);
  const warnsAt = (used: number): boolean => {
    bytes = used;
    budget.update();
    return budget.isFilling;
  };
  expect([58, 61, 58, 54, 58].map(warnsAt)).toEqual([false, true, true, false, false]);
});
