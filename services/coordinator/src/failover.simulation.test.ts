import { describe, expect, test } from 'vitest';
import { SimulatedQuorum } from './testing/simulated-quorum.ts';

const seeds = Array.from({ length: Number(process.env.FAILOVER_SEEDS ?? 2) }, (_, index) => index + 1);
const change = [{ kind: 'set-data', path: '/mine', data: new Uint8Array() }] as const;

type Fault = (quorum: SimulatedQuorum, id: number) => void;

function casesOf(faults: Readonly<Record<string, Fault>>): [string, number, Fault][] {
  return Object.entries(faults).flatMap(([name, fault]) =>
    seeds.map((seed): [string, number, Fault] => [name, seed, fault]),
  );
}

/** Every fourth seed has five coordinators. */
async function start(seed: number, config: Readonly<Record<string, unknown>> = {}) {
  const quorum = await SimulatedQuorum.start({ seed, config, nodes: seed % 4 === 2 ? 5 : 3 });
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

const silences: Readonly<Record<string, Fault>> = {
  frozen: (quorum, id) => quorum.host(id).pause(),
  'cut off': ({ sim }, id) => sim.network.isolate(`c${id}`),
  killed: (quorum, id) => quorum.crash(id),
  'powered off': (quorum, id) => quorum.losePower(id, { silent: true }),
};

describe('a silent coordinator', () => {
  test.each(casesOf(silences))(
    'the leader is %s: an idle session has moved after 1.2 s, seed %i',
    async (_, seed, fault) => {
      const { quorum, sim, leader, follower, states, write } = await start(seed);
      if (seed % 2 === 1) {
        // The follower that campaigns first has the shorter log.
        sim.network.cut(`c${leader}`, `c${follower}`);
        await write();
      }
      fault(quorum, leader);
      await sim.runFor(1_200);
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
    const { quorum, sim, leader } = await start(seed, { 'election.timeout.ms': timeoutMs });
    quorum.host(leader).pause();
    await sim.runFor(pauseMs);
    quorum.host(leader).resume();
    await sim.runFor(4_000);
    expect(quorum.leader).toBe(leader);
  });
});
