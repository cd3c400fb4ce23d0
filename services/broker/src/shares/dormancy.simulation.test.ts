// A share partition without jobs has no timer, so each event that concerns it must wake it.
import { apis } from '@naru/kafka-protocol';
import { encodeBatch } from '@naru/record';
import { ackTypes } from '@naru/rpc';
import { afterEach, expect, onTestFinished, test, vi } from 'vitest';
import {
  batch,
  call,
  cluster,
  connect,
  idOf,
  produce,
  topic,
} from '../../../../tests/simulation/kafka-wire/wire-world.ts';
import { ResetNotices } from '../groups/coordinator/reset-notices.ts';
import { ShareProgress } from '../groups/coordinator/share-progress.ts';
import { supportedFeatures } from '../metadata/features.ts';
import type { Partition } from '../replication/partition.ts';
import { ShareLeader } from './share-leader.ts';
import { configure, groupId, heartbeat, leader, leaderId, startGroup, streamMember } from './testing/share-world.ts';

afterEach(() => {
  vi.restoreAllMocks();
  expect(cluster.failures).toEqual([]);
});

const partition = () => leader().find({ topicId: idOf(topic), partition: 0 }) as Partition;
const coordinatorId = (): number => cluster.leaderOf('__consumer_offsets', 0) as number;

/** Returns a member that has finished five jobs, when its share partition is dormant. */
async function idleMember(type: number = ackTypes.accept) {
  await produce(batch(5));
  const member = await streamMember('a');
  expect([await member.take(5, { maxWaitMs: 5_000 }), await member.acknowledge(0, 4, type)]).toEqual(['0-4', 'NONE']);
  await untilDormant();
  return member;
}

async function untilDormant(): Promise<void> {
  await cluster.sim.runFor(2_100);
  expect([leader().partitions.length, leader().awake.size]).toEqual([1, 0]);
}

/** The member's session remains while it is out of the group. */
async function resetTo(startOffset: number): Promise<void> {
  await heartbeat(-1);
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, startOffset }] }];
  await call(apis.alterShareGroupOffsets, 0, { groupId, topics }, await connect(coordinatorId()));
  await heartbeat(0);
}

/** Has another broker than the partition's leader coordinate the group. */
async function startApart(): Promise<void> {
  await startGroup({}, 3);
  if (coordinatorId() !== leaderId()) return;
  const others = cluster.brokerIds.filter((id) => id !== leaderId());
  const topics = [{ name: '__consumer_offsets', partitions: [{ partitionIndex: 0, replicas: others }] }];
  await call(apis.alterPartitionReassignments, 0, { timeoutMs: 5_000, topics });
  await cluster.sim.runUntil(() => cluster.isrOf('__consumer_offsets', 0).length === 2);
  await cluster.sim.runFor(500);
}

test('a session that has outlived its member receives the jobs of a reset, also if the first notice is lost', async () => {
  await startGroup();
  const member = await idleMember();
  await resetTo(3);
  expect([await member.take(5), await member.acknowledge(3, 4, ackTypes.accept)]).toEqual(['3-4', 'NONE']);
  await untilDormant();
  const { describe } = ShareLeader.prototype;
  const spy = vi.spyOn(ShareLeader.prototype, 'describe').mockImplementation(function (this: ShareLeader, request) {
    return request.checkedGroups.length > 0 ? (undefined as never) : describe.call(this, request);
  });
  await resetTo(1);
  expect(await member.take(5)).toBe('');
  spy.mockRestore();
  expect(await member.take(5, { maxWaitMs: 2_000 })).toBe('1-4');
});

test('the next coordinator tells of a reset if its predecessor has not', async () => {
  await startApart();
  const member = await idleMember();
  const silenced = vi.spyOn(ResetNotices.prototype, 'add').mockReturnValue();
  await resetTo(3);
  silenced.mockRestore();
  expect(await member.take(5)).toBe('');
  cluster.crashBroker(coordinatorId());
  expect(await member.take(5, { maxWaitMs: 20_000 })).toBe('3-4');
});

test('with a coordinator of 0.9.x, a leader loads single states and finds a reset by itself', async () => {
  const features = supportedFeatures as Record<string, number>;
  features.shared_loads = 0;
  onTestFinished(() => {
    features.shared_loads = 1;
  });
  vi.spyOn(ResetNotices.prototype, 'add').mockReturnValue();
  const single = vi.spyOn(ShareProgress.prototype, 'loadOne');
  await startApart();
  const member = await idleMember();
  expect(single).toHaveBeenCalledOnce();
  await resetTo(3);
  expect(await member.take(5, { maxWaitMs: 61_000 })).toBe('3-4');
});

test('a change of the isolation level delivers the records of an open transaction', async () => {
  await startGroup();
  const member = await idleMember();
  const records = [{ key: null, value: null, timestampMs: 1 }];
  const bytes = encodeBatch({ producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true, records });
  partition().append(bytes, true, partition().prepareVerification(bytes));
  member.demand(1, { maxWaitMs: 10_000 });
  await untilDormant();
  await configure({ 'share.isolation.level': 'read_uncommitted' });
  expect(await member.nextText()).toBe('5');
});

test('a backlog that no member has room for is dormant, and its first lock expires', async () => {
  await startGroup();
  const member = await idleMember();
  member.demand(0);
  await produce(batch(2));
  expect(await member.next()).toMatchObject({ hasMore: true });
  await cluster.sim.runFor(60_000);
  await untilDormant();
  expect([await member.take(2), await member.take(2, { maxWaitMs: 31_000 })]).toEqual(['5-6', '5-6#2']);
});

test('deleted dead jobs are forgotten', async () => {
  await startGroup();
  await idleMember(ackTypes.reject);
  await cluster.sim.complete(partition().deleteRecordsBefore(3));
  await cluster.sim.runFor(2_000);
  expect(leader().partitions[0]?.progress()?.retryable).toBe(2);
  await untilDormant();
});

test('the state is unloaded 30 seconds after the last session has ended', async () => {
  await startGroup();
  const member = await idleMember();
  await cluster.sim.runFor(30_000);
  await member.crash();
  await cluster.sim.runFor(28_000);
  expect(leader().partitions).toHaveLength(1);
  await cluster.sim.runFor(4_000);
  expect(leader().partitions).toHaveLength(0);
});
