import fc from 'fast-check';
import { expect, test } from 'vitest';
import { MemoryBudget } from './budget.ts';
import { type StateKind, stateKinds } from './sizes.ts';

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
  const full = { name: 'broker 2', share: 1, limitBytes: 100 * mebibyte, roomBytes: 0, mayHold: () => true };
  budget.neighbours = { failoverBytes: 0, brokers: [full] };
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

const kinds = Object.keys(stateKinds) as StateKind[];
const metadataKinds: StateKind[] = ['partitions', 'settings'];
const usageKinds = kinds.filter((kind) => !metadataKinds.includes(kind));

/** A broker that has just started, and knows no owner of its state. Sizes are shares of the budget. */
function restart(state: Partial<Record<StateKind, number>>, limitBytes = 128 * mebibyte) {
  const budget = new MemoryBudget(limitBytes, { monotonicMs: () => 0 });
  for (const kind of kinds) budget.count(kind, () => (state[kind] ?? 0) * limitBytes);
  budget.update();
  const admits = (clientId: string, kind: StateKind, share: number): boolean => {
    if (budget.admit({ ...application, clientId }, { resource: '', bytes: { [kind]: share * limitBytes } }))
      return false;
    state[kind] = (state[kind] ?? 0) + share;
    return true;
  };
  return { budget, admits };
}

test('an application with 2 % of the budget is served before and after a restart, whatever has filled the broker', () => {
  const needs = fc.array(fc.constantFrom(...usageKinds), { minLength: 1 });
  fc.assert(
    fc.property(fc.constantFrom(...kinds), needs, fc.integer({ min: 64, max: 8_192 }), (filler, needed, heapMiB) => {
      const state = {};
      const start = () => restart(state, heapMiB * mebibyte).admits;
      const admits = start();
      while (admits(metadataKinds.includes(filler) ? 'shop' : 'greedy', filler, 0.001));
      for (const kind of needed) expect(admits('shop', kind, 0.02 / needed.length)).toBe(true);
      const admitsLater = start();
      for (const kind of needed) expect(admitsLater('shop', kind, 0.02 / needed.length)).toBe(true);
    }),
  );
});

test.each([0, 0.05, 0.3])('a client that grows through five restarts leaves room for a failover of %d', (failover) => {
  const state = {};
  for (let starts = 0, i = 0; starts <= 5; starts++) {
    const { budget, admits } = restart(state);
    budget.neighbours = { failoverBytes: failover * budget.limitBytes, brokers: [] };
    while (admits(`greedy-${i++}`, 'groups', 0.0001));
    expect(budget.roomBytes).toBeGreaterThan(0);
    expect(admits('shop', 'members', 0.0003)).toBe(true);
  }
});

test('a client that takes a new name after each refusal leaves room for a small one', () => {
  const { budget, admits } = restart({ groups: 0.75 });
  for (let i = 0; i < 40; i++) while (admits(letters(i), 'groups', 0.0001));
  expect(budget.share).toBeLessThan(0.885);
  expect(admits('shop', 'members', 0.0002)).toBe(true);
});

test('the partitions of any number of clients leave room to use them', () => {
  const state = {};
  const { admits } = restart(state);
  for (let i = 0; i < 250; i++) while (admits(letters(i), 'partitions', 0.0002));
  expect(restart(state).admits('shop', 'producers', 0.008)).toBe(true);
});

test('a full coordinator stops only metadata, also beside a client with much other state', () => {
  const { budget, admits } = restart({ settings: 0.14 }, 1_024 * mebibyte);
  budget.neighbours = { failoverBytes: 0, brokers: [], fullCoordinator: 'the coordinator' };
  expect(usageKinds.filter((kind) => !admits('shop', kind, 0.5 / usageKinds.length))).toEqual([]);
  expect(metadataKinds.filter((kind) => admits('script', kind, 0.01))).toEqual([]);
});

test('running applications keep their transactions and fetches at every level, up to a small share', () => {
  const { admits } = restart({ groups: 0.91 });
  for (const kind of ['transactions', 'fetch-sessions'] as const)
    expect([admits('shop', kind, 0.02), admits('shop', kind, 0.02)]).toEqual([true, false]);
});

test('a client whose state grows and shrinks does not become large', () => {
  const { admits } = restart({ groups: 0.8 });
  for (let i = 0; i < 100; i++) expect(admits('shop', 'groups', i % 2 === 0 ? 0.005 : -0.005)).toBe(true);
});

test('the only client since a restart is not named as the cause of earlier state', () => {
  const { budget, admits } = restart({ groups: 0.75 });
  admits('shop', 'groups', 0.01);
  expect(budget.describe()).toContain('before the last start, and in small part by client id "shop"');
});
