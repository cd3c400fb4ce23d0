// Rows 78, 100: a removal names its object by id, and missing evidence permits nothing.

import { openSession } from '@naru/coordinator-client';
import { apis, errorCodes } from '@naru/kafka-protocol';
import { describe, expect, test } from 'vitest';
import { permit } from '../../../services/broker/src/log/testing/permit.ts';
import { leaderId, startGroup, streamMember } from '../../../services/broker/src/shares/testing/share-world.ts';
import { Operator } from '../coordinators/operator.ts';
import * as wire from '../kafka-wire/wire-world.ts';
import type { SimulatedCluster } from '../simulated-cluster.ts';

function loseStart(cluster: SimulatedCluster, brokerId: number, topic: string, offset: number): Promise<void> {
  const log = cluster.logOf(brokerId, topic);
  return cluster.sim.complete(log?.lifecycle.deleteRecordsBefore(permit, offset) as Promise<void>);
}

test('a share group skips no job below a log start that is not recorded', async () => {
  await startGroup({ 'min.insync.replicas': 2 }, 3);
  const { cluster, topic } = wire;
  const first = await streamMember('a');
  expect(await first.take(10)).toBe('');
  for (let i = 0; i < 3; i++) await wire.produce(wire.batch(1));
  await cluster.sim.runFor(10);
  const faulty = leaderId();
  await loseStart(cluster, faulty, topic, 2);
  expect(await first.take(10, { maxWaitMs: 50 })).toBe('');
  await wire.produce(wire.batch(1));
  await cluster.sim.runFor(3_000);
  expect(leaderId()).not.toBe(faulty);
  expect(await (await streamMember('a')).take(3)).toBe('0-2');
});

describe('a partition without a recorded deletion, as after an upgrade or a restore', () => {
  async function upgraded(starts: readonly number[]): Promise<{ starts: unknown[]; recorded: number | undefined }> {
    const operator = await Operator.start(1, { 'min.insync.replicas': 2 });
    const { cluster } = operator;
    const { sim } = cluster;
    await operator.create('t', [[1, 2, 3]]);
    for (const value of 'abcd') await operator.send('t', value);
    await operator.admin((admin) => admin.deleteRecords([{ topic: 't', partition: 0, beforeOffset: 1 }]).orThrow());
    await sim.runFor(2_000);
    const path = '/brokers/topics/t/partitions/0/state';
    const session = await sim.complete(openSession(cluster.client.runtime, { servers: ['c1:2181'] }));
    const { data = [] } = (await sim.complete(session.getData(path))) ?? {};
    const state = { ...JSON.parse(Buffer.from(data).toString()), deleted_below: undefined, leader_deletion: undefined };
    for (const id of [2, 3]) sim.network.cut('b1', `b${id}`);
    await sim.complete(session.write([{ kind: 'set-data', path, data: Buffer.from(JSON.stringify(state)) }]));
    for (const [index, start] of starts.entries()) await loseStart(cluster, index + 1, 't', start);
    await sim.runFor(300);
    for (const id of [2, 3]) sim.network.heal('b1', `b${id}`);
    for (const value of 'ef') {
      await operator.send('t', value);
      await sim.runFor(3_000);
    }
    return {
      starts: cluster.brokerIds.map((id) => cluster.logOf(id, 't')?.logStartOffset),
      recorded: cluster.broker(2).publisher.image.topics.get('t')?.partitions[0]?.state?.deletedBelow,
    };
  }

  test('records the start on which the replicas agree', async () => {
    expect(await upgraded([1, 1, 1])).toEqual({ starts: [1, 1, 1], recorded: 1 });
  });

  test('repairs a leader that alone starts later', async () => {
    expect(await upgraded([3, 1, 1])).toEqual({ starts: [1, 1, 1], recorded: 1 });
  });
});

