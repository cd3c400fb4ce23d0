import { apis, errorCodes, noAuthorizedOperations, zeroUuid } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Operation } from '../../../services/broker/src/security/authorizer.ts';
import { AccessWorld, batchOf } from './access-world.ts';
import { everything, everythingBut, type Rule } from './acls.ts';
import { names } from './samples.ts';

const refused = errorCodes.TOPIC_AUTHORIZATION_FAILED;
const { topic } = names;
let world: AccessWorld;

beforeAll(async () => {
  world = await AccessWorld.start();
});

const allow = (type: Rule['type'], ...operations: readonly (Operation | 'all')[]): readonly Rule[] =>
  operations.map((operation) => ({ permission: 'allow', operation, type }));

describe('a client that may not describe a topic', () => {
  beforeEach(() => world.acls.set(allow('topic', 'create')));

  test('does not learn its name from its id', async () => {
    const found = await world.ask(apis.metadata, { topics: [{ name: null, topicId: world.topicId }] });
    expect(found?.topics).toMatchObject([{ errorCode: refused, name: null, topicId: world.topicId }]);
    const deleted = await world.ask(apis.deleteTopics, { topics: [{ topicId: world.topicId }], timeoutMs: 1_000 });
    expect(deleted?.topics).toMatchObject([{ errorCode: refused, name: null, topicId: world.topicId }]);
  });

  test('does not learn whether it exists', async () => {
    const found = await world.ask(apis.metadata, { topics: [{ name: topic }, { name: 'absent' }] });
    const hidden = {
      errorCode: refused,
      topicId: zeroUuid,
      partitions: [],
      topicAuthorizedOperations: noAuthorizedOperations,
    };
    expect(found?.topics).toMatchObject([
      { name: topic, ...hidden },
      { name: 'absent', ...hidden },
    ]);
    const again = { name: topic, numPartitions: 1, replicationFactor: 1 };
    const created = await world.ask(apis.createTopics, { topics: [again] });
    expect(created?.topics).toMatchObject([{ errorCode: refused, topicId: zeroUuid }]);
  });

  test('still learns the brokers, which it needs for everything else', async () => {
    expect((await world.ask(apis.metadata, { topics: null }))?.brokers).toHaveLength(1);
    expect((await world.ask(apis.describeCluster, {}))?.brokers).toHaveLength(1);
  });
});

test('the settings of a new topic are shown only to clients that may see settings', async () => {
  const create = (name: string) =>
    world.ask(apis.createTopics, { topics: [{ name, numPartitions: 1, replicationFactor: 1 }] });
  await world.acls.set(allow('topic', 'create', 'describe'));
  const hidden = {
    errorCode: 0,
    topicConfigErrorCode: refused,
    configs: [],
    numPartitions: -1,
    replicationFactor: -1,
  };
  expect((await create('hidden'))?.topics).toMatchObject([hidden]);
  await world.acls.set(allow('topic', 'create', 'describe-configs'));
  const shown = (await create('shown'))?.topics[0];
  expect(shown).toMatchObject({ errorCode: 0, topicConfigErrorCode: 0, numPartitions: 1 });
  expect(shown?.configs?.length).toBeGreaterThan(0);
});

test('authorized operations are those that the client may do (KIP-430)', async () => {
  const operations = async () => {
    const found = await world.ask(apis.metadata, { topics: [{ name: topic }], includeTopicAuthorizedOperations: true });
    const cluster = await world.ask(apis.describeCluster, { includeClusterAuthorizedOperations: true });
    return [found?.topics[0]?.topicAuthorizedOperations, cluster?.clusterAuthorizedOperations];
  };
  const [read, create, describes] = [1 << 3, 1 << 5, 1 << 8];
  await world.acls.set([...allow('topic', 'read'), ...allow('cluster', 'create')]);
  expect(await operations()).toEqual([read | describes, 0]);
  await world.acls.set([...allow('topic', 'read'), ...allow('cluster', 'create', 'describe')]);
  expect(await operations()).toEqual([read | describes, create | describes]);
});

test('a rejected record with acks=0 closes the connection, which is the only way to notify the client', async () => {
  await world.acls.set(allow('topic', 'describe'));
  const partitions = [{ index: 0, records: batchOf('lost') }];
  const topics = [{ topicId: world.topicId, partitions }];
  expect(await world.ask(apis.produce, { acks: 0, timeoutMs: 1_000, topics })).toBeUndefined();
  expect(world.peer.isClosed).toBe(true);
});

test('records that wait for earlier records of their producer are rejected if the permission is revoked meanwhile', async () => {
  await world.acls.set(everything);
  const builder = new BatchBuilder();
  // The log does not know the producer, and its batches do not begin with number 0.
  builder.setProducer(7, 0, 5);
  builder.append(null, Buffer.from('late'), 1_000);
  const topics = [{ topicId: world.topicId, partitions: [{ index: 0, records: builder.close() }] }];
  const latest = { partitionIndex: 0, timestamp: -1 };
  const end = () => world.ask(apis.listOffsets, { topics: [{ name: topic, partitions: [latest] }] });
  const before = await end();
  const version = 13;
  const id = world.peer.send(apis.produce, version, { acks: 1, timeoutMs: 1_000, topics });
  await world.acls.set(everythingBut([{ operation: 'write', type: 'topic' }]));
  await world.cluster.sim.runUntil(() => world.peer.answered.includes(id));
  const answer = world.peer.response(apis.produce, version, id)?.topics[0]?.partitions[0];
  expect(answer).toMatchObject({ errorCode: refused, errorMessage: expect.stringContaining('needs Write on Topic') });
  expect(await end()).toEqual(before);
});

test('a waiting fetch is rejected if the permission is revoked meanwhile', async () => {
  await world.acls.set(everything);
  const version = 13;
  const latest = { partitionIndex: 1, timestamp: -1 };
  const found = await world.ask(apis.listOffsets, { topics: [{ name: topic, partitions: [latest] }] });
  const position = { partition: 1, fetchOffset: found?.topics[0]?.partitions[0]?.offset ?? 0 };
  const topics = [{ topicId: world.topicId, partitions: [{ ...position, partitionMaxBytes: 1_000 }] }];
  const id = world.peer.send(apis.fetch, version, { maxWaitMs: 3_000, minBytes: 1, topics });
  await world.cluster.sim.runFor(100);
  expect(world.peer.answered).not.toContain(id);
  await world.acls.set(everythingBut([{ operation: 'read', type: 'topic' }]));
  await world.cluster.sim.runUntil(() => world.peer.answered.includes(id));
  const answer = world.peer.response(apis.fetch, version, id)?.topics[0]?.partitions[0];
  expect(answer).toMatchObject({ errorCode: refused });
});
