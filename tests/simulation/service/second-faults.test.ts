import { SeededRandom } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { pick } from '../swarm/parameters.ts';
import { only, type ServiceFault, serviceFaultNames, serviceFaults } from './faults.ts';
import { recordsTopic } from './load.ts';
import { ServiceStage, type StageOptions } from './stage.ts';

/** The coordinators stay healthy, because nothing leaves an ISR without their majority. */
const ofBroker = (fault: ServiceFault) => only('b', serviceFaults[fault]);

async function start(seed: number, brokerSettings: StageOptions['brokerSettings'] = {}) {
  const stage = await new ServiceStage({ seed, workloads: ['records'], healthyMs: 500, brokerSettings }).start();
  const { world, victim } = stage;
  const [second, last] = world.brokerIds.filter((id) => id !== victim) as [number, number];
  const haveIsr = (...ids: number[]) =>
    [...world.control.states.values()].every(({ isr }) => `${isr.map((m) => m.brokerId).sort()}` === `${ids.sort()}`);
  return { stage, world, sim: stage.sim, victim, second, last, haveIsr };
}

describe('R12: setting a broker aside never costs the second copy (row 111)', () => {
  test.each([1, 2])('a pause, a crash and a lost disk lose nothing with min.insync.replicas=%i', async (minIsr) => {
    const { stage, world, sim, second, last, haveIsr } = await start(12, { 'min.insync.replicas': minIsr });
    const resume = stage.inject('frozen-broker');
    await sim.runFor(2_200);
    expect(haveIsr(second, last)).toBe(true);
    world.kill(`b${second}`);
    await sim.runFor(1_500);
    expect(haveIsr(last)).toBe(true);
    world.kill(`b${last}`);
    world.node(`b${last}`).disk.restore(new Map());
    resume();
    for (const id of [second, last]) world.start(`b${id}`);
    await stage.finish();
  });

  test('the last member waits for a backlog that takes longer than replica.lag.time.max.ms', async () => {
    const settings = { 'replica.lag.time.max.ms': 3_000, 'replica.fetch.max.bytes': 1 };
    const { stage, world, sim, victim, second, last, haveIsr } = await start(12, settings);
    const heal = stage.inject(ofBroker('delay-300'));
    await sim.runFor(12_000);
    world.kill(`b${second}`);
    await sim.runFor(7_000);
    expect(haveIsr(last)).toBe(true);
    heal();
    await stage.until(() => haveIsr(victim, last), 3_000);
    world.start(`b${second}`);
    await stage.finish();
  });

  test.each([
    ['its session expires', 'frozen', {}],
    ['its disk has failed', 'hung-disk', {}],
    ['it makes no progress', 'frozen', { 'replica.lag.time.max.ms': 2_000 }],
  ] as const)('the wait ends as without the fast failover when %s', async (_, fault, settings) => {
    const times = [];
    for (const isEnabled of [true, false]) {
      const { stage, world, sim, second } = await start(12, {
        ...settings,
        'fast.failover.enable': isEnabled,
      });
      stage.inject(ofBroker(fault));
      await sim.runFor(2_000);
      world.kill(`b${second}`);
      await sim.runFor(8_000);
      times.push(Math.max(...stage.figures().map(({ longest }) => longest.ms)));
    }
    expect(times[0]).toBeLessThan(7_000);
    expect(times[0]).toBeLessThan((times[1] as number) + 1_000);
  });

  test.each([1, 2])(
    'a reassignment that keeps the slow replica recalls it with min.insync.replicas=%i',
    async (minIsr) => {
      const { stage, world, sim, victim, second, last, haveIsr } = await start(12, { 'min.insync.replicas': minIsr });
      stage.inject('sync-300');
      await stage.until(() => haveIsr(second, last), 4_000);
      const sizes: number[] = [];
      world.control.listen((_topic, _partition, { isr }) => sizes.push(isr.length));
      const move = { topic: recordsTopic, partition: 0, replicas: [last, victim] };
      await sim.complete(stage.load.client().admin().alterPartitionReassignments([move]).orThrow());
      await stage.until(() => world.control.replicasOf(recordsTopic).length === 2, 10_000);
      expect(Math.min(...sizes)).toBe(2);
    },
  );

  const seeds = testSeeds([0, 2, 5]);
  test.each(seeds)('generated faults of two brokers keep all invariants, seed %i', async (seed) => {
    const random = new SeededRandom(`second faults ${seed}`);
    const minIsr = [1, 1, 2, 1, 1, 3][seed % 6] as number;
    const { stage, sim, second } = await start(seed, { 'min.insync.replicas': minIsr });
    const heals = [stage.inject(ofBroker(pick(serviceFaultNames, random)))];
    await sim.runFor(1_500 + random.nextInt(2_500));
    heals.push(stage.inject(ofBroker(random.chance(0.5) ? 'killed' : pick(serviceFaultNames, random)), second));
    for (const heal of random.chance(0.5) ? heals : heals.reverse()) {
      await sim.runFor(random.nextInt(8_000));
      heal();
    }
    await stage.finish();
  });
});
