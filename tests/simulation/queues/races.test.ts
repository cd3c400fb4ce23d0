// Orders of events that the random runs with a share group rarely produce.
import { Client } from '@naru/client';
import { batchesOf, decodeRecords, encodeBatch } from '@naru/record';
import { expect, test } from 'vitest';
import {
  configure,
  KafkaMember,
  leaderId,
  startGroup,
  streamMember,
} from '../../../services/broker/src/shares/testing/share-world.ts';
import { batch, cluster, idOf, produce, topic } from '../kafka-wire/wire-world.ts';
import { ackTypes } from './share-wire.ts';

const { accept, release, unstarted } = ackTypes;
const offsets = '__consumer_offsets';
const settings = { 'session.timeout.ms': 2_000, 'min.insync.replicas': 1, 'log.cleaner.backoff.ms': 200 };

function adminAt(id: number): ReturnType<Client['admin']> {
  return new Client({ bootstrapServers: `b${id}:9092`, runtime: cluster.client.runtime, logger: false }).admin();
}

/** The first of `replicas` becomes the leader. */
async function move(name: string, replicas: [number, ...number[]]): Promise<void> {
  const { sim } = cluster;
  const admin = adminAt(replicas[0]);
  await sim.complete(admin.alterPartitionReassignments([{ topic: name, partition: 0, replicas }]).orThrow());
  await sim.runUntil(() => `${cluster.isrOf(name, 0).toSorted()}` === `${replicas.toSorted()}`);
  await sim.runFor(100);
  await sim.complete(admin.electLeaders('preferred', [{ topic: name, partition: 0 }]).settled());
  await sim.runUntil(() => cluster.leaderOf(name, 0) === replicas[0]);
  await sim.runFor(100);
}

/** Broker 1 leads ten records, broker 2 is its successor, and broker 3 coordinates the group. */
async function startApart(): Promise<void> {
  await startGroup(settings, 3);
  await produce(batch(10));
  await move(topic, [1, 2]);
  await move(offsets, [3, 2]);
}

test('Q7: every event that makes a record available wakes a waiting member', async () => {
  await startGroup({ 'group.share.record.lock.duration.ms': 2_300, 'group.share.partition.max.record.locks': 1 });
  const [a, b] = [await streamMember('a'), await streamMember('b')];
  const receives = async (member: typeof a, expected: string, event: () => unknown, afterMs = 0): Promise<void> => {
    member.demand(1, { maxWaitMs: 20_000 });
    await cluster.sim.runFor(100);
    const dueMs = cluster.sim.nowMs + afterMs;
    await event();
    expect(await member.nextText()).toBe(expected);
    expect(Math.abs(cluster.sim.nowMs - dueMs), expected).toBeLessThan(30);
  };
  await receives(a, '0', () => produce(batch(2)));
  await receives(b, '0', () => a.acknowledge(0, 0, unstarted));
  await receives(a, '1', () => b.acknowledge(0, 0, accept));
  await receives(b, '1#2', () => a.acknowledge(1, 1, release, 250), 250);
  await receives(a, '1#3', () => {}, 2_200);
  await receives(b, '1#3', () =>
    a.send({ start: { groupId: '', memberId: '', clientId: '', writesDeadLetters: false, revision: 1 } }),
  );
});

test('rows 83, 87, 92: a new leader delivers exactly the unfinished records, also when blocks share a slot', async () => {
  await startGroup(settings, 3);
  const old = await streamMember('a');
  const held = Array.from({ length: 45 }, (_, index) => 400 * index);
  for (const offset of held) {
    await produce(batch(400));
    await old.take(400);
    expect(await old.acknowledge(offset + 1, offset + 399, accept)).toBe('NONE');
  }
  await move(topic, [(leaderId() % 3) + 1]);
  const next = await streamMember('a');
  expect(await next.take(1)).toBe('0');
  expect(await next.acknowledge(800, 800, accept)).toBe('INVALID_RECORD_STATE');
  const delivered = ['0'];
  for (let more = await next.take(100); more !== ''; more = await next.take(100)) delivered.push(more);
  expect(delivered.join(' ')).toBe(held.join(' '));
});

test('rows 85, 86, Q6: a replaced leader confirms nothing once its successor has loaded the state', async () => {
  await startApart();
  const old = await streamMember('a');
  expect(await old.take(10)).toBe('0-9');
  cluster.sim.network.cut('b1', 'c1');
  cluster.sim.network.cut('b1', 'b3');
  old.send({
    acknowledgements: [
      { topicId: idOf(topic), partition: 0, ranges: [{ firstOffset: 0, lastOffset: 4, type: accept }] },
    ],
  });
  await cluster.sim.runUntil(() => cluster.leaderOf(topic, 0) === 2);
  const next = await streamMember('b');
  expect(await next.take(10)).toBe('0-9');
  cluster.sim.network.heal('b1', 'b3');
  await cluster.sim.runFor(1_000);
  expect(await old.nextText()).toBe('NOT_LEADER_OR_FOLLOWER');
  expect(await next.acknowledge(0, 9, accept)).toBe('NONE');
});

test('Q3: a write whose response was lost with its coordinator is repeated, and the other locks remain', async () => {
  await startApart();
  const member = await streamMember('a');
  await member.take(10);
  cluster.sim.network.cut('b3', 'b1', { oneWay: true });
  cluster.sim.at(100, () => cluster.crashBroker(3));
  expect(await member.acknowledge(3, 4, accept)).toBe('NONE');
  const other = await streamMember('b');
  expect(await other.take(10)).toBe('');
  for (const offset of [0, 3]) expect(await other.acknowledge(offset, offset, accept)).toBe('INVALID_RECORD_STATE');
  expect(await member.acknowledge(0, 2, accept)).toBe('NONE');
});

