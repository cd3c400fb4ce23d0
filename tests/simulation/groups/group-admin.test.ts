import { Client, type KafkaError } from '@naru/client';
import { beforeEach, describe, expect, test } from 'vitest';
import { errorFromCode } from '../../../services/client/src/errors-from-wire.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { GroupHistory, GroupMember } from './group-member.ts';

const topic = 'events';
let cluster: SimulatedCluster;
let admin: ReturnType<Client['admin']>;

/** Runs the simulation until `work` is done. */
function done<T>(work: Promise<T>): Promise<T> {
  return cluster.sim.complete(work);
}

beforeEach(async () => {
  const brokerConfig = {
    'group.initial.rebalance.delay.ms': 0,
    'offsets.topic.num.partitions': 5,
    'offset.metadata.max.bytes': 10,
    'min.insync.replicas': 2,
    'offsets.retention.minutes': 1,
    'offsets.retention.check.interval.ms': 20_000,
  };
  cluster = await SimulatedCluster.start({ seed: 21, coordinators: 1, brokerConfig });
  await cluster.createTopic(topic, 3, 3);
  admin = new Client({ bootstrapServers: 'b1:9092,b2:9092,b3:9092', runtime: cluster.client.runtime }).admin();
});

async function withMember(groupId: string): Promise<GroupMember> {
  const member = new GroupMember({ cluster, groupId, topic, partitions: 3, history: new GroupHistory() });
  member.start();
  await cluster.sim.runUntil(() => member.owned.length === 3);
  return member;
}

function code(outcome: { readonly error: KafkaError | undefined } | undefined): number | undefined {
  return outcome?.error?.code;
}

describe('offsets of a group without members', () => {
  test('are altered, listed and survive their coordinator (G3); each partition has its own result', async () => {
    const outcomes = await done(
      admin
        .alterGroupOffsets('g', [
          { topic, partition: 0, offset: 5n, leaderEpoch: 0, metadata: 'here' },
          { topic, partition: 1, offset: 6n, metadata: 'far too long for that' },
          { topic, partition: 9, offset: 7n },
          { topic: 'none', partition: 0, offset: 8n },
        ])
        .settled(),
    );
    expect(outcomes.map(code)).toEqual([undefined, 12, 3, 3]);
    const expected = [{ topic, partition: 0, offset: 5n, leaderEpoch: 0, metadata: 'here' }];
    expect(await done(admin.listGroupOffsets('g'))).toEqual(expected);
    const [described] = await done(admin.describeGroups(['g']).settled());
    expect(described).toMatchObject({ state: 'Empty', members: [], error: undefined });
    cluster.crashBroker(described?.coordinator.id as number);
    expect(await done(admin.listGroupOffsets('g'))).toEqual(expected);
    const requested = [0, 1].map((partition) => ({ topic, partition }));
    const some = await done(admin.listGroupOffsets('g', { partitions: requested }));
    expect(some.map(({ offset }) => offset)).toEqual([5n, undefined]);
  });

  test('expire (KIP-211)', async () => {
    await done(admin.alterGroupOffsets('g', [{ topic, partition: 0, offset: 5n }]).settled());
    await cluster.sim.runFor(50_000);
    expect(await done(admin.listGroupOffsets('g'))).toHaveLength(1);
    await cluster.sim.runFor(50_000);
    expect(await done(admin.listGroupOffsets('g'))).toEqual([]);
    expect(await done(admin.listGroups())).toEqual([]);
  });

  test('are deleted with their topic and with the group', async () => {
    await cluster.createTopic('short', 1, 3);
    const offsets = [topic, 'short'].map((name) => ({ topic: name, partition: 0, offset: 1n }));
    await done(admin.alterGroupOffsets('g', offsets).settled());
    await done(admin.deleteTopics(['short']).settled());
    await cluster.sim.runFor(2_000);
    expect((await done(admin.listGroupOffsets('g'))).map((one) => one.topic)).toEqual([topic]);
    expect((await done(admin.deleteGroups(['g', 'none']).settled())).map(code)).toEqual([undefined, 69]);
    expect(await done(admin.listGroupOffsets('g'))).toEqual([]);
    expect((await done(admin.describeGroups(['g'])))[0]).toMatchObject({ state: 'Dead' });
  });
});

test('the groups of all brokers are listed, also by state', async () => {
  for (const id of ['a', 'b', 'c', 'd', 'e']) {
    await done(admin.alterGroupOffsets(id, [{ topic, partition: 0, offset: 1n }]).settled());
  }
  await withMember('with member');
  const listed = await done(admin.listGroups());
  expect(listed.map(({ groupId }) => groupId)).toEqual(['a', 'b', 'c', 'd', 'e', 'with member']);
  const stable = await done(admin.listGroups({ states: ['stable'] }));
  expect(stable).toEqual([{ groupId: 'with member', protocolType: 'consumer', state: 'Stable', type: 'Classic' }]);
});

test('the offsets of a group with members cannot be altered or deleted', async () => {
  const member = await withMember('g');
  await cluster.sim.runFor(3_000);
  const [described] = await done(admin.describeGroups(['g']));
  expect(described).toMatchObject({
    state: 'Stable',
    protocol: 'range',
    generation: 1,
    members: [{ memberId: member.memberId, clientId: 'sim', clientHost: expect.stringMatching(/^\//) }],
  });
  expect(code((await done(admin.deleteGroups(['g']).settled()))[0])).toBe(68);
  const change = [{ topic, partition: 0, offset: 0n }];
  expect(code((await done(admin.alterGroupOffsets('g', change).settled()))[0])).toBe(25);
  expect(code((await done(admin.deleteGroupOffsets('g', change).settled()))[0])).toBe(86);
  await done(member.leave());
  expect((await done(admin.deleteGroupOffsets('g', change).settled())).map(code)).toEqual([undefined]);
  expect((await done(admin.listGroupOffsets('g'))).map(({ partition }) => partition)).toEqual([1, 2]);
});

test.each(['naru', 'kafka'] as const)('the offsets of a deleted topic can be deleted, over %s', async (protocol) => {
  await cluster.createTopic('old', 1, 1);
  const old = { topic: 'old', partition: 0, offset: 0n };
  await done(admin.alterGroupOffsets('g', [old, { ...old, topic }]).orThrow());
  await done(admin.deleteTopics(['old']).orThrow());
  await cluster.sim.runFor(5_000);
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, protocol });
  expect((await done(client.admin().deleteGroupOffsets('g', [old]).settled())).map(code)).toEqual([undefined]);
  expect(await done(admin.listGroupOffsets('g'))).toMatchObject([{ topic }]);
});

test('clients cannot write to __consumer_offsets', async () => {
  await done(admin.alterGroupOffsets('g', [{ topic, partition: 0, offset: 1n }]).settled());
  const client = new Client({ bootstrapServers: 'b1:9092,b2:9092,b3:9092', runtime: cluster.client.runtime });
  const sent = client.producer().send({ topic: '__consumer_offsets', partition: 0, value: Buffer.from('x') });
  await expect(done(sent)).rejects.toMatchObject({ code: 17 });
});

test('invalid group ids are rejected', async () => {
  for (const id of ['', 'x'.repeat(5_000)]) {
    await expect(done(admin.listGroupOffsets(id))).rejects.toThrow(errorFromCode(24, '').message);
  }
});
