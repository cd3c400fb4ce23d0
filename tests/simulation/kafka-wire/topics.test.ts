import { apis, errorCodes, zeroUuid } from '@naru/kafka-protocol';
import { describe, expect, test } from 'vitest';
import { call, cluster, connect, start } from './wire-world.ts';

const groupsTopic = '__consumer_offsets';

const requested = (name: string) => ({
  topics: [{ topicId: zeroUuid, name }],
  allowAutoTopicCreation: true,
  includeClusterAuthorizedOperations: false,
  includeTopicAuthorizedOperations: false,
});

describe('automatic topic creation', () => {
  test('Metadata creates __consumer_offsets with its required settings', async () => {
    await start({ 'offsets.topic.num.partitions': 3 }, 3);
    const [found] = (await call(apis.metadata, 12, requested(groupsTopic))).topics;
    expect(found).toMatchObject({ errorCode: errorCodes.NONE, isInternal: true });
    expect(found?.partitions.map(({ replicaNodes }) => replicaNodes.length)).toEqual([3, 3, 3]);
    const { config } = cluster.broker(1).publisher.image.topics.get(groupsTopic) ?? {};
    expect(config?.get('cleanup.policy')).toBe('compact');
  });

  test('while a broker is down, it receives a replica, which is reported as offline', async () => {
    await start({ 'default.replication.factor': 3 }, 3);
    cluster.crashBroker(3);
    await cluster.sim.runUntil(() => !cluster.broker(1).publisher.image.brokers.has(3));
    const peer = await connect(1);
    const [found] = (await call(apis.metadata, 12, requested('new'), peer)).topics;
    expect(found).toMatchObject({ errorCode: errorCodes.NONE });
    expect(found?.partitions[0]).toMatchObject({ errorCode: errorCodes.NONE, offlineReplicas: [3] });
    expect([...(found?.partitions[0]?.isrNodes ?? [])].sort()).toEqual([1, 2]);
  });

  test('an unregistered broker receives no replica, and is no longer listed as fenced', async () => {
    await start({ 'default.replication.factor': 3 }, 3);
    const peer = await connect(1);
    const unregister = (brokerId: number) => call(apis.unregisterBroker, 0, { brokerId }, peer);
    expect(await unregister(3)).toMatchObject({ errorCode: errorCodes.INVALID_REQUEST });
    expect(await unregister(9)).toMatchObject({ errorCode: errorCodes.BROKER_ID_NOT_REGISTERED });
    cluster.crashBroker(3);
    await cluster.sim.runUntil(() => !cluster.broker(1).publisher.image.brokers.has(3));
    const fenced = async (includeFencedBrokers: boolean) => {
      const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers };
      return (await call(apis.describeCluster, 2, request, peer)).brokers.filter(({ isFenced }) => isFenced);
    };
    expect(await fenced(false)).toEqual([]);
    expect(await fenced(true)).toMatchObject([{ brokerId: 3, ...cluster.addressOf(3) }]);
    expect(await unregister(3)).toMatchObject({ errorCode: errorCodes.NONE, errorMessage: null });
    expect(await fenced(true)).toEqual([]);
    expect((await call(apis.metadata, 12, requested('new'), peer)).topics[0]?.partitions).toEqual([]);
    await cluster.restartBroker(3);
    await cluster.sim.runUntil(() => cluster.brokers.every(({ publisher }) => publisher.image.brokers.has(3)));
    expect((await call(apis.metadata, 12, requested('new'), peer)).topics[0]?.partitions).toHaveLength(1);
  });
});

test('partitions that are added during a reassignment have the replication factor of its target', async () => {
  await start({}, 2);
  cluster.crashBroker(2);
  await cluster.sim.runUntil(() => !cluster.broker(1).publisher.image.brokers.has(2));
  const [peer, name, timeoutMs] = [await connect(1), 'moving', 10_000];
  const partitions = () => cluster.broker(1).publisher.image.topics.get(name)!.partitions;
  await call(apis.createTopics, 4, { topics: [{ name, numPartitions: 1, replicationFactor: 1 }], timeoutMs }, peer);
  const move = { topics: [{ name, partitions: [{ partitionIndex: 0, replicas: [2] }] }] };
  await call(apis.alterPartitionReassignments, 0, move, peer);
  await call(apis.createPartitions, 3, { topics: [{ name, count: 2 }], timeoutMs, validateOnly: false }, peer);
  expect(partitions()).toMatchObject([{ adding: [2], removing: [1] }, { replicas: [1] }]);
  await cluster.restartBroker(2);
  await cluster.sim.runUntil(() => partitions()[0]!.adding.length === 0);
  expect(partitions()).toMatchObject([{ replicas: [2] }, { replicas: [1] }]);
});