test('Q2: a slot does not return with a replica that missed its tombstone', async () => {
  await startApart();
  const set = { 'segment.ms': '200', 'delete.retention.ms': '200', 'min.cleanable.dirty.ratio': '0' };
  await cluster.sim.complete(
    adminAt(1)
      .incrementalAlterConfigs([{ resource: { type: 'topic', name: offsets }, set }])
      .orThrow(),
  );
  const member = await streamMember('a');
  await member.take(10);
  await member.acknowledge(1, 1, accept);
  cluster.crashBroker(2);
  for (const offset of [0, 2, 3, 4, 5, 6, 7, 8]) {
    expect(await member.acknowledge(offset, offset, accept)).toBe('NONE');
    await cluster.sim.runFor(600);
  }
  await cluster.restartBroker(2);
  await move(offsets, [2, 3]);
  await move(topic, [2, 1]);
  expect(await (await streamMember('b')).take(10)).toBe('9');
});

test('row 84: a read that fails finishes no record', async () => {
  await startGroup({ ...settings, 'log.memory.bytes': 0 }, 3);
  for (let count = 0; count < 3; count++) await produce(batch(10));
  let failures = 0;
  cluster.node(`b${leaderId()}`).disk.failReads(`${topic}-0`, 1, () => failures++);
  const first = await streamMember('a');
  await first.take(0);
  await cluster.sim.runFor(3_000);
  expect(failures).toBe(1);
  expect(await (await streamMember('b')).take(100)).toBe('0-29');
});

test('the leader does not spin while a write is deferred and a waiting member refuses the available record', async () => {
  await startGroup({ 'group.share.delivery.count.limit': 2 });
  await produce(batch(3));
  const [crashing, member] = [await streamMember('a'), await streamMember('b')];
  expect([await crashing.take(1), await member.take(2)]).toEqual(['0', '1-2']);
  await crashing.crash();
  member.demand(1, { refusesSuspect: true });
  const before = cluster.sim.eventCount;
  for (const offset of [1, 2]) expect(await member.acknowledge(offset, offset, accept)).toBe('NONE');
  expect(cluster.sim.eventCount - before).toBeLessThan(500);
});

test('Q9: a replaced leader delivers nothing once its successor has begun', async () => {
  await startApart();
  await configure({ 'share.key.concurrency': '1' });
  const stale = await streamMember('a');
  expect(await stale.take(1)).toBe('0');
  cluster.sim.network.cut('b1', 'c1');
  await move(topic, [2]);
  // The coordinator has not heard of the successor yet, so this renews the lease.
  expect(await stale.acknowledge(0, 0, accept)).toBe('NONE');
  expect(await (await streamMember('b')).take(1, { maxWaitMs: 1_000 })).toBe('1');
  expect(await stale.take(1)).toBe('NOT_LEADER_OR_FOLLOWER');
});

test('Q9: jobs that wait for a lease use neither a delivery nor the time of their lock', async () => {
  await startGroup({ 'group.share.record.lock.duration.ms': 2_000 });
  await configure({ 'share.key.concurrency': '1' });
  await produce(batch(1));
  const [a, b, c] = [await streamMember('a'), await streamMember('b'), await streamMember('c')];
  await cluster.sim.runFor(100);
  for (const member of [a, b, c]) await member.take(0);
  const { disk } = cluster.node('b1');
  const { times } = disk;
  disk.times = { ...times, sync: { minMs: 2_500, meanMs: 2_501 } };
  await cluster.sim.runFor(1_000);
  a.demand(1, { maxWaitMs: 0 });
  await cluster.sim.runFor(100);
  expect(await a.acknowledge(0, 0, accept)).toBe('INVALID_RECORD_STATE');
  await a.crash();
  b.demand(1, { maxWaitMs: 0 });
  await cluster.sim.runFor(100);
  expect(await b.take(1, { maxWaitMs: 0 })).toBe('');
  expect(await b.nextText()).toBe('0');
  disk.times = times;
  expect(await c.take(1, { maxWaitMs: 1_500 })).toBe('');
  expect(await c.take(1, { maxWaitMs: 1_500 })).toBe('0#2');
});

test('Q9: a response that waits for a lease ends when the coordinator cannot be reached', async () => {
  await startApart();
  await configure({ 'share.key.concurrency': '1' });
  const member = await streamMember('a');
  await member.take(0);
  await cluster.sim.runFor(1_000);
  cluster.sim.network.cut('b1', 'b3');
  expect(await member.take(1)).toBe('');
  cluster.sim.network.heal('b1', 'b3');
  expect(await member.take(1, { maxWaitMs: 20_000 })).toBe('0');
});

test('Q1: a batch of scattered jobs has only these jobs, and does not span a batch that the member holds', async () => {
  await startGroup();
  await configure({ 'share.key.concurrency': '1' });
  for (const key of 'abcde') {
    const records = Array(10).fill({ key: Buffer.from(key), value: null, timestampMs: Date.UTC(2020) });
    await produce(encodeBatch({ records }));
  }
  const [member, other] = [await KafkaMember.connect('a'), await streamMember('b')];
  expect(await member.take(5)).toBe('0 10 20 30 40');
  await member.acknowledge([0, 10, 20, 30, 40].map((offset) => [offset, offset, accept]));
  other.demand(5, { held: [{ topicId: idOf(topic), partition: 0, baseOffset: 20 }] });
  const batches = (await other.next()).partitions.flatMap(({ records }) => [...batchesOf(Buffer.concat(records))]);
  const offsetsIn = batches.map(({ bytes }) => Array.from(decodeRecords(bytes), ({ offset }) => offset).join());
  expect(offsetsIn).toEqual(['1,11', '31,41']);
});
