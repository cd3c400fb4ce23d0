import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type ClientQuota, type QuotaEntity, quotaKey } from '../../metadata/client-quota.ts';
import { anonymous, userPrincipal } from '../principal.ts';
import { accountsMax, QuotaLedger } from './quota-ledger.ts';
import { QuotaRules } from './quota-rules.ts';

const kind = 'producer_byte_rate';
const windowMs = 10_000;
const seed = 20_261_220;

function quota(entity: QuotaEntity, rate: number): [string, ClientQuota] {
  return [quotaKey(entity), { entity, limits: new Map([[kind, rate]]) }];
}

class LedgerWorld {
  nowMs = 0;
  quotas: ReadonlyMap<string, ClientQuota>;
  readonly ledger: QuotaLedger;

  constructor(...quotas: [string, ClientQuota][]) {
    this.quotas = new Map(quotas);
    const options = { kind, windowMs, waitMsMax: 3_600_000, quotas: () => this.quotas, nowMs: () => this.nowMs };
    this.ledger = new QuotaLedger(options);
  }
}

/** Connections of one client that send as soon as they may. Returns the bytes of each second. */
function send(world: LedgerWorld, sizes: readonly number[], seconds: number): readonly number[] {
  const client = { principal: anonymous, clientId: 'busy' };
  const perSecond = new Array<number>(seconds).fill(0);
  const freeAt = sizes.map(() => 0);
  for (;;) {
    world.nowMs = Math.min(...freeAt);
    if (world.nowMs >= seconds * 1_000) return perSecond;
    const i = freeAt.indexOf(world.nowMs);
    const size = sizes[i] as number;
    const second = Math.floor(world.nowMs / 1_000);
    perSecond[second] = (perSecond[second] as number) + size;
    freeAt[i] = world.nowMs + Math.max(1, world.ledger.use(client, size));
  }
}

const sum = (numbers: readonly number[]): number => numbers.reduce((total, one) => total + one, 0);

test('however many connections a client has, it settles at its quota', () => {
  const sizes = fc.array(fc.integer({ min: 100, max: 20_000 }), { minLength: 1, maxLength: 12 });
  fc.assert(
    fc.property(sizes, fc.integer({ min: 5_000, max: 50_000 }), (requests, rate) => {
      const perSecond = send(new LedgerWorld(quota({ 'client-id': 'busy' }, rate)), requests, 90);
      // The client first bursts up to the window, and each connection may exceed the quota by one request.
      const inFlight = sum(requests);
      expect(sum(perSecond)).toBeLessThanOrEqual((rate * (90_000 + windowMs)) / 1_000 + inFlight);
      expect(sum(perSecond.slice(30))).toBeGreaterThan(rate * 60 - 2 * inFlight);
      expect(sum(perSecond.slice(30))).toBeLessThan(rate * 60 + 2 * inFlight);
    }),
    { seed, numRuns: 30 },
  );
});

const name = fc.constantFrom('a', 'b', null);
const entity = fc.oneof(
  fc.record({ user: name }),
  fc.record({ 'client-id': name }),
  fc.record({ user: name, 'client-id': name }),
);

test("the most specific quota counts, in Kafka's order", () => {
  const lists = fc.array(fc.tuple(entity, fc.integer({ min: 1, max: 1_000 })), { maxLength: 12 });
  fc.assert(
    fc.property(lists, fc.constantFrom('a', 'b', 'c'), fc.constantFrom('a', 'b', ''), (given, user, clientId) => {
      const quotas = new Map(given.map(([of, rate]) => quota(of, rate)));
      const order: QuotaEntity[] = [
        { user, 'client-id': clientId },
        { user, 'client-id': null },
        { user },
        { user: null, 'client-id': clientId },
        { user: null, 'client-id': null },
        { user: null },
        { 'client-id': clientId },
        { 'client-id': null },
      ];
      const expected = order.map((of) => quotas.get(quotaKey(of))).find((found) => found !== undefined);
      const found = new QuotaRules(quotas.values(), kind).find(user, clientId);
      expect(found?.perSecond).toBe(expected?.limits.get(kind));
    }),
    { seed, numRuns: 200 },
  );
});

test('a default gives each client id an account of its own, and a user one to all of its clients', () => {
  const world = new LedgerWorld(quota({ 'client-id': null }, 10), quota({ user: 'alice' }, 10));
  const use = (user: string, clientId: string) => world.ledger.use({ principal: userPrincipal(user), clientId }, 100);
  expect([use('bob', 'one'), use('bob', 'two'), use('bob', 'one')]).toEqual([0, 0, 10_000]);
  expect([use('alice', 'one'), use('alice', 'two')]).toEqual([0, 10_000]);
  world.quotas = new Map([quota({ user: 'alice' }, 1_000)]);
  expect([use('bob', 'one'), use('alice', 'one')]).toEqual([0, 200]);
});

test('the memory is bounded whatever client ids arrive, and forgotten accounts are full ones', () => {
  const world = new LedgerWorld(quota({ 'client-id': null }, 10));
  const use = (clientId: string) => world.ledger.use({ principal: anonymous, clientId }, 200);
  for (let i = 0; i < accountsMax + 100; i++) use(`id-${i}`);
  expect(world.ledger.size).toBe(accountsMax + 1);
  expect(use('id-0')).toBeGreaterThan(0);
  expect(use('another')).toBeGreaterThan(10_000);
  world.nowMs = 20_000;
  expect(use('late')).toBe(10_000);
  // Only the shared account and the recently used accounts remain.
  expect(world.ledger.size).toBe(3);
  world.nowMs = 3_700_000;
  expect(use('later')).toBe(10_000);
  expect(world.ledger.size).toBe(1);
  world.quotas = new Map();
  expect([use('later'), world.ledger.size]).toEqual([0, 0]);
});

test('a longer excess than the limit is forgiven', () => {
  const world = new LedgerWorld(quota({ 'client-id': 'x' }, 1));
  expect(world.ledger.use({ principal: anonymous, clientId: 'x' }, 1e12)).toBe(3_600_000);
});
