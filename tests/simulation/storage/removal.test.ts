// Row 78: no single node can order a deletion.

import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { permit } from '../../../services/broker/src/log/testing/permit.ts';
import { DeletedRecords } from '../../../services/broker/src/replication/removal/deleted-records.ts';
import { RemovalDelay } from '../../../services/broker/src/replication/removal/removal-delay.ts';
import { Operator } from '../coordinators/operator.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { RunLog } from '../swarm/run-log.ts';

const settings = {
  'min.insync.replicas': 2,
  'log.retention.check.interval.ms': 1_000,
  'log.segment.delete.delay.ms': 0,
};
const values = ['a', 'b', 'c'];

async function withRecords(brokerConfig = {}, configs = {}): Promise<Operator> {
  const operator = await Operator.start(1, { ...settings, ...brokerConfig });
  await operator.create('t', [[1, 2, 3]], configs);
  for (const value of values) await operator.send('t', value);
  return operator;
}

function startsOf({ cluster }: Operator): (number | undefined)[] {
  return cluster.brokerIds.map((id) => cluster.logOf(id, 't')?.logStartOffset);
}

async function deleteBefore(operator: Operator, beforeOffset: number): Promise<void> {
  const deletion = [{ topic: 't', partition: 0, beforeOffset }];
  await operator.admin((admin) => admin.deleteRecords(deletion, { timeoutMs: 2_000 }).orThrow());
  await operator.cluster.sim.runFor(1_000);
}

test.each([1, 2])('the clock of broker %i deletes nothing, and two clocks delete on all replicas', async (id) => {
  const operator = await withRecords();
  const { cluster } = operator;
  cluster.node(`b${id}`).setWallOffset(8 * 86_400_000);
  expect(await cluster.untilCondition(id, 'removal-withheld')).toMatch(/t-0.*check the clock/);
  expect(startsOf(operator)).toEqual([0, 0, 0]);
  cluster.node(`b${3 - id}`).setWallOffset(8 * 86_400_000);
  await cluster.sim.runFor(5_000);
  expect(startsOf(operator)).toEqual([3, 3, 3]);
  expect(cluster.logOf(3, 't')?.sizeBytes).toBe(0);
  expect(cluster.broker(id).conditions).toEqual([]);
});

test('the retention of one broker applies only to the partitions that it stores alone', async () => {
  const operator = await withRecords();
  await operator.create('single', [[1]]);
  await operator.send('single', 'a');
  await operator.admin((admin) =>
    admin
      .incrementalAlterConfigs([{ resource: { type: 'broker', name: '1' }, set: { 'log.retention.ms': 1 } }])
      .orThrow(),
  );
  await operator.cluster.untilCondition(1, 'removal-withheld');
  expect(startsOf(operator)).toEqual([0, 0, 0]);
  expect(operator.cluster.logOf(1, 'single')?.logStartOffset).toBe(1);
});

test.each([1, 2])('a log start of broker %i that is not recorded is repaired instead of followed', async (id) => {
  const operator = await withRecords();
  const { cluster } = operator;
  await cluster.sim.complete(cluster.logOf(id, 't')?.lifecycle.deleteRecordsBefore(permit, 2) as Promise<void>);
  await operator.send('t', 'd');
  await cluster.sim.runFor(5_000);
  expect(startsOf(operator)).toEqual([0, 0, 0]);
  expect(await operator.read('t')).toEqual([...values, 'd']);
});

test('a deletion that only the leader has performed survives its restart', async () => {
  const operator = await withRecords();
  const { cluster } = operator;
  for (const id of [2, 3]) await cluster.sim.complete(cluster.closeBroker(id));
  await operator.admin((admin) => admin.deleteRecords([{ topic: 't', partition: 0, beforeOffset: 2 }]).orThrow());
  cluster.losePowerOfAll();
  await cluster.restartAll();
  await cluster.sim.runFor(5_000);
  expect(startsOf(operator)).toEqual([2, 2, 2]);
});

