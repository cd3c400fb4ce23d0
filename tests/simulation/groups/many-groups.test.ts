import { expect, test } from 'vitest';
import { commitOffsets } from '../../../services/broker/src/groups/coordinator/group-offsets.ts';
import { LossStage, place } from '../conditions/loss-stage.ts';

const topic = 'wide';
const nobody = { memberId: '', instanceId: '', generation: -1 };
const upTo = (length: number): number[] => Array.from({ length }, (_, i) => i);

/** Each partition has ten records, and each group has committed offset 1 in all of them. */
async function abandoned(groups: number, partitions: number, brokers = 1) {
  const stage = await LossStage.start(brokers);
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
