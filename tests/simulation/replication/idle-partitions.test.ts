import { expect, test, vi } from 'vitest';
import { LocalReplica } from '../../../services/broker/src/replication/local-replica.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const topic = 'idle';
const settleMs = 5_000;
const idleMs = 10_000;

interface IdleCost {
  /** Events of the simulation: timers, messages and disk operations. */
  readonly events: number;
  /** Ticks and counted fetches of single replicas. */
  readonly visits: number;
}

async function idleCostOf({ sim }: SimulatedCluster): Promise<IdleCost> {
  await sim.runFor(settleMs);
  const spies = [vi.spyOn(LocalReplica.prototype, 'tick'), vi.spyOn(LocalReplica.prototype, 'followerFetched')];
  const before = sim.eventCount;
  await sim.runFor(idleMs);
  const visits = spies.reduce((sum, { mock }) => sum + mock.calls.length, 0);
  for (const spy of spies) spy.mockRestore();
  return { events: sim.eventCount - before, visits };
}

/** The cost of an idle cluster with all brokers, after the loss of a broker, and after its return. */
async function idleCosts(partitions: number): Promise<readonly IdleCost[]> {
  const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1 });
  const untilInSync = (size: number): Promise<unknown> =>
    cluster.sim.runUntil(() => {
      const images = cluster.broker(1).publisher.image.topics.get(topic)?.partitions;
      return images?.every(({ state }) => state?.isr.length === size) ?? false;
    });
  await cluster.createTopic(topic, partitions, 3);
  await untilInSync(3);
  const complete = await idleCostOf(cluster);
  cluster.crashBroker(3);
  await untilInSync(2);
  const degraded = await idleCostOf(cluster);
  await cluster.restartBroker(3);
  await untilInSync(3);
  return [complete, degraded, await idleCostOf(cluster)];
}

test('the cost of an idle cluster does not depend on the number of partitions', async () => {
  const few = await idleCosts(3);
  const many = await idleCosts(150);
  expect(many.map(({ visits }) => visits)).toEqual([0, 0, 0]);
  for (const [phase, { events }] of many.entries()) expect(events).toBeLessThan(1.1 * (few[phase]?.events ?? 0));
}, 120_000);