test('a follower outside the ISR does not make the leader doubt its log start', async () => {
  const operator = await withRecords({ 'min.insync.replicas': 1 });
  const { cluster } = operator;
  for (const id of [2, 3]) await cluster.sim.complete(cluster.closeBroker(id));
  await operator.send('t', 'd');
  await cluster.sim.complete(cluster.logOf(1, 't')?.lifecycle.deleteRecordsBefore(permit, 2) as Promise<void>);
  const { disk } = cluster.node('b2');
  cluster.crashBroker(2);
  cluster.sim.network.cut('b1', 'b2');
  await cluster.restartBroker(2);
  // The follower fetches, but cannot store the record that it needs to join the ISR.
  disk.fillUpAfter(0);
  cluster.sim.network.heal('b1', 'b2');
  await cluster.sim.runFor(1_000);
  expect([cluster.isrOf('t', 0), cluster.logOf(1, 't')?.damage]).toEqual([[1], undefined]);
});

describe('a deletion within a segment of an idle partition, on a full disk', () => {
  /** Retention is suspended, so that nothing but the deletion itself leads to another attempt. */
  async function withFullDisk(brokerId: number, replicas: number[]) {
    const lines: string[] = [];
    const log = new RunLog((line) => lines.push(line));
    const brokerConfig = { ...settings, 'log.retention.check.interval.ms': 3_600_000 };
    const cluster = await SimulatedCluster.start({ seed: 1, brokerConfig, logger: (name) => log.loggerOf(name) });
    const operator = new Operator(cluster);
    await operator.create('t', [replicas], { 'min.insync.replicas': '1' });
    for (const value of values) await operator.send('t', value);
    const { disk } = cluster.node(`b${brokerId}`);
    // Earlier deletions have used up the zeros at the end of the state.
    const state = '/data/t-0/log-state';
    disk.truncateFile(state, disk.contentOf(state).indexOf(0));
    disk.fillUpAfter(0);
    const countOf = (text: string) =>
      lines.filter((line) => line.includes(`b${brokerId}`) && line.includes(text)).length;
    return { operator, cluster, countOf, free: () => disk.fillUpAfter(Number.POSITIVE_INFINITY) };
  }

  test('is repeated by a follower until it has room, and is logged once', async () => {
    const { operator, cluster, countOf, free } = await withFullDisk(3, [1, 2, 3]);
    await expect(deleteBefore(operator, 2)).rejects.toThrow(/timed out|no response within/);
    await cluster.sim.runFor(20_000);
    expect(startsOf(operator)).toEqual([2, 2, 0]);
    free();
    await cluster.sim.runFor(10_000);
    expect([startsOf(operator), cluster.isrOf('t', 0).length, cluster.failures]).toEqual([[2, 2, 2], 3, []]);
    expect(['removing records', 'could not move the log start offset'].map(countOf)).toEqual([1, 1]);
    await deleteBefore(operator, 2);
  });

  test('is no longer repeated by a follower that has stopped', async () => {
    const { operator, cluster } = await withFullDisk(3, [1, 2, 3]);
    await expect(deleteBefore(operator, 2)).rejects.toThrow(/timed out|no response within/);
    const { lifecycle } = cluster.logOf(3, 't') ?? expect.unreachable();
    await cluster.sim.complete(cluster.closeBroker(3));
    using attempts = vi.spyOn(lifecycle, 'deleteRecordsBefore');
    await cluster.sim.runFor(10_000);
    expect([attempts.mock.calls.length, cluster.failures]).toEqual([0, []]);
  });

  test('fails on a leader, and succeeds when the request is repeated with room', async () => {
    const { operator, free } = await withFullDisk(1, [1]);
    await expect(deleteBefore(operator, 2)).rejects.toThrow(/the disk is full/);
    expect(await operator.read('t')).toEqual(values);
    free();
    await deleteBefore(operator, 2);
    expect(startsOf(operator)[0]).toBe(2);
  });
});

test('a failure to count the deleted records does not prevent their deletion', async () => {
  const operator = await withRecords();
  using survey = vi.spyOn(DeletedRecords.prototype, 'survey').mockRejectedValue(new Error('the read has failed'));
  await deleteBefore(operator, 2);
  expect([survey.mock.calls.length, startsOf(operator)]).toEqual([1, [2, 2, 2]]);
});

