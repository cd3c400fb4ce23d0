import { expect, test } from 'vitest';
import { smallConfig } from '../../log/testing/log-world.ts';
import { emptyImage } from '../../metadata/metadata-image.ts';
import { CheckedClock } from '../checked-clock.ts';
import { CleanupWitnesses } from './cleanup-witnesses.ts';

const trueMs = 1e12;

/** A broker on host `a` whose clock is a day behind. `hosts` has the coordinators that respond, by address. */
function setUp(...addresses: string[]) {
  const world = {
    addresses,
    hosts: new Map<string, string>(),
    nowMs: 0,
    requestsCount: 0,
    votersCount: 3,
    latencyMs: 0,
  };
  const timeOn = (hostId: string): number => trueMs + world.nowMs - (hostId === 'a' ? 86_400_000 : 0);
  const ask = async (address: string, timeoutMs: number) => {
    world.requestsCount++;
    const hostId = world.hosts.get(address);
    if (hostId === undefined || timeoutMs < world.latencyMs) throw new Error('no response');
    return { hostId, wallMs: timeOn(hostId), voter: { id: Number(address.at(-3)), count: world.votersCount } };
  };
  const witnesses = new CleanupWitnesses({
    brokerId: 1,
    host: { id: 'a', name: 'b1' },
    clock: new CheckedClock({ monotonicMs: () => world.nowMs, wallMs: () => timeOn('a') }),
    image: () => emptyImage,
    peers: { call: () => Promise.reject(new Error('there is no other broker')) },
    coordinators: { addresses: () => world.addresses, ask },
    defaults: () => smallConfig,
  });
  return { world, witnesses };
}

test('the first registration waits for the time, even if the coordinators were asked in vain before', async () => {
  const { world, witnesses } = setUp('c1:1', 'c2:1', 'c3:1');
  await witnesses.refresh();
  world.hosts.set('c1:1', 'a').set('c2:1', 'b');
  await witnesses.sessionOpened(world.addresses);
  expect(witnesses.clock.wallMs()).toBe(trueMs);
});

test('silent hosts do not end the wait, and do not make the cluster a single host', async () => {
  const { world, witnesses } = setUp('c1:1', 'c2:1', 'c3:1');
  world.hosts.set('c1:1', 'a').set('alias-of-c1:1', 'a');
  const mayRegister = await witnesses.sessionOpened([...world.addresses, 'alias-of-c1:1']);
  expect([mayRegister, witnesses.isOneHost, witnesses.agreedMs()]).toEqual([false, false, 0]);
});

test('a witness that only the settings or only the session name ends the wait', async () => {
  const { world, witnesses } = setUp('c1:1');
  world.hosts.set('c1:1', 'a').set('c2:1', 'b');
  expect([await witnesses.sessionOpened(['c1:1', 'c2:1']), witnesses.clock.wallMs()]).toEqual([true, trueMs]);
});

test.each([
  ['two of three voters', 3, ['c1:1', 'c2:1']],
  ['the only voter, whose learners are down', 1, ['c1:1']],
])('no witness is awaited if this host has %s', async (_, votersCount, running) => {
  const { world, witnesses } = setUp('c1:1', 'c2:1', 'c3:1');
  world.votersCount = votersCount;
  for (const address of running) world.hosts.set(address, 'a');
  expect(await witnesses.sessionOpened(world.addresses)).toBe(true);
});

test('a distant witness ends the wait', async () => {
  const { world, witnesses } = setUp('c1:1', 'c2:1', 'c3:1');
  world.hosts.set('c2:1', 'b');
  world.latencyMs = 3_000;
  const attempt = () => witnesses.sessionOpened(world.addresses);
  expect([await attempt(), await attempt(), await attempt()]).toEqual([false, false, true]);
});

test('a single host asks its coordinator again only when its address changes', async () => {
  const { world, witnesses } = setUp('alias:1');
  world.hosts.set('alias:1', 'a').set('c1:1', 'a');
  await witnesses.sessionOpened(world.addresses);
  world.requestsCount = 0;
  for (const address of ['alias:1', 'c1:1', 'c1:1']) {
    world.addresses = [address];
    world.nowMs += 5_000;
    await witnesses.refresh();
    expect(witnesses.isOneHost).toBe(true);
  }
  expect(world.requestsCount).toBe(1);
});