test.each([
  { set: { 'cleanup.policy': 'delete', 'retention.ms': '1000' } },
  { set: { 'cleanup.policy': 'compact,delete' } },
  { remove: ['cleanup.policy'] },
])('the topic of the offsets refuses %j', async (change) => {
  const operator = await Operator.start(1, { 'offsets.topic.num.partitions': 1 }, 1);
  await operator.admin((admin) => admin.listGroupOffsets('g'));
  const resource = { type: 'topic', name: '__consumer_offsets' } as const;
  const alter = (settings: object): Promise<unknown> =>
    operator.admin((admin) => admin.incrementalAlterConfigs([{ resource, ...settings }]).orThrow());
  await alter({ set: { 'retention.ms': '1000', 'segment.ms': '60000' } });
  await expect(alter(change)).rejects.toThrow('would erase');
});

describe('DeleteTopics', () => {
  const timeoutMs = 5_000;

  test('a repeated deletion by id spares the successor of the topic', async () => {
    await wire.start();
    const { cluster, topic } = wire;
    const topicId = wire.idOf(topic);
    const [first, second] = [await wire.connect(1), await wire.connect(1)];
    const deletion = { topics: [{ name: null, topicId }], timeoutMs };
    first.send(apis.deleteTopics, 6, deletion);
    await cluster.sim.runFor(0.3);
    const topics = [{ name: topic, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
    second.send(apis.createTopics, 5, { topics, timeoutMs });
    await cluster.sim.runFor(0.3);
    const repeated = await wire.call(apis.deleteTopics, 6, deletion);
    expect(repeated.topics).toMatchObject([{ topicId, errorCode: errorCodes.UNKNOWN_TOPIC_ID }]);
    await cluster.sim.runFor(500);
    expect(['', topicId]).not.toContain(wire.idOf(topic));
  });

  test.each([
    ['the id of another topic', [{ name: wire.topic, topicId: 'BBBBBBBBBBBBBBBBBBBBBA' }]],
    ['neither a name nor an id', [{ name: null }]],
  ])('%s deletes nothing', async (_, topics) => {
    await wire.start();
    const response = await wire.call(apis.deleteTopics, 6, { topics, timeoutMs });
    expect(response.topics).toMatchObject([{ errorCode: errorCodes.INVALID_REQUEST }]);
    expect(wire.idOf(wire.topic)).not.toBe('');
  });

  test.each([
    [1, 'name', 'name'],
    [6, 'name', 'name'],
    [6, 'id', 'id'],
    [6, 'id', 'name'],
  ])('version %i deletes a topic that is listed by %s and again by %s', async (version, ...forms) => {
    await wire.start();
    const name = wire.topic;
    const topics = forms.map((form) => (form === 'id' ? { topicId: wire.idOf(name) } : { name }));
    const response = await wire.call(apis.deleteTopics, version, { topics, topicNames: [name, name], timeoutMs });
    expect(response.topics).toMatchObject(forms.map(() => ({ name, errorCode: errorCodes.NONE })));
    expect(wire.idOf(name)).toBe('');
  });

  test('a refusal has the id of the request', async () => {
    await wire.start({ 'delete.topic.enable': false });
    const topicId = wire.idOf(wire.topic);
    const response = await wire.call(apis.deleteTopics, 6, { topics: [{ name: null, topicId }], timeoutMs });
    expect(response.topics).toMatchObject([{ topicId, errorCode: errorCodes.TOPIC_DELETION_DISABLED }]);
  });
});

test('names that differ only in case are refused only if a data directory ignores case', async () => {
  const operator = await Operator.start(1, {}, 1);
  const { cluster } = operator;
  for (const name of ['orders', 'ORDERS']) await operator.create(name, [[1]]);
  cluster.crashBroker(3);
  cluster.node('b3').disk.writeAtRest('/data/META.PROPERTIES', new Uint8Array());
  await cluster.restartBroker(3);
  await expect(operator.create('Orders', [[1]])).rejects.toThrow(/collides.*broker 3/);
});
