// The coordinator's side of share groups. These tests take the part of the partition's leader.
import { Client } from '@naru/client';
import { apis, kafkaError } from '@naru/kafka-protocol';
import type { shareState } from '@naru/rpc';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { writeTo } from '../../../services/broker/src/groups/coordinator/group-offsets.ts';
import type { GroupShard } from '../../../services/broker/src/groups/coordinator/group-shard.ts';
import { offsetsTopic } from '../../../services/broker/src/groups/coordinator/offsets-topic.ts';
import { checkGroupsAreTheirLogs } from '../checkers/groups.ts';
import { batch, call, cluster, connect, idOf, produce, start, topic } from '../kafka-wire/wire-world.ts';

const groupId = 'jobs';
const range = { firstOffset: 3, lastOffset: 4, deliveryCount: 1, state: 0, dueMs: 2 ** 50 };
const totals = { dead: 1, discarded: 1, evicted: 0, lost: 2, deadLetterTopic: 'letters' };
const progress = {
  head: { nextOffset: 8, lastBatchEpoch: 0, isOrdered: true, ...totals },
  slots: [{ index: 0, ranges: [range] }],
};
let admin: ReturnType<Client['admin']>;

const done = <Result>(work: Promise<Result>): Promise<Result> => cluster.sim.complete(work);
const coordinatorId = (): number => cluster.leaderOf(offsetsTopic, 0) ?? -1;
const shard = (): GroupShard => cluster.broker(coordinatorId()).groups.shards[0] as GroupShard;
const store = () => cluster.broker(coordinatorId()).groups.shareProgress;
const ask: typeof call = async (api, version, request) => call(api, version, request, await connect(coordinatorId()));
const errorOf = (result?: { readonly errorCode: number }): string => kafkaError(result?.errorCode ?? -1).name;
const keyOf = (partition = 0) => ({ groupId, topicId: idOf(topic), partition });
const listed = async () =>
  (await ask(apis.listGroups, 5, {})).groups.map((one) => `${one.groupType} ${one.groupState}`);

const heartbeat = (memberEpoch: number, id = groupId) =>
  ask(apis.shareGroupHeartbeat, 1, { groupId: id, memberId: 'm', memberEpoch, subscribedTopicNames: [topic] });
const load = (fields: Partial<shareState.LoadShareStateRequest> = {}, at = store()) =>
  done(at.loadOne({ key: keyOf(), leaderEpoch: 5, resetOffset: 2, logStartOffset: 0, ...fields }));
const deleteGroup = async () => errorOf((await ask(apis.deleteGroups, 2, { groupsNames: [groupId] })).results[0]);
const deleteOffsets = () => ask(apis.deleteShareGroupOffsets, 0, { groupId, topics: [{ name: topic }] });

function reset(startOffset: number, partitionIndex = 0) {
  const topics = [{ name: topic, partitions: [{ partitionIndex, startOffset }] }];
  return ask(apis.alterShareGroupOffsets, 0, { groupId, topics });
}

/** Sends all writes before any of them is replicated. */
async function write(stateEpoch: number, ...changes: Partial<shareState.ShareStateWrite>[]): Promise<string[]> {
  const writes = changes.map((one) => ({ key: keyOf(), leaderEpoch: 5, stateEpoch, sequence: 1, ...progress, ...one }));
  return (await done(store().write({ writes }))).errorCodes.map((errorCode) => errorOf({ errorCode }));
}

/** Joins, stores `progress`, and returns the state epoch. */
async function consume(): Promise<number> {
  await heartbeat(0);
  const { stateEpoch } = await load();
  expect(await write(stateEpoch, {})).toEqual(['NONE']);
  return stateEpoch;
}

const offsets = [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: 7, committedMetadata: '' }] }];

async function commit(id: string): Promise<string> {
  const response = await ask(apis.offsetCommit, 9, { groupId: id, memberId: '', generationId: -1, topics: offsets });
  return errorOf(response.topics[0]?.partitions[0]);
}

