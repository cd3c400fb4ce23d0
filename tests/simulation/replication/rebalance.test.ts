import { Client, type RebalanceGoal, type RebalanceProgress, type TopicDescription } from '@naru/client';
import { type ConditionName, conditionCatalog } from '@naru/observability';
import { expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll, SequentialProducer } from '../workload.ts';

const topic = 'events';
const throttle = 100_000;
const drain: RebalanceGoal = { kind: 'drain', brokers: [2] };

/** Four brokers. Eight partitions of 200 kB are on the first three. */
async function started(seed: number, factor = 3) {
  const brokerConfig = { 'replica.lag.time.max.ms': 2_000, 'session.timeout.ms': 2_000, 'min.insync.replicas': 2 };
  const cluster = await SimulatedCluster.start({ seed, brokers: 4, coordinators: 1, slowdown: 5, brokerConfig });
  const { sim } = cluster;
  const run = <Result>(promise: Promise<Result>): Promise<Result> => sim.complete(promise);
  const client = new Client({ bootstrapServers: 'b1:9092,b3:9092', runtime: cluster.client.runtime });
  const admin = client.admin();
  const { rebalancer } = admin;
  const assignments = Array.from({ length: 8 }, (_, i) => [0, 1, 2].slice(0, factor).map((k) => 1 + ((i + k) % 3)));
  await run(admin.createTopics([{ name: topic, assignments }]).orThrow());
  const producer = client.producer();
  const send = (partition: number) => producer.send({ topic, partition, value: 'x'.repeat(10_000) });
  for (let i = 0; i < 20; i++) await run(Promise.all([...assignments.keys()].map(send)));
  const partitions = async (name = topic) =>
    ((await run(admin.describeTopics([name])))[0] as TopicDescription).partitions;
  const start = async (goal: RebalanceGoal, rate = throttle) => {
    const plan = await run(rebalancer.plan(goal));
    await run(rebalancer.start(plan, { throttle: rate }));
    return plan;
  };
  const finish = async () => {
    const result = await run(rebalancer.wait({ intervalMs: 100 }));
    await sim.runFor(100);
    expect(cluster.failures).toEqual([]);
    return result;
  };
  return { cluster, sim, run, admin, rebalancer, assignments, send, partitions, start, finish };
}

test('a rebalance copies at its throttle, reports the time left, and ends with the planned leaders', async () => {
  const { cluster, run, rebalancer, partitions, start } = await started(1);
  const { clock } = cluster.client.runtime;
  const plan = await start({ kind: 'rebalance' });
  const startMs = clock.monotonicMs();
  const seen: [number, RebalanceProgress][] = [];
  const result = await run(rebalancer.wait({ onProgress: (each) => seen.push([clock.monotonicMs(), each]) }));
  const endMs = clock.monotonicMs();
  expect(result).toMatchObject({ state: 'completed', movesDone: plan.moves.length, bytesDone: plan.bytesToMove });
  expect(Math.abs((1_000 * plan.bytesToMove) / (endMs - startMs) / throttle - 1)).toBeLessThan(0.1);
  for (const [atMs, { remainingMs, active }] of seen.filter(([, each]) => each.bytesDone < each.bytesTotal)) {
    expect(Math.abs(atMs + (remainingMs as number) - endMs)).toBeLessThan(2_000);
    expect(active.length).toBeLessThanOrEqual(2);
  }
  expect((await partitions()).map(({ leader }) => leader).sort()).toEqual([1, 1, 2, 2, 3, 3, 4, 4]);
  expect((await run(rebalancer.plan({ kind: 'rebalance' }))).moves).toEqual([]);
});

