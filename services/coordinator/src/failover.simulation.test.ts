import { transferLeadership } from '@naru/coordinator-client';
import type { ProcessLoad } from '@naru/service-process';
import { describe, expect, test } from 'vitest';
import { testSeeds } from '../../../tests/harness/test-seeds.ts';
import { SimulatedQuorum, type SimulatedQuorumOptions } from './testing/simulated-quorum.ts';

const seeds = testSeeds([1]);
const change = [{ kind: 'set-data', path: '/mine', data: new Uint8Array() }] as const;

type Fault = (quorum: SimulatedQuorum, id: number) => void;

function casesOf(faults: Readonly<Record<string, Fault>>): [string, number, Fault][] {
  return Object.entries(faults).flatMap(([name, fault]) =>
    seeds.map((seed): [string, number, Fault] => [name, seed, fault]),
  );
}

/** Every fourth seed has five coordinators. */
async function start(seed: number, options: Partial<SimulatedQuorumOptions> = {}) {
  const quorum = await SimulatedQuorum.start({ seed, nodes: seed % 4 === 2 ? 5 : 3, ...options });
  const { sim, leader } = quorum;
  const client = quorum.addClient('client');
  const session = await quorum.open(client, { watchesElections: true });
  const states: string[] = [];
  session.onState((state) => states.push(state));
  await sim.complete(session.write([{ kind: 'create', path: '/mine', data: new Uint8Array(), ephemeral: true }]));
  await sim.runFor(500 + client.runtime.random.nextInt(2_000));
  const write = async (): Promise<number> => {
    const startMs = sim.nowMs;
    await sim.complete(session.write(change));
    return sim.nowMs - startMs;
  };
  const follower = quorum.ids.find((id) => id !== leader) as number;
  return { quorum, sim, leader, follower, session, states, write };
}

const oneWay = { oneWay: true };

function eachLink({ sim }: SimulatedQuorum, id: number, act: (own: string, other: string) => void): void {
  for (const { name } of sim.nodes) if (name !== `c${id}`) act(`c${id}`, name);
}

const silences: Readonly<Record<string, Fault>> = {
  frozen: (quorum, id) => quorum.host(id).pause(),
  'cut off': ({ sim }, id) => sim.network.isolate(`c${id}`),
  'unable to send': (quorum, id) => eachLink(quorum, id, (from, to) => quorum.sim.network.cut(from, to, oneWay)),
  'unable to receive': (quorum, id) => eachLink(quorum, id, (to, from) => quorum.sim.network.cut(from, to, oneWay)),
  killed: (quorum, id) => quorum.crash(id),
  'powered off': (quorum, id) => quorum.losePower(id, { silent: true }),
};

describe('a silent coordinator', () => {
  test.each(casesOf(silences))(
    'the leader is %s: an idle session has moved after 1.3 s, seed %i',
    async (_, seed, fault) => {
      const { quorum, sim, leader, follower, states, write } = await start(seed);
      if (seed % 2 === 1) {
        // The follower that campaigns first has the shorter log.
        sim.network.cut(`c${leader}`, `c${follower}`);
        await write();
      }
      fault(quorum, leader);
      await sim.runFor(1_300);
      expect(states).toEqual(['suspended', 'connected']);
      expect(await write()).toBeLessThan(50);
    },
  );

  test.each(casesOf(silences))('a follower is %s: the session notices nothing, seed %i', async (_, seed, fault) => {
    const { quorum, sim, follower, states, write } = await start(seed);
    fault(quorum, follower);
    await sim.runFor(1_300);
    expect(await write()).toBeLessThan(50);
    expect(states).toEqual([]);
  });

  test.each(seeds)('one leader after the other loses power and returns, seed %i', async (seed) => {
    const { quorum, sim, write } = await start(seed);
    for (let round = 0; round < 4; round++) {
      const { leader } = quorum;
      quorum.losePower(leader, { silent: true });
      await sim.runFor(1_300);
      expect(await write()).toBeLessThan(50);
      await quorum.restart(leader);
      await quorum.untilConfirmed();
      await sim.runFor(5_000);
    }
  });

  test.each(
    seeds.flatMap((seed) => [
      [500, 600, seed],
      [4_500, 5_000, seed],
    ]),
  )('a pause of %i ms is harmless with election.timeout.ms=%i, seed %i', async (pauseMs, timeoutMs, seed) => {
    const { quorum, sim, leader } = await start(seed, { config: { 'election.timeout.ms': timeoutMs } });
    quorum.host(leader).pause();
    await sim.runFor(pauseMs);
    quorum.host(leader).resume();
    await sim.runFor(4_000);
    expect(quorum.leader).toBe(leader);
  });
});

const slowSyncs =
  (ms: number): Fault =>
  (quorum, id) => {
    const { disk } = quorum.host(id);
    disk.times = { ...disk.times, sync: { minMs: ms, meanMs: ms + 2 } };
  };
const delayed =
  (ms: number): Fault =>
  (quorum, id) =>
    eachLink(quorum, id, (from, to) => quorum.sim.network.setDelay(from, to, { minMs: ms, meanMs: ms + 1 }, oneWay));

/** Each name starts with the words that the condition must contain. */
const slowdowns: Readonly<Record<string, Fault>> = {
  'syncs, 50 ms': slowSyncs(50),
  'syncs, 1 s': slowSyncs(1_000),
  'syncs, hung': slowSyncs(1e9),
  'pauses, 90 of 100 ms': (quorum, id) => quorum.host(id).starve(0.1, 100),
  'pauses, 450 of 500 ms': (quorum, id) => quorum.host(id).starve(0.1, 500),
  'round trips, 50 ms': delayed(50),
  'round trips, 200 ms': delayed(200),
  'round trips, lossy': (quorum, id) =>
    eachLink(quorum, id, (from, to) => quorum.sim.network.setLoss(from, to, 0.1, oneWay)),
};

