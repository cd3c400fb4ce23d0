import { Extraction, type SelectedPoint, verifyPoint } from '@naru/broker';
import { restoreCoordinator, restoreProgress } from '@naru/coordinator';
import { expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { Disaster } from './disaster.ts';

const seeds = testSeeds([1]);
const everywhere = [[1, 2, 3]];

async function extract({ sim }: Disaster, selected: SelectedPoint, topic: string, problems: string[] = []) {
  const extraction = new Extraction(selected, (problem) => problems.push(problem));
  const saved = selected.point.partitions.find((each) => each.topic === topic) ?? expect.unreachable();
  const batches = await sim.complete(Array.fromAsync(extraction.read(saved)));
  return batches.flat().map(({ offset, value }) => `${offset}=${Buffer.from(value ?? [])}`);
}

test.each(seeds)('a restore survives power losses and a failing store, and writes nothing there (%i)', async (seed) => {
  const disaster = await Disaster.start(seed, { 'log.cleaner.backoff.ms': 200 });
  const { operator, cluster, sim, bucket } = disaster;
  await operator.create('plain', everywhere);
  await operator.create('compacted', everywhere, { 'cleanup.policy': 'compact', 'segment.ms': '100' });
  await disaster.fill('compacted', 10);
  await disaster.fill('plain', 40);
  await operator.admin((admin) => admin.deleteRecords([{ topic: 'plain', partition: 0, beforeOffset: 17 }]).orThrow());
  await sim.runFor(3_000);
  const expected = [await disaster.read('plain'), await disaster.read('compacted')];
  expect(expected.map(({ length }) => length)).toEqual([183, 5]);
  const open = await sim.complete(operator.client.producer({ transactionalId: 'open' }).transaction());
  await sim.complete(open.send({ topic: 'plain', value: 'open' }));
  expect(await extract(disaster, await disaster.savePoint(), 'plain')).toEqual(expected[0]);
  const objects = new Map(bucket.objects);

  await disaster.restore();
  bucket.faults = { lostResponseRate: 0.1 };
  for (let kill = 0; kill < 12; kill++) {
    const until = sim.eventCount + sim.random.nextInt(700);
    await sim.runUntil(() => sim.eventCount >= until);
    const id = 1 + sim.random.nextInt(3);
    cluster.losePowerOfBroker(id);
    cluster.restartLater(id);
  }
  await disaster.untilServing();
  expect([await disaster.read('plain'), await disaster.read('compacted')]).toEqual(expected);
  await sim.runUntil(() => ['plain', 'compacted'].every((topic) => cluster.isrOf(topic, 0).length === 3));
  expect([1, 2, 3].map((id) => cluster.logOf(id, 'plain')?.logEndOffset)).toEqual([202, 202, 202]);
  await expect(disaster.savePoint()).rejects.toThrow('suspended');
  expect(bucket.objects).toEqual(objects);
});

test('a decided transaction commits, and no producer continues one across the restore', async () => {
  const disaster = await Disaster.start(1);
  const { operator, cluster, sim } = disaster;
  for (const topic of ['a', 'b']) await operator.create(topic, everywhere);
  const late = operator.client.producer({ transactionalId: 'late' });
  await sim.complete(late.initTransactions());
  const decided = await sim.complete(operator.client.producer({ transactionalId: 'decided' }).transaction());
  await sim.complete(decided.sendMany(['a', 'b'].map((topic) => ({ topic, value: 'decided' }))));
  const found = cluster.broker(1).replicas.find('b', '', 0);
  // The marker does not reach this partition before the point.
  if (found.kind === 'partition') found.partition.appendMarkers = () => ({ kind: 'not-leader' });
  await sim.complete(decided.commit());
  const selected = await disaster.savePoint();
  expect(selected.point.partitions.find(({ topic }) => topic === 'b')?.endOffset).toBe(1);
  expect(await extract(disaster, selected, 'b')).toEqual(['0=decided']);
  const survivor = await sim.complete(late.transaction());
  await sim.complete(survivor.send({ topic: 'a', value: 'lost half' }));

  await disaster.restore();
  await disaster.untilServing();
  const rest = survivor.send({ topic: 'b', value: 'second half' }).then(() => survivor.commit());
  await expect(
    sim.complete(
      rest.then(
        () => 'committed',
        () => 'failed',
      ),
      200_000,
    ),
  ).resolves.toBe('failed');
  expect([await disaster.read('a'), await disaster.read('b')]).toEqual([['0=decided'], ['0=decided']]);
  const known = await disaster.with(async (client) => client.admin().listTransactions());
  expect(known.map(({ transactionalId }) => transactionalId)).not.toContain('decided');
});

test('a transaction that began during the commit of its predecessor is aborted', async () => {
  const disaster = await Disaster.start(2);
  const { operator, cluster, sim } = disaster;
  await operator.create('orders', everywhere);
  const producer = operator.client.producer({ transactionalId: 't', lingerMs: 0 });
  await sim.complete(producer.transaction((transaction) => transaction.send({ topic: 'orders', value: 'committed' })));
  await sim.complete(producer.transaction().then((next) => next.send({ topic: 'orders', value: 'open' })));
  const states = cluster.brokers.flatMap(({ transactions }) => transactions.shards.map((s) => s.transactions.get('t')));
  expect(states).toMatchObject([{ ending: { status: 'prepare-commit' } }]);
  await disaster.savePoint();
  await disaster.restore();
  await disaster.untilServing();
  expect(await disaster.read('orders')).toEqual(['0=committed']);
});

test('a recovery from the brokers alone finds the backup again', async () => {
  const { operator, cluster, sim } = await Disaster.start(1);
  await sim.runFor(3_000);
  const { clusterId, backup } = cluster.broker(1).publisher.image;
  cluster.losePowerOfAll();
  cluster.node('c1').disk.replace();
  await operator.on(1, (client) => restoreCoordinator(client, { clusterId, brokers: [1, 2, 3] }));
  await cluster.restartAll();
  await sim.runFor(3_000);
  const status = await operator.admin((admin) => admin.describeBackup());
  expect(status).toMatchObject({ state: 'suspended', backupId: backup?.id, lastPoint: { name: backup?.point } });
});

test('a cluster on fewer brokers resumes the backup, and is restored again', async () => {
  const disaster = await Disaster.start(1);
  const { operator, cluster } = disaster;
  await operator.create('wide', everywhere);
  await operator.create('single', [[1]]);
  const transact = (value: string) =>
    disaster.with((client) =>
      client
        .producer({ transactionalId: 't' })
        .transaction((t) => t.sendMany(['wide', 'single'].map((topic) => ({ topic, value })))),
    );
  await transact('first');
  await disaster.savePoint();
  await expect(disaster.install()).rejects.toThrow('the target is not empty');
  cluster.crashCoordinator(1);
  await expect(disaster.install()).rejects.toThrow('/coordinator is not empty');

  await disaster.restore({ brokers: [2, 3] });
  await disaster.untilServing(2);
  await transact('second');
  await disaster.with((client) => client.admin().resumeBackup({ force: true }));
  await disaster.savePoint();
  expect(await disaster.install({ brokers: [2, 3] })).toBe(false);
  await disaster.restore({ brokers: [1] });
  await disaster.untilServing(1);
  await transact('third');
  for (const topic of ['wide', 'single'])
    expect(await disaster.read(topic)).toEqual(['0=first', '2=second', '4=third']);
});

test('a damaged object stops its brokers, and the other records can still be restored', async () => {
  const disaster = await Disaster.start(1);
  const { operator, cluster, sim, bucket } = disaster;
  await operator.create('harmed', everywhere);
  await disaster.fill('harmed', 6);
  const selected = await disaster.savePoint();
  bucket.damage([...bucket.objects.keys()].find((key) => key.endsWith('.data')) as string, 70);
  const problems: string[] = [];
  expect(await extract(disaster, selected, 'harmed', problems)).toHaveLength(20);
  expect(problems).toEqual([expect.stringMatching(/^harmed-0, offsets \d+ to \d+: .* is damaged/)]);
  expect(await sim.complete(verifyPoint(selected, 'records'))).toEqual(problems);

  await disaster.restore();
  await sim.runUntil(() => cluster.failures.length === 3);
  for (const { message } of cluster.failures.splice(0)) expect(message).toContain(problems[0]);
  expect((await operator.on(1, restoreProgress)).brokers.map(({ hasFailed }) => hasFailed)).toEqual([true, true, true]);
  await disaster.restore({ excluded: ['harm*'] });
  await disaster.untilServing();
  await disaster.with((client) => client.producer().send({ topic: 'harmed', value: 'new' }));
  expect(await disaster.read('harmed')).toEqual(['30=new']);
});

test('a restore can complete without a broker that cannot reach the store, which then follows', async () => {
  const disaster = await Disaster.start(1);
  const { operator, cluster, sim, bucket } = disaster;
  await operator.create('orders', everywhere);
  await disaster.fill('orders', 2);
  await disaster.savePoint();
  bucket.faultsOf.set('b3', { outage: 'refuse' });
  await disaster.restore();
  await sim.runFor(8_000);
  expect(cluster.brokers).toEqual([]);
  expect(cluster.notices.join()).toMatch(/restoring point .* retrying: .* refused/);
  await operator.on(1, (client) => restoreCoordinator(client, { lostBrokers: [3] }));
  await disaster.untilServing();
  await sim.runUntil(() => cluster.isrOf('orders', 0).length === 3);
  expect(await disaster.read('orders')).toHaveLength(10);
});

test.each([
  { outcome: 'removes the throttles of a reassignment', replicas: '0:2', remains: false },
  { outcome: 'keeps a throttle of all replicas', replicas: '*', remains: true },
])('a restore $outcome', async ({ replicas, remains }) => {
  const disaster = await Disaster.start(1);
  const { operator, cluster } = disaster;
  const list = { 'follower.replication.throttled.replicas': replicas };
  const rate = { 'follower.replication.throttled.rate': '1000' };
  const retention = { 'retention.ms': '3600000' };
  await operator.create('orders', everywhere, {
    ...list,
    ...retention,
    'leader.replication.throttled.replicas': '0:1',
  });
  const set = { ...rate, 'replica.alter.log.dirs.io.max.bytes.per.second': '1000' };
  const alterations = ['2', ''].map((name) => ({ resource: { type: 'broker' as const, name }, set }));
  await operator.admin((admin) => admin.incrementalAlterConfigs(alterations).orThrow());
  await disaster.savePoint();
  await disaster.restore();
  await disaster.untilServing();
  const { topics, brokerConfigs } = cluster.broker(2).publisher.image;
  expect(Object.fromEntries(topics.get('orders')?.config ?? [])).toEqual({ ...retention, ...(remains && list) });
  expect(Object.fromEntries(brokerConfigs.get('2') ?? [])).toEqual(remains ? rate : {});
  expect(Object.fromEntries(brokerConfigs.get('<default>') ?? [])).toEqual(set);
});
