import { apis, errorCodes } from '@naru/kafka-protocol';
import { brokerMethods } from '@naru/rpc';
import { beforeAll, expect, test } from 'vitest';
import { batch, call, cluster, connect, fetch, produce, start, topic } from './wire-world.ts';

// The comparison with Apache Kafka has one broker, and does not compare the order of results.
beforeAll(() => start({}, 3));

test('items that are appended through different brokers at the same time are all kept', async () => {
  const name = 'follower.replication.throttled.replicas';
  const peers = [await connect(1), await connect(2), await connect(3)];
  for (const [i, peer] of peers.entries()) {
    const resources = [
      { resourceType: 2, resourceName: topic, configs: [{ name, configOperation: 2, value: `${i}:9` }] },
    ];
    peer.send(apis.incrementalAlterConfigs, 1, { resources, validateOnly: false });
  }
  await cluster.sim.runFor(1_000);
  expect(peers.map(({ frames }) => frames.length)).toEqual([1, 1, 1]);
  expect(cluster.broker(1).publisher.image.topics.get(topic)?.config.get(name)?.split(',').sort()).toEqual([
    '0:9',
    '1:9',
    '2:9',
  ]);
});

test('a gRPC client cannot use the list edits of brokers to store another value than it sets', async () => {
  const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(1)));
  const change = { resource: { type: 'topic', name: topic }, set: { 'max.message.bytes': '9000' }, remove: [] };
  const resources = [
    { ...change, listEdits: { append: { 'max.message.bytes': '7000' }, subtract: { 'max.message.bytes': '8000' } } },
  ];
  await cluster.sim.complete(channel.call(brokerMethods.alterConfigs, { resources, validateOnly: false }));
  expect(cluster.broker(1).publisher.image.topics.get(topic)?.config.get('max.message.bytes')).toBe('9000');
});

test('an offsets topic that a client creates is compacted, and receives its missing replicas', async () => {
  const name = '__consumer_offsets';
  const create = async (configs: { name: string; value: string }[]) =>
    (await call(apis.createTopics, 7, { topics: [{ name, numPartitions: 1, replicationFactor: 1, configs }] }))
      .topics[0]?.errorCode;
  expect(await create([{ name: 'cleanup.policy', value: 'delete' }])).toBe(errorCodes.INVALID_CONFIG);
  expect(await create([])).toBe(errorCodes.NONE);
  const created = () => cluster.broker(1).publisher.image.topics.get(name);
  await cluster.sim.runUntil(() => created()?.partitions[0]?.state?.isr.length === 3);
  expect(created()?.config.get('cleanup.policy')).toBe('compact');
});

test('a follower lists its offsets only for the replica id of debugging tools', async () => {
  await produce(batch(3));
  const follower = await connect(cluster.leaderOf(topic, 0) === 1 ? 2 : 1);
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: -1 }] }];
  const list = async (replicaId: number) =>
    (await call(apis.listOffsets, 7, { replicaId, topics }, follower)).topics[0]?.partitions[0];
  expect(await list(-1)).toMatchObject({ errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER });
  expect(await list(-2)).toMatchObject({ errorCode: errorCodes.NONE, offset: 3 });
});

test('Fetch responds in the order of the request', async () => {
  const order = [
    [topic, 0],
    ['other', 0],
    [topic, 1],
  ] as const;
  const topics = order.map(([topic, partition]) => ({
    topic,
    partitions: [{ partition, fetchOffset: 0, partitionMaxBytes: 1_000 }],
  }));
  const fetched = await fetch(0, 11, { topics });
  expect(fetched.topics.flatMap((one) => one.partitions.map(({ partition }) => [one.topic, partition]))).toEqual(order);
});
