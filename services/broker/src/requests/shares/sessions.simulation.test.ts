import { apis } from '@naru/kafka-protocol';
import { afterEach, expect, test, vi } from 'vitest';
import { Acls, everythingBut } from '../../../../../tests/simulation/access/acls.ts';
import {
  batch,
  call,
  cluster,
  connect,
  idOf,
  produce,
  topic,
} from '../../../../../tests/simulation/kafka-wire/wire-world.ts';
import type { Partition } from '../../replication/partition.ts';
import {
  type Ack,
  configure,
  KafkaMember,
  leader,
  leaderId,
  startGroup,
  streamMember,
} from '../../shares/testing/share-world.ts';

afterEach(() => expect(cluster.failures).toEqual([]));

const [accept, release, renew] = [1, 2, 4];

test("bad acknowledgements, epochs and sessions receive Kafka's codes and change nothing", async () => {
  await startGroup({ 'group.share.max.share.sessions': 3 });
  await produce(batch(15));
  const [a, b, worker] = [await KafkaMember.connect('a'), await KafkaMember.connect('b'), await streamMember('w')];
  expect([await a.take(5), await b.take(5), await worker.take(5)]).toEqual(['0-4', '5-9', '10-14']);
  const state = leader().partitions[0]?.state;
  const before = [...(state?.ranges ?? [])];
  const malformed: Ack[] = [
    [0, 3, accept],
    [0, 0, accept],
    [4, 3, accept],
    [2, 3],
    [2, 4, 1, 1],
    [2, 2, 5],
    [2, 2, -1],
    [2, 2, renew],
    [2, Number.MAX_SAFE_INTEGER, accept],
  ];
  for (const ack of malformed) expect(await a.acknowledge([[0, 1, accept], ack]), `${ack}`).toBe('INVALID_REQUEST');
  expect(await a.acknowledge([[0, 5, accept]])).toBe('INVALID_RECORD_STATE');
  expect(await a.take(1, {}, [0, 1, accept], [7, 7, release])).toBe('INVALID_RECORD_STATE');
  expect(await a.take(1, {}, [0, 2, accept], [2, 3, accept])).toBe('INVALID_RECORD_STATE');
  for (const shareSessionEpoch of [a.epoch - 1, a.epoch + 1, 0, -2]) {
    expect(await a.acknowledge([[0, 4, accept]], { shareSessionEpoch })).toBe('INVALID_SHARE_SESSION_EPOCH');
  }
  for (const fields of [
    { shareSessionEpoch: 0 },
    { isRenewAck: true },
    { shareAcquireMode: 2 },
    { groupId: null },
    { memberId: 'm'.repeat(37) },
  ]) {
    expect(await a.take(1, fields, [0, 4, accept])).toBe('INVALID_REQUEST');
  }
  for (const memberId of ['c', 'w']) {
    expect(await a.take(1, { memberId, shareSessionEpoch: -1 })).toBe('SHARE_SESSION_NOT_FOUND');
  }
  expect(await (await KafkaMember.connect('c')).take(1)).toBe('SHARE_SESSION_LIMIT_REACHED');
  expect(await (await streamMember('c')).nextText()).toBe('SHARE_SESSION_LIMIT_REACHED');
  expect(await worker.acknowledge(9, 10, accept)).toBe('INVALID_RECORD_STATE');
  expect(await worker.acknowledge(10, Number.MAX_SAFE_INTEGER, accept)).toBe('INVALID_RECORD_STATE');
  expect(await worker.acknowledge(10, 10, release, 13 * 3_600_000)).toBe('INVALID_REQUEST');
  expect(await worker.acknowledge(10, 10, 9)).toBe('INVALID_REQUEST');
  await configure({ 'share.renew.acknowledge.enable': 'false' });
  expect(await worker.acknowledge(10, 10, renew)).toBe('INVALID_RECORD_STATE');
  expect(state?.ranges.map((range, i) => range === before[i])).toEqual([true, true, true]);
  expect(await a.take(5, {}, [0, 4, accept, release, release, accept, release])).toBe('1-2#2 4#2');

  expect(await worker.take(-1)).toBe('INVALID_REQUEST');
  const greedy = await streamMember('c');
  greedy.send({ added: [{ topicId: idOf(topic), topic: '', partitions: [...Array(2_000).keys()] }] });
  expect(await greedy.nextText()).toBe('SHARE_SESSION_NOT_FOUND');
  expect(leader().sessionsCount).toBe(2);
});

test('limits of a fetch, renewal, expiry, and the ends of a session', async () => {
  await startGroup({ 'group.share.record.lock.duration.ms': 3_000, 'group.share.delivery.count.limit': 10 });
  for (let i = 0; i < 6; i++) await produce(batch(4));
  const [a, b] = [await KafkaMember.connect('a'), await KafkaMember.connect('b')];
  expect(await a.take(10, { shareAcquireMode: 0, batchSize: 5 })).toBe('0-7 8-11');
  expect(await a.take(100, { maxBytes: 0 })).toBe('');
  expect(await a.take(100, { maxBytes: 1 }, [1, 11, accept])).toBe('12-15');
  const sinceMs = cluster.sim.nowMs;
  expect(await a.take(100, { minBytes: 5_000, maxWaitMs: 2_000 }, [13, 15, accept])).toBe('16-23');
  expect(cluster.sim.nowMs - sinceMs).toBeGreaterThanOrEqual(2_000);
  expect(await a.take(0, { isRenewAck: true, maxBytes: 0, maxWaitMs: 0 }, [0, 0, renew], [16, 23, accept])).toBe('');
  expect(await b.take(100, { maxWaitMs: 2_000 })).toBe('12#2');
  expect(await a.acknowledge([[12, 12, accept]])).toBe('INVALID_RECORD_STATE');

  const reopened = await KafkaMember.connect('a');
  expect(await reopened.take(1, { maxWaitMs: 0 })).toBe('');
  a.peer.connection.destroy();
  expect(await b.take(1)).toBe('');
  expect(await b.acknowledge([], { shareSessionEpoch: -1 })).toBe('NONE');
  expect(await reopened.take(100)).toBe('12#3');
  reopened.peer.connection.destroy();
  expect(await (await streamMember('w')).take(100)).toBe('0#2 12#4');
});