let cpuMs = 0;
function busyCpuMs(): number {
  cpuMs += 200;
  return cpuMs;
}

function slowText({ coordinators }: SimulatedQuorum): string {
  const conditions = coordinators.flatMap((each) => each.conditions);
  return conditions.flatMap(({ name, text }) => (name === 'coordinator-slow' ? text : [])).join();
}

async function expectNoElection(quorum: SimulatedQuorum, durationMs: number): Promise<void> {
  const terms = (): number[] => quorum.coordinators.map((each) => each.raftState().term);
  const highest = Math.max(...terms());
  await quorum.sim.runFor(durationMs);
  expect(Math.max(...terms())).toBe(highest);
}

describe('a slow coordinator', () => {
  test.each(casesOf(slowdowns))('%s: the leader resigns and is named, seed %i', async (name, seed, fault) => {
    const { quorum, sim, leader, write } = await start(seed);
    fault(quorum, leader);
    if (name.startsWith('syncs')) expect(await write()).toBeLessThan(40);
    // Lost packets are random evidence.
    await sim.runUntil(() => ![0, leader].includes(quorum.leader), name.endsWith('lossy') ? 15_000 : 2_300);
    await expectNoElection(quorum, 2_000);
    expect(await write()).toBeLessThan(50);
    for (let second = 0; second < 60 && slowText(quorum) === ''; second++) await expectNoElection(quorum, 1_000);
    expect(slowText(quorum)).toMatch(new RegExp(`^coordinator ${leader} is slow: [^;]*${name.split(',')[0]}[^;]* ms$`));
  });

  test.each(casesOf(slowdowns))('%s on all hosts: the leader stays, seed %i', async (_, seed, fault) => {
    const { quorum, sim, session } = await start(seed);
    for (const id of quorum.ids) {
      fault(quorum, id);
      await sim.runFor(seed % 40);
    }
    session.write(change).catch(() => {});
    await expectNoElection(quorum, 8_000);
  });

  test.each([100, 133, 167, 200, 233])('hosts that run in turn, %i ms apart: the leader stays', async (apartMs) => {
    const { quorum, sim, leader } = await start(apartMs);
    for (const id of [leader, ...quorum.ids.filter((each) => each !== leader)]) {
      quorum.host(id).starve(0.1, 500);
      await sim.runFor(apartMs);
    }
    await expectNoElection(quorum, 8_000);
  });

  test.each(casesOf(silences).filter(([name]) => name === 'frozen' || name === 'killed'))(
    'a slow follower does not succeed a leader that is %s, seed %i',
    async (_, seed, fault) => {
      const { quorum, leader, follower, write } = await start(seed);
      slowSyncs(60)(quorum, follower);
      await write();
      await expectNoElection(quorum, 3_000);
      fault(quorum, leader);
      expect(await quorum.untilLeader(leader)).not.toBe(follower);
    },
  );

  test.each(seeds)('a leader whose links stall once for half a second stays, seed %i', async (seed) => {
    const { quorum, sim, leader } = await start(seed);
    eachLink(quorum, leader, (from, to) => sim.network.clog(from, to, 480));
    await expectNoElection(quorum, 4_000);
  });

  test('the condition ends without further writes when the disk has recovered', async () => {
    const { quorum, sim, follower, write } = await start(1);
    slowSyncs(300)(quorum, follower);
    await write();
    await sim.runUntil(() => slowText(quorum) !== '', 4_000);
    slowSyncs(1)(quorum, follower);
    await sim.runUntil(() => slowText(quorum) === '', 9_000);
  });

  test('a busy leader resigns if its links are delayed', async () => {
    const { quorum, sim, leader } = await start(1, { edges: { load: { cpuMs: busyCpuMs } as ProcessLoad } });
    delayed(200)(quorum, leader);
    await sim.runFor(3_000);
    expect([0, leader]).not.toContain(quorum.leader);
  });

  test('a leader at a constant distance stays', async () => {
    const { quorum, sim, leader } = await start(1, { prepare: (each) => delayed(60)(each, 3) });
    await sim.complete(transferLeadership(quorum.addClient('operator').runtime, `c${leader}:2181`, 3));
    await expectNoElection(quorum, 8_000);
    expect([quorum.leader, slowText(quorum)]).toEqual([3, '']);
  });

  test.each<[string, Partial<SimulatedQuorumOptions>]>([
    ['it is busy', { edges: { load: { cpuMs: busyCpuMs } as ProcessLoad } }],
    ['fast.failover.enable is false', { config: { 'fast.failover.enable': false } }],
  ])('a leader with long pauses stays if %s', async (_, options) => {
    const { quorum, leader } = await start(1, options);
    quorum.host(leader).starve(0.1, 100);
    await expectNoElection(quorum, 8_000);
  });

  test('a session outlasts a failed transfer, during which it cannot attach', async () => {
    const { quorum, sim, leader, follower, session, write } = await start(1, {
      config: { 'election.timeout.ms': 2_000 },
    });
    quorum.host(follower).pause();
    transferLeadership(quorum.addClient('operator').runtime, `c${leader}:2181`, follower).catch(() => {});
    await sim.runFor(50);
    await expect(write()).rejects.toThrow('the connection broke');
    await sim.runFor(6_000);
    expect(session.state).toBe('connected');
  });
});
