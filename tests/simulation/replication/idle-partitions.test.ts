import { expect, test, vi } from 'vitest';
import type { PartitionState } from '../../../services/broker/src/metadata/partition-state.ts';
import { LocalReplica } from '../../../services/broker/src/replication/local-replica.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

/** Exploration uses 100,000. */
const manyPartitions = Number(process.env.NARU_PARTITIONS ?? 150);
const partitionsPerTopic = 1_000;
const settleMs = 5_000;
const idleMs = 10_000;
/**
 * The scrubber and the check for lost files at each checkpoint visit idle logs at a fixed rate, which three partitions
 * do not reach. Only a large cluster runs long enough for them to start.
 */
const brokerConfig = { 'log.scrub.enable': false, 'log.flush.offset.checkpoint.interval.ms': 3_600_000 };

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
  const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, brokerConfig });
  // The ISR of a new partition is complete before the brokers have created its logs.
  const isReplicating = (topicId: string, partition: number, { leader, isr }: PartitionState): boolean => {
    const led = cluster.broker(leader).replicas.partitionById(topicId, partition)?.state.leader;
    return isr.every(({ brokerId }) => brokerId === leader || led?.progressOf(brokerId)?.isFetching);
  };
  const isInSync = (size: number): boolean =>
    [...cluster.broker(1).publisher.image.topics.values()].every(({ id, partitions }) =>
      partitions.every(({ state }, index) => state?.isr.length === size && isReplicating(id, index, state)),
    );
  const untilInSync = async (size: number): Promise<void> => {
    for (let waitedMs = 0; waitedMs < 60_000 && !isInSync(size); waitedMs += 500) await cluster.sim.runFor(500);
    expect(isInSync(size)).toBe(true);
  };
  for (let created = 0; created < partitions; created += partitionsPerTopic) {
    await cluster.createTopic(`idle-${created}`, Math.min(partitionsPerTopic, partitions - created), 3);
  }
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
  const many = await idleCosts(manyPartitions);
  expect(many.map(({ visits }) => visits)).toEqual([0, 0, 0]);
  for (const [phase, { events }] of many.entries()) expect(events).toBeLessThan(1.1 * (few[phase]?.events ?? 0));
}, 3_600_000);