async function failOver(): Promise<void> {
  const id = coordinatorId();
  await cluster.sim.runUntil(() => cluster.isrOf(offsetsTopic, 0).length === 3);
  cluster.crashBroker(id);
  await cluster.sim.runUntil(() => cluster.brokers.some(({ groups }) => groups.shards.length > 0));
  await cluster.restartBroker(id);
}

beforeEach(async () => {
  const expiry = { 'offsets.retention.check.interval.ms': 50_000, 'offsets.retention.minutes': 1 };
  await start({ 'offsets.topic.num.partitions': 1, ...expiry }, 3);
  admin = new Client({ bootstrapServers: 'b1:9092,b2:9092,b3:9092', runtime: cluster.client.runtime }).admin();
  await done(admin.describeShareGroups([groupId]).settled());
});

afterEach(async () => {
  expect(cluster.failures).toEqual([]);
  await done(checkGroupsAreTheirLogs(cluster.sim, cluster.brokers));
});

test('Q6: writes are fenced by unreplicated records and by the next coordinator', async () => {
  expect(errorOf(await load())).toBe('GROUP_ID_NOT_FOUND');
  expect((await heartbeat(0)).assignment?.topicPartitions).toEqual([{ topicId: idOf(topic), partitions: [0, 1] }]);
  expect(errorOf(await load({ resetOffset: -1 }))).toBe('GROUP_ID_NOT_FOUND');
  expect(errorOf(await load({ key: keyOf(2) }))).toBe('UNKNOWN_TOPIC_ID');
  const { stateEpoch, head } = await load();
  expect(head?.nextOffset).toBe(2);
  const cases: [Partial<shareState.ShareStateWrite>, string][] = [
    [{}, 'NONE'],
    [{}, 'NONE'],
    [{ slots: [{ index: 0, ranges: [] }] }, 'FENCED_STATE_EPOCH'],
    [{ sequence: 0 }, 'FENCED_STATE_EPOCH'],
    [{ sequence: 3 }, 'FENCED_STATE_EPOCH'],
    [{ sequence: 2, stateEpoch: stateEpoch + 1 }, 'FENCED_STATE_EPOCH'],
    [{ sequence: 2, leaderEpoch: 4 }, 'FENCED_LEADER_EPOCH'],
    [{ sequence: 2, leaderEpoch: 6 }, 'FENCED_LEADER_EPOCH'],
    [{ sequence: 2, slots: [{ index: 64, ranges: [range] }] }, 'INVALID_REQUEST'],
  ];
  for (const _ of ['first coordinator', 'second coordinator']) {
    expect(await write(stateEpoch, ...cases.map(([one]) => one))).toEqual(cases.map(([, error]) => error));
    await failOver();
  }
  expect(await load({ leaderEpoch: 6 })).toEqual({
    errorCode: 0,
    hasFenced: true,
    stateEpoch,
    sequence: 1,
    ...progress,
  });
  expect(await write(stateEpoch, { sequence: 2 })).toEqual(['FENCED_LEADER_EPOCH']);
  expect(errorOf(await load())).toBe('FENCED_LEADER_EPOCH');
  expect(await heartbeat(1)).toMatchObject({ errorCode: 0, memberEpoch: 1 });
});

test('an isolated coordinator confirms no load, no refusal of a load and no repeated write', async () => {
  const stateEpoch = await consume();
  const old = store();
  cluster.sim.network.isolate(`b${coordinatorId()}`);
  const repeated = { key: keyOf(), leaderEpoch: 5, stateEpoch, sequence: 2, ...progress };
  const loads = [await load({}, old), await load({ key: { ...keyOf(), groupId: 'newer' } }, old)];
  const { errorCodes } = await done(old.write({ writes: [repeated, repeated] }));
  for (const result of [...loads, ...errorCodes.map((errorCode) => ({ errorCode }))]) {
    expect(errorOf(result)).toContain('COORDINATOR');
  }
});

