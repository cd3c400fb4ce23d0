import { expect, test } from 'vitest';
import { slowSyncs } from './faults.ts';
import { ServiceStage } from './stage.ts';

test('a shutdown waits half of its timeout for a slow broker that does not catch up, and loses nothing', async () => {
  const brokerSettings = { 'min.insync.replicas': 2, 'controlled.shutdown.timeout.ms': 600 };
  const stage = await new ServiceStage({ seed: 111, workloads: ['records'], brokerSettings }).start();
  const { world, sim, victim } = stage;
  const inSyncCount = (id: number) =>
    [...world.control.states.values()].filter(({ isr }) => isr.some(({ brokerId }) => brokerId === id)).length;
  const heal = stage.inject(slowSyncs(900));
  await stage.until(() => inSyncCount(victim) === 0);
  await sim.runFor(5_000);
  const second = (victim % 3) + 1;
  const startMs = sim.nowMs;
  const stopped = world.stop(`b${second}`);
  await sim.runUntil(() => inSyncCount(second) === 0);
  expect(sim.nowMs - startMs).toSatisfy((ms: number) => ms >= 300 && ms < 600);
  await sim.complete(stopped);
  world.start(`b${second}`);
  heal();
  await stage.finish();
});

test('a shutdown also waits for a broker that is recovering from a hung disk', async () => {
  const brokerSettings = { 'min.insync.replicas': 2 };
  const stage = await new ServiceStage({ seed: 111, workloads: ['records'], healthyMs: 500, brokerSettings }).start();
  const { world, sim, victim } = stage;
  const heal = stage.inject('hung-disk');
  await sim.runFor(7_000);
  heal();
  await sim.runFor(1_000);
  const sizes: number[] = [];
  world.control.listen((_topic, _partition, { isr }) => sizes.push(isr.length));
  await sim.complete(world.stop(`b${(victim % 3) + 1}`));
  expect(Math.min(...sizes)).toBe(2);
});
