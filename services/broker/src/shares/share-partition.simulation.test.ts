import { apis } from '@naru/kafka-protocol';
import { encodeBatch } from '@naru/record';
import { ackTypes } from '@naru/rpc';
import { afterEach, expect, test, vi } from 'vitest';
import {
  batch,
  call,
  cluster,
  connect,
  idOf,
  produce,
  topic,
} from '../../../../tests/simulation/kafka-wire/wire-world.ts';
import type { Partition } from '../replication/partition.ts';
import {
  configure,
  groupId,
  heartbeat,
  KafkaMember,
  leader,
  leaderId,
  startGroup,
  streamMember,
} from './testing/share-world.ts';

afterEach(() => expect(cluster.failures).toEqual([]));

const { accept, release, reject } = ackTypes;
const progress = () => leader().partitions[0]?.progress();
const partition = () => leader().find({ topicId: idOf(topic), partition: 0 }) as Partition;

async function restart(): Promise<void> {
  cluster.losePowerOfBroker(1);
  await cluster.restartBroker(1);
  await cluster.untilLed(topic, 0);
  await cluster.sim.runFor(500);
}

test('a held record and 1,000 delayed ones block nothing, and confirmations survive a power failure', async () => {
  await startGroup();
  for (let i = 0; i < 10; i++) await produce(batch(300));
  await configure({ 'share.retry.backoff.ms': '25000' });
  const a = await KafkaMember.connect('a');
  expect(await a.take(5_000)).toBe('0-1999');
  expect([await a.take(1), leader().partitions[0]?.limit]).toEqual(['', 'locked']);
  const types = Array.from({ length: 1_999 }, (_, i) => (i % 2 === 0 ? release : accept));
  const sinceMs = cluster.sim.nowMs;
  expect(await a.take(5_000, {}, [1, 1_999, ...types])).toBe('2000-2999');
  expect(await a.acknowledge([[2_000, 2_998, accept]])).toBe('NONE');
  await restart();
  const b = await streamMember('b');
  expect(await b.take(5_000)).toBe('0 2999');
  expect(progress()).toMatchObject({ startOffset: 0, lag: 1_002, locked: 2, delayed: 1_000 });
  expect(await b.take(3, { maxWaitMs: 30_000 })).toBe('1#2 3#2 5#2');
  // Due times are stored in whole milliseconds of the wall clock.
  expect(Math.floor(cluster.sim.nowMs) - Math.floor(sinceMs)).toBeGreaterThanOrEqual(25_000);
});

test('single records cost one read and one transfer of their batch, and an idle partition is unloaded (row 89)', async () => {
  await startGroup();
  await produce(batch(300));
  await restart();
  const reads = vi.spyOn(partition(), 'read');
  const member = await streamMember('a');
  member.demand(1);
  expect((await member.next()).partitions[0]?.records).toHaveLength(1);
  for (let firstOffset = 1; firstOffset < 20; firstOffset++) {
    member.demand(1, { held: [{ topicId: idOf(topic), partition: 0, baseOffset: 0 }] });
    expect(await member.next()).toMatchObject({
      hasMore: true,
      partitions: [{ records: [], acquired: [{ firstOffset }] }],
    });
  }
  expect(reads).toHaveBeenCalledOnce();
  await member.crash();
  await cluster.sim.runFor(35_000);
  expect([leader().partitions.length, partition().highWatermarkWatchers.size]).toEqual([0, 0]);
  expect(await (await streamMember('a')).take(21)).toBe('0-19#2 20');
});