test('writes that exceed a batch together are stored apart, and loads that exceed a response are left', async () => {
  await heartbeat(0);
  await done(
    admin
      .incrementalAlterConfigs([
        { resource: { type: 'topic', name: offsetsTopic }, set: { 'max.message.bytes': '800000' } },
      ])
      .orThrow(),
  );
  const loads = [0, 1].map((partition) => ({
    key: keyOf(partition),
    leaderEpoch: 5,
    resetOffset: 0,
    logStartOffset: 0,
  }));
  const [{ stateEpoch } = { stateEpoch: -1 }] = (await done(store().load({ loads }))).results;
  const slots = Array.from({ length: 64 }, (_, index) => ({
    index,
    ranges: Array.from({ length: 256 }, (_, i) => ({
      ...range,
      firstOffset: 256 * index + i,
      lastOffset: 256 * index + i,
    })),
  }));
  const head = { ...progress.head, nextOffset: 64 * 256 };
  expect(await write(stateEpoch, ...loads.map(({ key }) => ({ key, head, slots })))).toEqual(['NONE', 'NONE']);
  expect((await done(store().load({ loads }))).results).toMatchObject([{ errorCode: 0, slots: { length: 64 } }]);
});

test('a reset or deletion needs an empty group, and its state epoch never returns', async () => {
  let stateEpoch = await consume();
  const changes = [async () => errorOf(await reset(2)), async () => errorOf(await deleteOffsets()), deleteGroup];
  for (const change of changes) {
    expect(await change()).toBe('NON_EMPTY_GROUP');
    await heartbeat(-1);
    expect(await change()).toBe('NONE');
    expect(await write(stateEpoch, { sequence: 2 })).toEqual(['FENCED_STATE_EPOCH']);
    await heartbeat(0);
    const loaded = await load();
    expect(loaded).toMatchObject({ sequence: 0, head: { nextOffset: 2, dead: 0 }, slots: [] });
    expect(loaded.stateEpoch).toBeGreaterThan(stateEpoch);
    stateEpoch = await consume();
  }
});

test('only a valid reset creates a group', async () => {
  expect(errorOf((await reset(-5)).responses[0]?.partitions[0])).toBe('INVALID_REQUEST');
  expect(errorOf((await reset(0, 2)).responses[0]?.partitions[0])).toBe('UNKNOWN_TOPIC_OR_PARTITION');
  expect(errorOf(await deleteOffsets())).toBe('GROUP_ID_NOT_FOUND');
  const partitions = [1, 9].map((startOffset) => ({ partitionIndex: 0, startOffset }));
  const { responses } = await ask(apis.alterShareGroupOffsets, 0, { groupId, topics: [{ name: topic, partitions }] });
  expect(responses[0]?.partitions.map(errorOf)).toEqual(['NONE', 'INVALID_REQUEST']);
  expect((await load()).head?.nextOffset).toBe(1);
  await deleteOffsets();
  expect(errorOf(await load())).toBe('GROUP_ID_NOT_FOUND');
  expect(await listed()).toEqual(['share Empty']);
});

test('a leader without the state contributes the end offset to a description', async () => {
  await produce(batch(10));
  await consume();
  const counts = { waiting: 2, delayed: 2, dead: 1 };
  expect(await done(admin.listShareGroupOffsets(groupId).settled())).toMatchObject([
    { startOffset: 3n, lag: 4n, counts },
  ]);
});

test('a record that awaits its dead letter is finished although the group has no members', async () => {
  await produce(batch(10));
  await reset(0);
  const { stateEpoch } = await load({ leaderEpoch: 0 });
  const slots = [{ index: 0, ranges: [{ ...range, state: 2, dueMs: 0 }] }];
  expect(await write(stateEpoch, { leaderEpoch: 0, slots })).toEqual(['NONE']);
  await failOver();
  await cluster.sim.runFor(12_000);
  expect(shard().committed.shareGroups.get(groupId)?.partitions).toMatchObject([{ head: { dead: 3 } }]);
});

