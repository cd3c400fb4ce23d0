import { expect, test } from 'vitest';
import { commitOffsets } from '../../../services/broker/src/groups/coordinator/group-offsets.ts';
import { LossStage, place } from '../conditions/loss-stage.ts';

const topic = 'wide';
const nobody = { memberId: '', instanceId: '', generation: -1 };
const upTo = (length: number): number[] => Array.from({ length }, (_, i) => i);

/** Each partition has ten records, and each group has committed offset 1 in all of them. */
async function abandoned(groups: number, partitions: number, brokers = 1, settings = {}) {
  const stage = await LossStage.start(brokers, 1, settings);
  const { cluster, client, admin } = stage;
  await cluster.createTopic(topic, partitions, 1);
  const places = upTo(partitions).map((partition) => ({ topic, partition }));
  await stage.run(client.producer().sendMany(upTo(10).flatMap(() => places.map((one) => ({ ...one, value: 'x' })))));
  await stage.run(admin.listGroupOffsets('g0'));
  const coordinator = () => cluster.broker(cluster.leaderOf('__consumer_offsets', 0)!).groups;
  const ids = upTo(groups).map((i) => `g${i}`);
  const commitAll = (offset: number) => {
    const offsets = places.map((one) => ({ ...one, offset, leaderEpoch: -1, metadata: '' }));
    return stage.run(Promise.all(ids.map((id) => commitOffsets(coordinator(), id, nobody, offsets))));
  };
  await commitAll(1);
  await cluster.sim.runFor(3_000);
  const shard = () => coordinator().shards[0]!;
  const losses = () => coordinator().losses.of(shard());
  return {
    ...{ stage, cluster, admin, ids, commitAll, shard, losses },
    deleteAll: () => stage.run(admin.deleteRecords(places.map((one) => ({ ...one, beforeOffset: 10n }))).orThrow()),
    /** The distinct sums of the groups' lost records. */
    sums: () => [
      ...new Set(
        ids.map((id) =>
          losses()
            .ofGroup(id)
            .reduce((sum, { lost }) => sum + lost, 0),
        ),
      ),
    ],
  };
}

test('losses are counted in portions and exactly once, although the coordinator crashes in between', async () => {
  const { stage, cluster, deleteAll, losses, sums } = await abandoned(1_200, 5);
  await deleteAll();
  await cluster.sim.runUntil(() => losses().ofGroup('g0').length > 0);
  expect(losses().unsettled.length).toBeLessThanOrEqual(2_000);
  expect(sums()).toContain(0);
  cluster.crashBroker(1);
  await cluster.restartBroker(1);
  await cluster.sim.runFor(30_000);
  expect([sums(), losses().load]).toEqual([[45], 0]);
  const [condition] = cluster.broker(1).consoleParts.conditions.report((name) => name === 'records-lost');
  expect([condition?.groups?.length, condition?.text]).toEqual([200, expect.stringContaining('1199 more')]);
  await stage.run(stage.admin.deleteTopics([topic]).orThrow());
  await cluster.sim.runFor(10_000);
  const { committed } = cluster.broker(1).groups.shards[0]!;
  expect([committed.losses.topics.size, ...committed.groupsWithOffsets]).toEqual([0]);
});

test('commits that outrun the count neither hide a loss nor fill the memory', async () => {
  const { cluster, deleteAll, commitAll, losses, sums } = await abandoned(1_550, 20);
  await deleteAll();
  await commitAll(10);
  expect(losses().unsettled.length).toBe(30_000);
  await cluster.sim.runFor(20_000);
  expect([sums(), losses().load]).toEqual([[180], 0]);
});

test('partitions without a leader do not hold up other losses, and are counted when it returns', async () => {
  const { stage, cluster, deleteAll, losses, sums } = await abandoned(1_500, 6, 3);
  await stage.produce(10);
  await stage.commit('last', 2);
  await deleteAll();
  const needed = ['__consumer_offsets', place.topic].map((name) => cluster.leaderOf(name, 0));
  const victim = cluster.brokerIds.find((id) => !needed.includes(id))!;
  await stage.deleteBefore(10);
  cluster.crashBroker(victim);
  await cluster.sim.runUntil(() => losses().ofGroup('last').length > 0, 60_000);
  expect(sums()).toEqual([36]);
  expect(losses().unsettled.length).toBeLessThan(2_100);
  await cluster.restartBroker(victim);
  await cluster.sim.runFor(40_000);
  expect([sums(), losses().load]).toEqual([[54], 0]);
});

test('a stopped group has lost its records even if a member skips them before the count', async () => {
  const stage = await LossStage.start();
  await stage.produce(10);
  await stage.commit('g', 2);
  await stage.lost('g');
  await stage.deleteBefore(10);
  const consumer = stage.client.consumer({ groupId: 'g', groupProtocol: 'consumer', enableAutoCommit: false });
  consumer.subscribe(['other']);
  await stage.run(consumer.poll(200));
  expect(await stage.lost('g')).toEqual([8]);
});