test('a record that crashes its member is handed over for its dead letter, and takes no neighbour', async () => {
  await startGroup({ 'group.share.delivery.count.limit': 2 });
  await produce(batch(4));
  let member = await streamMember('a', true);
  expect(await member.take(1)).toBe('0');
  await member.acknowledge(0, 0, release);
  expect(await member.take(3)).toBe('0#2 1-2');
  await member.crash();
  member = await streamMember('a', true);
  expect([await member.take(100), await member.take(100)]).toEqual(['0#2', '']);
  await member.acknowledge(0, 0, accept);
  expect(await member.take(100)).toBe('1#2');
  await member.acknowledge(1, 1, ackTypes.isolate);
  await member.crash();
  const other = await streamMember('b');
  expect([await other.take(100, { refusesSuspect: true }), await other.take(100)]).toEqual(['3', '2#2']);
  await other.acknowledge(2, 3, accept);
  expect(leader().partitions[0]?.deadLetterProblem).toContain('start a worker');
  member = await streamMember('a', true);
  member.demand(100);
  expect((await member.next()).partitions[0]?.acquired).toMatchObject([{ lastOffset: 1, isExhausted: true }]);
  await member.acknowledge(1, 1, ackTypes.deadLettered);
  expect(progress()).toMatchObject({ lag: 0, dead: 1 });
});

test('a worker that cannot isolate jobs is refused with the upgrade step', async () => {
  await startGroup();
  const member = await streamMember('a', false, 0);
  expect(await member.next()).toMatchObject({ errorMessage: expect.stringContaining('Upgrade its SDK') });
});

test('a Kafka client that releases whole polls receives the last deliveries one by one', async () => {
  await startGroup({ 'group.share.delivery.count.limit': 3 });
  await produce(batch(2));
  const a = await KafkaMember.connect('a');
  const mode = { shareAcquireMode: 0 };
  expect([await a.take(9, mode), await a.take(9, mode, [0, 1, release])]).toEqual(['0-1', '0-1#2']);
  await produce(batch(2));
  expect([await a.take(9, mode, [0, 1, release]), await a.take(9, mode, [0, 0, release])]).toEqual(['0#3', '1#3']);
});

test('while the state cannot be stored, nothing is confirmed or delivered, and the write is repeated', async () => {
  await startGroup();
  await produce(batch(2));
  const a = await streamMember('a');
  await a.take(1);
  const errorCodes = [15];
  const write = vi.spyOn(cluster.broker(1).groups.shareProgress, 'write').mockResolvedValue({ errorCodes });
  expect([await a.acknowledge(0, 0, accept), await a.take(1)]).toEqual(['COORDINATOR_NOT_AVAILABLE', '']);
  expect(leader().partitions[0]?.store.problem).toBe('COORDINATOR_NOT_AVAILABLE');
  write.mockRestore();
  expect(await a.take(1, { maxWaitMs: 5_000 })).toBe('1');
  await restart();
  expect(await (await streamMember('a')).take(2)).toBe('1');
});

test("a worker's acknowledgements share their writes, and a Kafka client's do not wait for them", async () => {
  await startGroup();
  await produce(batch(120));
  const [worker, a] = [await streamMember('w'), await KafkaMember.connect('a')];
  expect([await worker.take(100), await a.take(20)]).toEqual(['0-99', '100-119']);
  const { shareProgress } = cluster.broker(1).groups;
  const write = vi.spyOn(shareProgress, 'write').mockResolvedValue({ errorCodes: [0] });
  for (let offset = 0; offset < 100; offset++) {
    const ranges = [{ firstOffset: offset, lastOffset: offset, type: accept }];
    worker.send({ acknowledgements: [{ topicId: idOf(topic), partition: 0, ranges }] });
    await cluster.sim.runFor(1);
  }
  await cluster.sim.runUntil(() => worker.responses.length === 100, 50);
  expect(write.mock.calls.length).toBeLessThanOrEqual(12);
  const sinceMs = cluster.sim.nowMs;
  for (let offset = 100; offset < 120; offset++) await a.acknowledge([[offset, offset, accept]]);
  expect(cluster.sim.nowMs - sinceMs).toBeLessThan(150);
});