test('retention waits for the coordinators, and says so', async () => {
  const operator = await withRecords();
  const { cluster } = operator;
  for (const id of cluster.coordinatorIds) cluster.crashCoordinator(id);
  for (const id of cluster.brokerIds) cluster.node(`b${id}`).setWallOffset(8 * 86_400_000);
  await cluster.sim.runFor(3_000);
  expect(await cluster.untilCondition(1, 'removal-withheld')).toMatch('waits for the coordinators');
  for (const id of cluster.coordinatorIds) await cluster.restartCoordinator(id);
  await cluster.sim.runFor(8_000);
  expect(startsOf(operator)).toEqual([3, 3, 3]);
});

test.each([
  [1_000, /older state.*naru coordinator recover/],
  [-1, /t-0 .*neither assigns/],
])('outdated metadata deletes no replica, with metadata.backup.delay.ms=%i', async (delayMs, expected) => {
  const operator = await Operator.start(1, { ...settings, 'metadata.backup.delay.ms': delayMs }, 1);
  const { cluster } = operator;
  await operator.create('t', [[1]]);
  const copy = cluster.node('c1').disk.image();
  await operator.admin((admin) =>
    admin.alterPartitionReassignments([{ topic: 't', partition: 0, replicas: [1, 2, 3] }]).orThrow(),
  );
  await operator.send('t', 'a');
  await cluster.sim.runFor(3_000);
  cluster.losePowerOfAll();
  cluster.node('c1').disk.restore(copy);
  await cluster.restartCoordinator(1);
  cluster.restartLater(2);
  // The outdated coordinator passes the zxid that the broker has seen.
  await cluster.sim.runFor(60_000);
  expect(cluster.notices.join()).toMatch(expected);
  expect(cluster.brokers).toHaveLength(delayMs < 0 ? 1 : 0);
  expect(cluster.node('b2').disk.files().get('/data/t-0/00000000000000000000.log')).toBeGreaterThan(0);
});

describe.each([
  ['ahead', 8],
  ['behind', -8],
])('a broker whose clock is eight days %s', (_, days) => {
  const partition = { topic: 't', partition: 0 };

  test('expires no records, offsets, producers or transactional ids, even after a failover', async () => {
    const operator = await withRecords({
      'offsets.topic.num.partitions': 3,
      'offsets.retention.check.interval.ms': 1_000,
      'transaction.state.log.num.partitions': 3,
      'transaction.abort.timed.out.transaction.cleanup.interval.ms': 1_000,
    });
    const { cluster, client } = operator;
    await operator.create('stamped', [[1, 2, 3]], { 'message.timestamp.type': 'LogAppendTime' });
    const names: string[] = [];
    for (const offsetMs of [0, days * 86_400_000]) {
      cluster.node('b1').setWallOffset(offsetMs);
      // Consecutive names have different coordinators.
      for (const name of [0, 1, 2].map((i) => `${offsetMs}-${i}`)) {
        names.push(name);
        await operator.admin((admin) => admin.alterGroupOffsets(name, [{ ...partition, offset: 1n }]).orThrow());
        await operator.admin(async () => (await client.producer({ transactionalId: name }).transaction()).commit());
      }
    }
    await operator.send('stamped', 'a');
    await cluster.sim.runFor(5_000);
    expect
      .soft(await operator.admin((admin) => admin.describeProducers([{ ...partition, topic: 'stamped' }]).settled()))
      .toMatchObject([{ producers: [{}] }]);
    await cluster.sim.complete(cluster.closeBroker(1));
    await cluster.sim.runFor(5_000);
    expect.soft(cluster.logOf(2, 'stamped')?.logStartOffset).toBe(0);
    expect.soft(await operator.admin((admin) => admin.listGroups())).toHaveLength(names.length);
    expect.soft(await operator.admin((admin) => admin.listTransactions())).toHaveLength(names.length);
  });
});

