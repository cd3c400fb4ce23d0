// Row 78: no single node can order a deletion.

import { expect, test } from 'vitest';
import { Operator } from '../coordinators/operator.ts';

const settings = {
  'min.insync.replicas': 2,
  'log.retention.check.interval.ms': 1_000,
  'log.segment.delete.delay.ms': 0,
};
const values = ['a', 'b', 'c'];

async function withRecords(): Promise<Operator> {
  const operator = await Operator.start(1, settings);
  await operator.create('t', [[1, 2, 3]]);
  for (const value of values) await operator.send('t', value);
  return operator;
}

function startsOf({ cluster }: Operator): (number | undefined)[] {
  return cluster.brokerIds.map((id) => cluster.logOf(id, 't')?.logStartOffset);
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
  await cluster.sim.complete(cluster.logOf(id, 't')?.lifecycle.deleteRecordsBefore(2) as Promise<void>);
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

test('retention waits for the coordinators, and says so', async () => {
  const operator = await withRecords();
  const { cluster } = operator;
  for (const id of cluster.coordinatorIds) cluster.crashCoordinator(id);
  for (const id of cluster.brokerIds) cluster.node(`b${id}`).setWallOffset(8 * 86_400_000);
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