test('dead letters wait for their topic, and a new leader writes them without any member', async () => {
  await startGroup();
  await configure({ 'errors.deadletterqueue.topic.name': 'dlq.jobs' });
  await produce(batch(250));
  const a = await KafkaMember.connect('a');
  await a.take(250);
  await a.take(1, {}, [0, 249, reject]);
  expect(progress()).toMatchObject({ lag: 250, awaitingDeadLetter: 250, dead: 0 });
  expect(leader().partitions[0]?.deadLetterProblem).toContain('it is missing');
  await restart();
  await cluster.createTopic('dlq.jobs', 1, 1, { 'errors.deadletterqueue.group.enable': 'true' });
  await cluster.sim.runUntil(() => progress()?.dead === 250, 30_000);
  expect(cluster.logOf(1, 'dlq.jobs')?.logEndOffset).toBe(250);
});

test('markers, aborted batches and deleted records are finished without a delivery', async () => {
  await startGroup();
  await configure({ 'share.isolation.level': 'read_committed' });
  const a = await KafkaMember.connect('a');
  for (const [producerId, outcome] of (['abort', 'commit'] as const).entries()) {
    const producer = { producerId, producerEpoch: 0 };
    const records = [{ key: null, value: null, timestampMs: 1 }];
    const bytes = encodeBatch({ ...producer, baseSequence: 0, isTransactional: true, records });
    partition().append(bytes, true, partition().prepareVerification(bytes));
    expect(await a.take(10)).toBe('');
    partition().appendMarkers([{ ...producer, outcome, coordinatorEpoch: 0 }]);
  }
  expect(await a.take(10)).toBe('2');
  expect(progress()).toMatchObject({ lag: 1 });
  await produce(batch(10));
  expect(await a.take(2)).toBe('4-5');
  await a.acknowledge([[4, 5, release]]);
  await cluster.sim.complete(partition().deleteRecordsBefore(10));
  expect(await a.take(10, {}, [2, 2, accept])).toBe('10-13');
  expect(leader().counters.lostToRetention).toBe(6);
});

test('an idle leader notices a reset, and a re-created topic has new state', async () => {
  await startGroup();
  await produce(batch(5));
  const a = await KafkaMember.connect('a');
  await a.take(5);
  await a.acknowledge([[0, 4, accept]]);
  await heartbeat(-1);
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, startOffset: 3 }] }];
  await call(apis.alterShareGroupOffsets, 0, { groupId, topics });
  await heartbeat(0);
  expect(await (await streamMember('b')).take(5)).toBe('3-4');
  await call(apis.deleteTopics, 4, { topicNames: [topic], timeoutMs: 10_000 });
  await cluster.createTopic(topic, 1, 1);
  await produce(batch(2));
  expect(await a.take(5)).toBe('UNKNOWN_TOPIC_ID');
  expect(await (await streamMember('c')).take(5)).toBe('0-1');
});

test('after an unclean election, the records that reuse accepted offsets are delivered', async () => {
  await startGroup({ 'min.insync.replicas': 1 }, 3);
  await call(apis.deleteTopics, 4, { topicNames: [topic], timeoutMs: 10_000 });
  await cluster.createTopic(topic, 1, 2, { 'unclean.leader.election.enable': 'true' });
  const first = await cluster.untilLed(topic, 0);
  const append = async (count: number): Promise<void> => {
    const topics = [{ name: topic, partitions: [{ index: 0, records: batch(count) }] }];
    await call(apis.produce, 8, { acks: -1, timeoutMs: 10_000, topics }, await connect(leaderId()));
  };
  await append(2);
  const second = cluster.isrOf(topic, 0).find((id) => id !== first) as number;
  await cluster.sim.complete(cluster.closeBroker(second));
  await append(3);
  const a = await streamMember('a');
  expect(await a.take(10, { maxWaitMs: 10_000 })).toBe('0-4');
  expect(await a.acknowledge(0, 4, accept)).toBe('NONE');
  await cluster.sim.complete(cluster.closeBroker(first));
  cluster.crashBroker(second);
  await cluster.restartBroker(second);
  await cluster.untilLed(topic, 0);
  await append(6);
  expect(await (await streamMember('a')).take(10, { maxWaitMs: 10_000 })).toBe('2-7');
});