test('a full shard serves its groups and creates no more', async () => {
  await reset(0);
  const full = shard();
  for (let i = 1; i < 10_000; i++) full.shareGroups.set(`g${i}`, full.newShareGroup(`g${i}`));
  expect([await heartbeat(0, 'more'), await heartbeat(0)].map(errorOf)).toEqual(['GROUP_MAX_SIZE_REACHED', 'NONE']);
});

test('an added partition starts at its first offset, and progress lasts as long as its topic', async () => {
  await consume();
  const topics = [{ name: topic, count: 3, assignments: null }];
  await ask(apis.createPartitions, 3, { topics, timeoutMs: 5_000, validateOnly: false });
  await failOver();
  expect((await load({ key: keyOf(1) })).head?.nextOffset).toBe(2);
  expect((await load({ key: keyOf(2) })).head?.nextOffset).toBe(0);
  await cluster.sim.runFor(130_000);
  expect(await listed()).toEqual(['share Empty']);
  expect(await load()).toMatchObject(progress);
  await done(admin.deleteTopics([topic]).settled());
  await cluster.sim.runFor(1_000);
  expect(shard().committed.shareGroups.get(groupId)?.partitions).toEqual([]);
  await cluster.sim.runFor(50_000);
  expect(await listed()).toEqual([]);
  expect(errorOf(await heartbeat(1))).toBe('UNKNOWN_MEMBER_ID');
});

test('a group id belongs to one kind of group until the group is deleted', async () => {
  await reset(0);
  const member = { groupId, memberId: 'c', memberEpoch: 1 };
  const protocols = [{ name: 'range', metadata: new Uint8Array() }];
  const classic = { groupId, memberId: '', sessionTimeoutMs: 10_000, protocolType: 'consumer', protocols };
  const transaction = { transactionalId: 't', producerId: 1, producerEpoch: 0 };
  const topics = offsets.map((one) => ({ ...one, topicId: idOf(topic) }));
  const joining = { memberEpoch: 0, rebalanceTimeoutMs: 1_000, subscribedTopicNames: [topic], topicPartitions: [] };
  expect(errorOf(await ask(apis.joinGroup, 3, { ...classic, rebalanceTimeoutMs: 1_000 }))).toBe(
    'INCONSISTENT_GROUP_PROTOCOL',
  );
  expect([
    errorOf(await ask(apis.consumerGroupHeartbeat, 1, { ...member, ...joining })),
    errorOf(await ask(apis.streamsGroupHeartbeat, 0, member)),
    errorOf(await ask(apis.offsetDelete, 0, { groupId, topics: [] })),
    await commit(groupId),
    errorOf((await ask(apis.txnOffsetCommit, 6, { ...transaction, groupId, topics })).topics[0]?.partitions[0]),
  ]).toEqual(Array(5).fill('GROUP_ID_NOT_FOUND'));
  expect(await commit('other')).toBe('NONE');
  expect((await ask(apis.listGroups, 5, { typesFilter: ['SHARE'] })).groups).toMatchObject([{ groupId }]);
  expect([await deleteGroup(), await commit(groupId)]).toEqual(['NONE', 'NONE']);
  expect([await heartbeat(0), await reset(0)].map(errorOf)).toEqual(Array(2).fill('GROUP_ID_NOT_FOUND'));
});

test('a group that an earlier release has stored under the same id destroys no progress', async () => {
  await consume();
  const value = { offset: 1, leaderEpoch: 0, metadata: '', commitTimestampMs: 2 ** 50 };
  await done(writeTo(shard(), [{ kind: 'offset', group: groupId, topic, partition: 0, value }]));
  await failOver();
  expect(await listed()).toEqual(['classic Empty', 'share Stable']);
  expect([await commit(groupId), await deleteGroup()]).toEqual(['NONE', 'NONE']);
  expect(await load()).toMatchObject(progress);
});