test('a topic that is created again inherits no offsets, and keeps new ones, while the old ones are removed', async () => {
  const { stage, cluster, admin, shard } = await abandoned(3, 10);
  const first = { topic, partition: 0 };
  const offsetsOf = async (id: string) => (await stage.run(admin.listGroupOffsets(id))).map(({ offset }) => offset);
  const paused = Promise.withResolvers<void>();
  const work = shard().work.bind(shard());
  shard().work = (steps) => paused.promise.then(() => work(steps));
  await stage.run(admin.deleteTopics([topic]).orThrow());
  await cluster.sim.runFor(1_000);
  await cluster.createTopic(topic, 10, 1);
  await stage.run(admin.alterGroupOffsets('g2', [{ ...first, offset: 7n }]).orThrow());
  expect([await offsetsOf('g1'), await offsetsOf('g2'), shard().committed.has('g0')]).toEqual([[], [7n], true]);
  paused.resolve();
  await cluster.sim.runFor(5_000);
  expect([await offsetsOf('g2'), ...shard().committed.groupsWithOffsets]).toEqual([[7n], 'g2']);
});

test('the next coordinator completes the removal of offsets in a deleted topic', async () => {
  const { stage, cluster, admin, shard } = await abandoned(3, 2);
  shard().work = () => new Promise(() => undefined);
  await stage.run(admin.deleteTopics([topic]).orThrow());
  await cluster.sim.runFor(1_000);
  cluster.crashBroker(1);
  await cluster.restartBroker(1);
  await cluster.sim.runFor(5_000);
  expect([...shard().committed.groupsWithOffsets]).toEqual([]);
});

test('groups that expire together are removed in portions', async () => {
  const { cluster, shard } = await abandoned(150, 4, 1, { 'offsets.retention.minutes': 10_080 });
  for (const name of ['b1', 'c1']) cluster.node(name).setWallOffset(8 * 24 * 3_600_000);
  let pendingMax = 0;
  await cluster.sim.runUntil(() => {
    pendingMax = Math.max(pendingMax, [...shard().pendingRecords()].filter(({ kind }) => kind === 'offset').length);
    return !shard().committed.has('g149');
  }, 1_300_000);
  expect([pendingMax, ...shard().committed.groupsWithOffsets]).toEqual([200]);
});

test('offsets last as long as their topic, until the idle groups exceed a tenth of the memory', async () => {
  const settings = { 'memory.budget.bytes': 4_000_000, 'offsets.retention.check.interval.ms': 1_000 };
  const { stage, cluster, admin, shard } = await abandoned(1, 1, 1, settings);
  const atDay = async (day: number): Promise<number> => {
    for (const name of ['b1', 'c1']) cluster.node(name).setWallOffset(day * 86_400_000);
    await cluster.sim.runFor(5_000);
    return [...shard().committed.groupsWithOffsets].length;
  };
  expect(await atDay(365)).toBe(1);
  // Each takes 4.7 kB, so 85 of them fit.
  const offsets = [{ topic, partition: 0, offset: 1n, metadata: 'x'.repeat(4_000) }];
  for (const i of upTo(100)) await stage.run(admin.alterGroupOffsets(`t${i}`, offsets).orThrow());
  expect([await atDay(371), await stage.reported('idle-groups-removed')]).toEqual([101, []]);
  expect([await atDay(373), shard().committed.has('t14'), shard().committed.has('t15')]).toEqual([85, false, true]);
  expect(await stage.reported('idle-groups-removed')).toContainEqual(
    expect.stringMatching(/group g0, idle since [^;]* in wide/),
  );
  expect(await atDay(1_000)).toBe(85);
});

test('requests for many groups have a result for each', async () => {
  const { stage, admin, ids } = await abandoned(170, 1);
  expect((await stage.run(admin.listGroups())).map(({ groupId }) => groupId)).toEqual(ids.toSorted());
  expect(await stage.run(admin.describeGroups(ids))).toMatchObject(ids.map((groupId) => ({ groupId, state: 'Empty' })));
  await stage.run(admin.deleteGroups(ids).orThrow());
  expect(await stage.run(admin.listGroups())).toEqual([]);
});

test('a broker that has lost its session does not report an empty list of groups', async () => {
  const { stage, cluster, admin } = await abandoned(1, 1);
  cluster.node('b1').pause();
  await cluster.sim.runFor(30_000);
  cluster.node('b1').resume();
  const lists = [];
  for (const _ of upTo(300)) {
    lists.push(admin.listGroups());
    await cluster.sim.runFor(2);
  }
  expect(new Set((await stage.run(Promise.all(lists))).map(({ length }) => length))).toEqual(new Set([1]));
});