test.each([0, 1_000])('a drain completes if the controller crashes after %i ms, and loses nothing', async (afterMs) => {
  const { cluster, sim, run, partitions, start, finish } = await started(2 + afterMs);
  const producer = new SequentialProducer(cluster, topic, 1);
  producer.start();
  await start(drain, 4 * throttle);
  await sim.runFor(afterMs);
  const victim = cluster.broker(1).publisher.image.controllerId;
  cluster.crashBroker(victim);
  await sim.runFor(3_000);
  await cluster.restartBroker(victim);
  expect(await finish()).toMatchObject({ state: 'completed', movesDone: 8 });
  for (const { replicas } of await partitions()) expect(replicas.toSorted()).toEqual([1, 3, 4]);
  await run(producer.stop());
  const values = await run(readAll(cluster, topic, 1));
  expect(producer.acked.length).toBeGreaterThan(10);
  for (const { value, offset } of producer.acked) expect(values.get(offset)).toBe(value);
});

test('a rebalance continues after the whole cluster has lost power', async () => {
  const { cluster, sim, start, finish } = await started(3);
  await start(drain);
  await sim.runFor(5_000);
  cluster.losePowerOfAll();
  await cluster.restartAll();
  expect(await finish()).toMatchObject({ state: 'completed', movesDone: 8 });
});

test('it names a failed receiver; a cancellation keeps finished moves and restores the others', async () => {
  const { cluster, sim, run, rebalancer, assignments, partitions, start, finish } = await started(4);
  await start(drain);
  await sim.runFor(6_000);
  cluster.crashBroker(4);
  await sim.runFor(4_000);
  const stalled = (await run(rebalancer.progress())) as RebalanceProgress;
  expect(stalled).toMatchObject({ obstacles: [expect.stringContaining('4 is offline')], remainingMs: undefined });
  expect(stalled.movesDone).toBeGreaterThan(0);
  await run(rebalancer.cancel());
  expect(await finish()).toMatchObject({ state: 'cancelled', movesDone: stalled.movesDone, drainedBrokers: [] });
  const restored = (await partitions()).filter(({ replicas }, i) => String(replicas) === String(assignments[i]));
  expect(restored).toHaveLength(8 - stalled.movesDone);
  await expect(run(rebalancer.cancel())).rejects.toThrow('No rebalance is in progress');
});

test('a drained broker stays empty until a rebalance includes it', async () => {
  const { run, admin, rebalancer, partitions, start, finish } = await started(5);
  await start(drain, Infinity);
  await finish();
  await run(admin.createTopics([{ name: 'new', partitions: 6, replicationFactor: 3 }]).orThrow());
  expect((await partitions('new')).flatMap(({ replicas }) => replicas)).not.toContain(2);
  expect((await run(rebalancer.plan({ kind: 'rebalance' }))).bytesToMove).toBe(0);
  await start({ kind: 'rebalance', include: [2] }, Infinity);
  expect(await finish()).toMatchObject({ drainedBrokers: [] });
  expect((await partitions()).filter(({ replicas }) => replicas.includes(2))).toHaveLength(6);
});

test('a dead broker can be drained, and unregistering it frees its id', async () => {
  const { cluster, sim, run, admin, rebalancer, start, finish } = await started(6);
  await expect(run(admin.unregisterBroker(2))).rejects.toThrow(/replicas of events-0, events-1.*naru drain 2/);
  cluster.crashBroker(2);
  await sim.runFor(4_000);
  await start(drain, Infinity);
  expect(await finish()).toMatchObject({ movesDone: 8, drainedBrokers: [2] });
  await run(admin.unregisterBroker(2));
  expect(await run(rebalancer.progress())).toMatchObject({ drainedBrokers: [] });
});

test('writes to a single replica continue while it is copied, although min.insync.replicas is 2', async () => {
  const { sim, run, rebalancer, send, partitions, start, finish } = await started(7, 1);
  await start({ kind: 'replication-factor', topics: [topic], replicationFactor: 3 }, 1_000);
  await sim.runFor(1_000);
  await run(send(0));
  expect((await partitions())[0]).toMatchObject({ isr: [1], addingReplicas: { length: 2 } });
  await run(rebalancer.setThrottle(Infinity));
  await finish();
  for (const { isr } of await partitions()) expect(isr).toHaveLength(3);
});