test('one clock does not shorten min.compaction.lag.ms', async () => {
  const operator = await Operator.start(1, { ...settings, 'log.cleaner.backoff.ms': 500 });
  const { cluster } = operator;
  await operator.create('t', [[1, 2, 3]], {
    'cleanup.policy': 'compact',
    'min.compaction.lag.ms': '86400000',
    'segment.ms': '100',
  });
  const producer = operator.client.producer();
  for (const value of values) {
    await cluster.sim.complete(producer.send({ topic: 't', key: 'k', value }));
    await cluster.sim.runFor(500);
  }
  const sizeBytes = cluster.logOf(1, 't')?.sizeBytes;
  for (const id of [1, 2]) {
    expect(cluster.logOf(1, 't')?.sizeBytes).toBe(sizeBytes);
    cluster.node(`b${id}`).setWallOffset(2 * 86_400_000);
    await cluster.sim.runFor(5_000);
  }
  expect(cluster.logOf(1, 't')?.sizeBytes).toBeLessThan(sizeBytes ?? 0);
});

test.each([
  ['delete', 'compact'],
  ['compact', 'delete'],
])('log.cleanup.policy=%s on one broker removes nothing if the others have %s', async (own, others) => {
  const config = { ...settings, 'log.cleaner.backoff.ms': 500, 'log.cleanup.policy': others };
  const operator = await Operator.start(1, config);
  const { cluster } = operator;
  const set = { 'log.cleanup.policy': own };
  await operator.admin((admin) =>
    admin.incrementalAlterConfigs([{ resource: { type: 'broker', name: '1' }, set }]).orThrow(),
  );
  await operator.create('t', [[1, 2, 3]], { 'segment.ms': '100', 'retention.ms': own === 'delete' ? '1' : '-1' });
  const producer = operator.client.producer();
  for (const value of values) {
    await cluster.sim.complete(producer.send({ topic: 't', key: own === 'delete' ? value : 'k', value }));
    await cluster.sim.runFor(500);
  }
  await cluster.sim.runFor(10_000);
  expect(cluster.logOf(1, 't')?.config['cleanup.policy']).toEqual([own]);
  expect(await operator.read('t')).toEqual(values);
});

test.each([
  ['compact in their files', 'compact', [], 0],
  ['compact as a dynamic setting', 'delete', ['2', '3'], 0],
  ['delete', 'delete', [], 3],
])(
  'a broker with log.cleanup.policy=delete restarts alone, and the others have %s',
  async (_, policy, names, start) => {
    const operator = await withRecords(
      { 'log.cleanup.policy': policy, 'log.flush.offset.checkpoint.interval.ms': 1_000 },
      { 'cleanup.policy': 'delete' },
    );
    const { cluster } = operator;
    const policyOf = (name: string, value: string) => ({
      resource: { type: 'broker', name } as const,
      set: { 'log.cleanup.policy': value },
    });
    const topic = {
      resource: { type: 'topic', name: 't' } as const,
      set: { 'retention.ms': 60_000 },
      remove: ['cleanup.policy'],
    };
    for (const change of [policyOf('1', 'delete'), ...names.map((name) => policyOf(name, 'compact')), topic])
      await operator.admin((admin) => admin.incrementalAlterConfigs([change]).orThrow());
    // Saves the high watermark, because only committed records expire.
    await cluster.sim.runFor(10_000);
    for (const id of cluster.brokerIds) cluster.crashBroker(id);
    await cluster.sim.runFor(60_000);
    await cluster.restartBroker(1);
    await cluster.sim.runFor(5_000);
    expect(cluster.logOf(1, 't')?.logStartOffset).toBe(start);
  },
);

test('DeleteRecords times out while the deletion cannot be recorded', async () => {
  const operator = await withRecords();
  for (const id of operator.cluster.coordinatorIds) operator.cluster.crashCoordinator(id);
  const deletion = operator.admin((admin) =>
    admin.deleteRecords([{ topic: 't', partition: 0, beforeOffset: 2 }], { timeoutMs: 1_000 }).orThrow(),
  );
  await expect(deletion).rejects.toThrow(/timed out|no response within/);
  expect(startsOf(operator)).toEqual([0, 0, 0]);
});