test('a fetch that waits for its minimum size counts all partitions, but reads only those that have changed', async () => {
  await startGroup();
  await produce(batch(100), 8, { partition: 1 });
  const reads = vi.spyOn(leader().find({ topicId: idOf(topic), partition: 1 }) as Partition, 'readNow');
  const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, batches: [] }));
  const fetch = { groupId: 'g', memberId: 'a', shareSessionEpoch: 0, topics: [{ topicId: idOf(topic), partitions }] };
  const minBytes = batch(100).length + 20 * batch(1).length;
  const peer = await connect(leaderId());
  const id = peer.send(apis.shareFetch, 2, { ...fetch, minBytes, maxRecords: 500, batchSize: 500, maxWaitMs: 20_000 });
  for (let count = 0; count < 20; count++) {
    await cluster.sim.runFor(20);
    expect(peer.answered).not.toContain(id);
    await produce(batch(1));
  }
  await cluster.sim.runFor(20);
  const results = peer.response(apis.shareFetch, 2, id)?.responses[0]?.partitions;
  expect(results?.map(({ acquiredRecords }) => acquiredRecords.at(-1)?.lastOffset)).toEqual([19, 99]);
  expect(reads.mock.calls.length).toBeLessThan(6);
});

test('waiting members take turns, and one record is announced to one idle member at a time', async () => {
  await startGroup();
  const members = [await streamMember('a'), await streamMember('b'), await streamMember('c')];
  for (const member of members) {
    member.demand(1, { maxWaitMs: 20_000 });
    await cluster.sim.runFor(100);
  }
  for (const [offset, member] of [...members, ...members].entries()) {
    await produce(batch(1));
    expect(await member.nextText()).toBe(`${offset}`);
    member.demand(offset < 3 ? 1 : 0, { maxWaitMs: 20_000 });
    await cluster.sim.runFor(100);
    for (const other of members) if (other.responses.pop()?.hasMore) other.demand(0, { maxWaitMs: 20_000 });
  }
  await cluster.sim.runFor(100);
  await produce(batch(1));
  const toldCount = () => members.filter(({ responses }) => responses[0]?.hasMore).length;
  await cluster.sim.runFor(10);
  expect(toldCount()).toBe(1);
  await cluster.sim.runFor(100);
  expect(toldCount()).toBe(3);
});

test('a follower names the leader and its address', async () => {
  await startGroup({}, 2);
  expect(await (await KafkaMember.connect('a', 3 - leaderId())).fetch({})).toMatchObject({
    responses: [{ partitions: [{ errorCode: 6, currentLeader: { leaderId: leaderId(), leaderEpoch: 0 } }] }],
    nodeEndpoints: [{ nodeId: leaderId(), ...cluster.addressOf(leaderId()) }],
  });
});

test('a permission that is revoked while a member waits withholds the next record', async () => {
  const authorizer = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer';
  await startGroup({ 'authorizer.class.name': authorizer, 'allow.everyone.if.no.acl.found': true });
  const acls = await Acls.create(cluster);
  for (const type of ['topic', 'group'] as const) {
    await acls.set(everythingBut([]));
    const member = await streamMember(type);
    await member.take(100);
    member.demand(1, { maxWaitMs: 20_000 });
    await acls.set(everythingBut([{ operation: 'read', type }]));
    await produce(batch(1));
    expect(await member.nextText()).toBe(`${type.toUpperCase()}_AUTHORIZATION_FAILED`);
  }
});

test('a fetch quota withholds records but not confirmations', async () => {
  await startGroup({ 'quota.window.num': 2 });
  for (let i = 0; i < 4; i++) await produce(batch(300));
  const ops = [{ key: 'consumer_byte_rate', value: 1_000, remove: false }];
  await call(apis.alterClientQuotas, 1, {
    entries: [{ entity: [{ entityType: 'user', entityName: null }], ops }],
    validateOnly: false,
  });
  const worker = await streamMember('w');
  expect(await worker.take(1_000)).toBe('0-299');
  expect(await worker.acknowledge(0, 299, accept)).toBe('NONE');
  expect(await worker.take(1_000)).toBe('');
  expect(await worker.take(1_000, { maxWaitMs: 10_000 })).toBe('300-599');
  await cluster.sim.runFor(10_000);
  const a = await KafkaMember.connect('a');
  expect(await a.take(1_000)).toBe('600-899');
  expect((await a.fetch({}, [600, 899, accept])).throttleTimeMs).toBeGreaterThan(1_000);
  expect(leader().counters).toMatchObject({ acquired: 900, accepted: 600 });
});