test('outdated and concurrent plans are refused, and moves that others overrule are skipped', async () => {
  const { sim, run, admin, rebalancer, start, finish } = await started(8);
  const outdated = await run(rebalancer.plan(drain));
  await run(admin.createTopics([{ name: 'new', assignments: [[2]] }]).orThrow());
  await expect(run(rebalancer.start(outdated))).rejects.toThrow('Broker 2 has replicas that the plan omits');
  expect(await run(rebalancer.progress())).toBeUndefined();
  const plan = await start(drain);
  await sim.runFor(500);
  await expect(run(rebalancer.start(plan))).rejects.toThrow('The drain of broker 2 is in progress');
  await run(admin.alterPartitionReassignments([{ topic, partition: 0, replicas: [1, 2, 3] }]).orThrow());
  await run(admin.deleteTopics(['new']).orThrow());
  expect(await finish()).toMatchObject({ movesTotal: 9, movesDone: 7, movesSkipped: 2 });
  await expect(run(rebalancer.start(plan))).rejects.toThrow('The replicas of events-1 have changed');
});

test('a copy that is slower than the producers never looks nearly complete', async () => {
  const { sim, run, rebalancer, send, start } = await started(1);
  const plan = await start(drain, 20_000);
  for (let second = 0; second < 40; second += 2) {
    await run(Promise.all(plan.moves.flatMap(({ partition }) => Array.from({ length: 3 }, () => send(partition)))));
    await sim.runFor(2_000);
  }
  const progress = (await run(rebalancer.progress())) as RebalanceProgress;
  expect(progress.bytesTotal).toBeGreaterThan(plan.bytesToMove + 600_000);
  expect(progress.remainingMs).toBeUndefined();
  expect(progress.obstacles.join()).toContain('the throttle is below the write rate');
});

test('the progress shows every condition that can delay a move, and no other', async () => {
  const { cluster, sim, run, admin, rebalancer, start } = await started(1);
  await start(drain, 20_000);
  await sim.runFor(500);
  const all = [...conditionCatalog].filter(([, { of }]) => of.includes('broker'));
  const { conditions } = cluster.broker(4).consoleParts;
  for (const [name] of all) conditions.inspect(name as ConditionName<'broker'>, { trouble: () => name });
  const { nodes } = await run(admin.describeConditions({ broker: 4 }));
  expect(nodes).toMatchObject([{ id: 4, conditions: all.map(([name]) => ({ name })) }, { kind: 'coordinator' }]);
  const delaying = all.flatMap(([name, { delaysMoves }]) => (delaysMoves ? `Broker 4 reports: ${name}.` : []));
  expect((await run(rebalancer.currentMoves())).obstacles).toEqual(delaying);
  // The controller adds the causes of this condition itself.
  expect((await run(rebalancer.progress()))?.obstacles).toEqual(
    delaying.filter((text) => !text.includes('reassignment-blocked')),
  );
});

test('a drain whose only source dies can be cancelled, and continues without the lost partitions', async () => {
  const { cluster, sim, run, rebalancer, partitions, start, finish } = await started(9, 1);
  await start(drain, 10_000);
  await sim.runFor(1_000);
  cluster.crashBroker(2);
  await sim.runFor(4_000);
  expect((await run(rebalancer.progress()))?.obstacles.join()).toContain('leader');
  await run(rebalancer.cancel());
  expect(await finish()).toMatchObject({ state: 'cancelled' });
  await expect(run(rebalancer.plan(drain))).rejects.toThrow('has no leader');
  const plan = await start({ kind: 'drain', brokers: [2], skipLeaderless: true });
  expect(plan.leaderlessMoves?.map(({ partition }) => partition).sort()).toEqual([1, 4, 7]);
  expect(await finish()).toMatchObject({ description: 'partial drain of broker 2', drainedBrokers: [] });
  await cluster.restartBroker(2);
  await sim.runFor(4_000);
  await start(drain, Infinity);
  expect(await finish()).toMatchObject({ movesDone: 3, drainedBrokers: [2] });
  expect((await partitions()).flatMap(({ replicas }) => replicas)).not.toContain(2);
  expect((await run(readAll(cluster, topic, 1))).size).toBe(20);
});
