import { type Connection, sleep } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { ClientSession } from '../security/caller.ts';
import { anonymous } from '../security/principal.ts';
import type { Mechanism } from '../security/sasl/exchange.ts';
import { requireAuthentication } from './authentication.ts';

const token = new Uint8Array();

/** SLOW takes half a second for each login, and ENDLESS always asks for another message. */
function start() {
  const sim = createSimulation({ seed: 1 });
  const { clock, timers } = sim.addNode('b1').runtime;
  const checks = { count: 0 };
  const respond = async () => {
    checks.count++;
    await sleep(timers, 500);
    return { kind: 'authenticated', user: 'u', token } as const;
  };
  const mechanisms = new Map<string, Mechanism>([
    ['SLOW', () => ({ respond })],
    ['ENDLESS', () => ({ respond: () => ({ kind: 'challenge', token }) })],
  ]);
  const rules = { mechanisms, validMsMax: 0, refusalDelayMs: 0, receivedBytesMax: 1_000 };
  const refusals: string[] = [];
  const options = { rules, clock, timers, closesExpired: false, onRefused: (why: string) => refusals.push(why) };
  const logIn = (mechanism = 'SLOW') => {
    const session = new ClientSession('c1', 'USERS', anonymous);
    const connection = { destroy: () => {} } as Connection;
    const close = requireAuthentication(connection, session, { ...options, acceptedMs: clock.monotonicMs() });
    session.login?.begin(mechanism);
    const respond = async () => (await session.login?.respond(token))?.kind;
    return { close, respond, result: respond() };
  };
  return { sim, checks, refusals, logIn };
}

test('3,000 logins wait beyond the deadline and succeed, and a later client does not wait for all of them', async () => {
  const { sim, checks, refusals, logIn } = start();
  const results = Promise.all(Array.from({ length: 3_000 }, () => logIn().result));
  await sim.runFor(12_000);
  expect(await sim.complete(logIn().result)).toBe('authenticated');
  expect(checks.count).toBeLessThan(2_000);
  expect(new Set(await sim.complete(results))).toEqual(new Set(['authenticated']));
  expect(refusals).toEqual([]);
});

test('a closed connection leaves the queue', async () => {
  const { sim, checks, refusals, logIn } = start();
  const { close, result } = logIn();
  close();
  await sim.runFor(20_000);
  expect([await result, checks.count, refusals]).toEqual(['refused', 0, []]);
});

test('further messages do not postpone the deadline', async () => {
  const { sim, refusals, logIn } = start();
  const { respond } = logIn('ENDLESS');
  await sim.runFor(9_000);
  expect([await sim.complete(respond()), refusals]).toEqual(['challenge', []]);
  await sim.runFor(1_100);
  expect(refusals).toEqual(['did not authenticate within 10000 ms']);
});
