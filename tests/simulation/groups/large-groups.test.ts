import { type Api, apis, type Encodable, errorCodes, type Fields } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { topologyOf } from '../../../services/broker/src/groups/streams/testing/topologies.ts';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { LossStage } from '../conditions/loss-stage.ts';

const [groupId, topic, partitions] = ['g', 'wide', 40];
const members = Array.from({ length: 40 }, (_, i) => `m${i}`);
const join = { groupId, memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 60_000, topicPartitions: [] };

async function start(brokers = 1) {
  const stage = await LossStage.start(brokers);
  const { cluster, admin } = stage;
  await cluster.createTopic(topic, partitions, 1);
  await stage.run(admin.listGroupOffsets(groupId));
  const leader = (): number => cluster.leaderOf('__consumer_offsets', 0)!;
  /** Sends the requests at the same time, each on its own connection. */
  const send = async <In extends Fields, Out extends Fields>(
    api: Api<In, Out>,
    version: number,
    requests: Encodable<In>[],
  ) => {
    const connect = () => KafkaPeer.connect(cluster.client.runtime.network, cluster.addressOf(leader()));
    const peers = await stage.run(Promise.all(requests.map(connect)));
    for (const [i, peer] of peers.entries()) peer.send(api, version, requests[i]!);
    await cluster.sim.runUntil(() => peers.every(({ frames }) => frames.length > 0));
    return peers.map((peer) => peer.response(api, version, 1)!);
  };
  return { stage, cluster, send, leader, shard: () => cluster.broker(leader()).groups.shards[0]! };
}

test('joins that arrive together share assignments, and are answered after them', async () => {
  const { send, shard } = await start();
  const requests = members.map((memberId) => ({ ...join, memberId, subscribedTopicNames: [topic] }));
  await send(apis.consumerGroupHeartbeat, 1, requests.slice(0, 17));
  const responses = await send(apis.consumerGroupHeartbeat, 1, requests.slice(17));
  expect(new Set(responses.map(({ memberEpoch }) => memberEpoch)).size).toBeLessThanOrEqual(3);
  const { state } = shard().serverAssignedGroups.get(groupId)!;
  expect([...state.members.values()].map(({ target }) => target.size)).toEqual(members.map(() => 1));
});

test('the simultaneous heartbeats of a large group are spread over turns', async () => {
  const { stage, send, cluster } = await start();
  const request = { rackId: undefined, topics: undefined, clientId: '', clientHost: '', takesAllPartitions: false };
  await send(
    apis.shareGroupHeartbeat,
    1,
    members.map((memberId) => ({ ...join, memberId, subscribedTopicNames: [topic] })),
  );
  const { shareGroups } = cluster.broker(1).groups;
  let answered = 0;
  const all = Array.from({ length: 200 }, () =>
    shareGroups.heartbeat(groupId, { ...request, memberId: 'unknown', memberEpoch: 1 }).then(() => answered++),
  );
  await cluster.sim.runUntil(() => answered > 0);
  expect(answered).toBeLessThanOrEqual(40);
  await stage.run(Promise.all(all));
});

test('a large streams group receives its tasks and endpoints', async () => {
  const { send, cluster, shard } = await start();
  const tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] };
  const topology = topologyOf({ sourceTopics: [topic] });
  const joins = members.map((id) => ({
    ...join,
    ...tasks,
    topology,
    memberId: id,
    processId: id,
    userEndpoint: { host: id, port: 1 },
  }));
  const beat = async (last: { memberId: string; memberEpoch: number }[]) => {
    await cluster.sim.runFor(5_000);
    return send(
      apis.streamsGroupHeartbeat,
      0,
      last.map(({ memberId, memberEpoch }) => ({ groupId, memberId, memberEpoch })),
    );
  };
  const assigned = await beat(await send(apis.streamsGroupHeartbeat, 0, joins));
  expect(assigned.map(({ activeTasks }) => activeTasks?.[0]?.partitions.length)).toEqual(members.map(() => 1));
  const [last] = await beat(assigned);
  expect(last?.partitionsByUserEndpoint?.flatMap(({ activePartitions }) => activePartitions)).toHaveLength(partitions);
  expect(shard().streamsGroups.get(groupId)?.name).toBe('Stable');
});

test('a large group of consumers converges although its coordinator crashes', async () => {
  const { stage, cluster, leader, shard } = await start(3);
  const consumers = members.slice(0, 20).map(() => stage.client.consumer({ groupId, groupProtocol: 'consumer' }));
  for (const consumer of consumers) consumer.subscribe([topic]);
  const poll = () => Promise.all(consumers.map((consumer) => consumer.poll(1_000)));
  const polled = poll();
  await cluster.sim.runUntil(() => shard().serverAssignedGroups.get(groupId)?.membersCount === 20);
  const victim = leader();
  cluster.crashBroker(victim);
  await cluster.restartBroker(victim);
  await stage.run(polled);
  for (let round = 0; round < 10; round++) await stage.run(poll());
  const assigned = consumers.map((consumer) => consumer.assignment().map(({ partition }) => partition));
  expect([new Set(assigned.flat()).size, ...assigned.map(({ length }) => length)]).toEqual([
    40,
    ...assigned.map(() => 2),
  ]);
});

test('a large pattern is checked, matched for the join, and matched against a new topic', async () => {
  const { send, cluster } = await start();
  const joins = ['wide.*|x{600}', '(x{600}'].map((pattern) => ({
    ...join,
    memberId: pattern,
    subscribedTopicRegex: pattern,
  }));
  const [valid, invalid] = await send(apis.consumerGroupHeartbeat, 1, joins);
  expect(invalid?.errorCode).toBe(errorCodes.INVALID_REGULAR_EXPRESSION);
  expect(valid?.assignment?.topicPartitions).toHaveLength(1);
  await cluster.createTopic('wider', 1, 1);
  const [next] = await send(apis.consumerGroupHeartbeat, 1, [
    { groupId, memberId: valid!.memberId!, memberEpoch: valid!.memberEpoch },
  ]);
  expect(next?.assignment?.topicPartitions).toHaveLength(2);
});

test('a condition names a group whose record is too large, until the limit is raised', async () => {
  const { stage, send } = await start();
  const protocols = [{ name: 'p', metadata: new Uint8Array(600_000) }];
  const request = { ...join, memberId: '', sessionTimeoutMs: 10_000, protocolType: 'other', protocols };
  await send(apis.joinGroup, 3, [request, request]);
  expect(await stage.reported('group-too-large')).toEqual([expect.stringMatching(/^group g .*max\.message\.bytes/)]);
  const resource = { type: 'topic', name: '__consumer_offsets' } as const;
  await stage.run(
    stage.admin.incrementalAlterConfigs([{ resource, set: { 'max.message.bytes': 2_000_000 } }]).orThrow(),
  );
  await stage.cluster.sim.runFor(1_000);
  expect(await stage.reported('group-too-large')).toEqual([]);
});