test('a follower behind an unrecorded log start quarantines its records, as soon as its disk has room', async () => {
  const operator = await withRecords({ 'min.insync.replicas': 1 });
  const { cluster } = operator;
  for (const id of [2, 3]) await cluster.sim.complete(cluster.closeBroker(id));
  for (const value of values) await operator.send('t', value);
  await cluster.sim.complete(cluster.logOf(1, 't')?.lifecycle.deleteRecordsBefore(permit, 5) as Promise<void>);
  const { disk } = cluster.node('b2');
  cluster.crashBroker(2);
  cluster.sim.network.cut('b1', 'b2');
  await cluster.restartBroker(2);
  const { sizeBytes } = cluster.logOf(2, 't') ?? {};
  disk.fillUpAfter(10);
  cluster.sim.network.heal('b1', 'b2');
  expect(await cluster.untilCondition(2, 'removal-withheld')).toMatch(/t-0.*quarantine.*free/);
  disk.fillUpAfter(Number.POSITIVE_INFINITY);
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).includes(2));
  expect([...disk.files()].filter(([path]) => /-stray.*log$/.test(path))).toEqual([[expect.any(String), sizeBytes]]);
});

test('after an unclean election below a recorded deletion, the replicas keep the new records', async () => {
  const operator = await withRecords({ 'min.insync.replicas': 1, 'unclean.leader.election.enable': true });
  const { cluster } = operator;
  cluster.crashBroker(3);
  for (const value of ['lost', 'lost', 'lost']) await operator.send('t', value);
  await operator.admin((admin) => admin.deleteRecords([{ topic: 't', partition: 0, beforeOffset: 5n }]).orThrow());
  for (const id of [1, 2]) cluster.crashBroker(id);
  await cluster.restartBroker(3);
  for (const value of ['d', 'e', 'f', 'g']) await operator.send('t', value);
  for (const id of [1, 2]) await cluster.restartBroker(id);
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).length === 3);
  await cluster.sim.runFor(2_000);
  expect(startsOf(operator)).toEqual([3, 3, 3]);
});

test('a deletion that a truncation has overtaken spares the new records at its offsets', async () => {
  const operator = await withRecords({ 'min.insync.replicas': 1, 'unclean.leader.election.enable': true });
  const { cluster, client } = operator;
  cluster.crashBroker(3);
  for (const value of ['lost', 'lost', 'lost']) await operator.send('t', value);
  // A round of the backup holds the deletion back like this.
  const round = Promise.withResolvers<void>();
  const wait = vi.spyOn(RemovalDelay.prototype, 'wait').mockReturnValueOnce(round.promise);
  onTestFinished(() => wait.mockRestore());
  const deletion = client
    .admin()
    .deleteRecords([{ topic: 't', partition: 0, beforeOffset: 5n }], { timeoutMs: 1_000 })
    .settled();
  await cluster.sim.complete(Promise.allSettled([deletion]));
  expect(wait.mock.calls[0]?.[0] === cluster.logOf(1, 't')).toBe(true);
  cluster.crashBroker(2);
  cluster.node('b1').pause();
  await cluster.restartBroker(3);
  for (const value of ['d', 'e', 'f', 'g']) await operator.send('t', value);
  cluster.node('b1').resume();
  await cluster.sim.runUntil(() => cluster.isrOf('t', 0).length === 2 && cluster.logOf(1, 't')?.logEndOffset === 7);
  round.resolve();
  await cluster.sim.runFor(100);
  expect(cluster.logOf(1, 't')?.logStartOffset).toBeLessThanOrEqual(3);
});

test.each([
  [Number.POSITIVE_INFINITY, 1],
  [500_000, 0],
])('a damaged log is fetched again, and with %d free bytes leaves %i in quarantine', async (freeBytes, count) => {
  const operator = await withRecords({ 'log.memory.bytes': 0 });
  const { cluster } = operator;
  const { disk } = cluster.node('b1');
  const path = '/data/t-0/00000000000000000000.log';
  await cluster.sim.complete(cluster.logOf(1, 't')?.flush() as Promise<void>);
  const intact = Buffer.from(disk.contentOf(path));
  disk.flipBit(path, 8 * intact.length - 9);
  disk.fillUpAfter(freeBytes);
  await cluster.sim.complete(Promise.allSettled([cluster.logOf(1, 't')?.read(2, 1, 3)]));
  await cluster.sim.runUntil(() => cluster.leaderOf('t', 0) === 2 && cluster.isrOf('t', 0).length === 3, 30_000);
  expect(Buffer.from(disk.contentOf(path))).toEqual(intact);
  expect([...disk.files().keys()].filter((name) => /-stray.*log$/.test(name))).toHaveLength(count);
});
