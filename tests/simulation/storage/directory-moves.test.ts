import { errorCodes } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { readAll } from '../workload.ts';
import { DisksStage, topic } from './disks-stage.ts';

const rate = 'replica.alter.log.dirs.io.max.bytes.per.second';

test.each(['naru', 'kafka'] as const)(
  '%s protocol: a leader moves under load and stays the leader',
  async (protocol) => {
    const stage = await DisksStage.start({ protocol });
    stage.produce(0);
    for (const path of ['/b', '/a', '/b']) {
      expect(await stage.move(0, `${path}/`)).toBeUndefined();
      await stage.until(() => stage.directoryOf(0) === path);
    }
    await stage.expectWhole();
    expect(stage.cluster.broker(1).replicas.leaderOf(topic, 0)).toEqual({ leaderId: 1, leaderEpoch: 0 });
    expect(stage.copiesOf(0)).toEqual(['/b/events-0']);
    expect(await stage.move(0, '/c')).toBe(errorCodes.LOG_DIR_NOT_FOUND);
    expect(await stage.move(0, '/b', 'later')).toBe(errorCodes.REPLICA_NOT_AVAILABLE);
    await stage.cluster.createTopic('later', 1, 3);
    await stage.until(() => stage.directoryOf(0, 'later') === '/b');
    stage.disk.volume('/a').fill();
    expect(await stage.move(0, '/a')).toBe(errorCodes.KAFKA_STORAGE_ERROR);
  },
);

test('a move is throttled, is described, can be cancelled, and is repeated after a restart', async () => {
  const stage = await DisksStage.start({ brokers: 1, protocol: 'kafka', config: { [rate]: 100_000 } });
  const { sim } = stage.cluster;
  await sim.complete(stage.client.producer().send({ topic, partition: 0, value: 'x'.repeat(500_000) }));
  await stage.move(0, '/b');
  await sim.runFor(3_000);
  const future = (await stage.describe())[1]?.replicas.find(({ isFuture }) => isFuture);
  expect(Math.abs((future?.sizeBytes ?? 0) - 300_000)).toBeLessThan(30_000);
  await stage.move(0, '/a');
  expect(stage.copiesOf(0)).toEqual(['/a/events-0']);
  await stage.move(0, '/b');
  await sim.complete(stage.cluster.closeBroker(1));
  await stage.restart();
  await stage.until(() => stage.directoryOf(0) === '/b');
  await stage.expectWhole();
  await stage.move(0, '/a');
  await sim.complete(stage.client.admin().deleteTopics([topic]).orThrow());
  await sim.runFor(1_000);
  expect(stage.copiesOf(0)).toEqual([]);
});

test('a replica can leave a full directory', async () => {
  const stage = await DisksStage.start({ brokers: 1 });
  stage.disk.volume('/a').fill();
  await stage.move(0, '/b');
  await stage.write(0);
  await stage.restart();
  await stage.expectWhole();
});

test('a log moves while it is rolled and compacted', async () => {
  const topicConfig = {
    'cleanup.policy': 'compact',
    'segment.ms': '10',
    'min.cleanable.dirty.ratio': '0',
    'file.delete.delay.ms': '20',
  };
  const stage = await DisksStage.start({ brokers: 1, config: { 'log.cleaner.backoff.ms': 5 } });
  const { cluster } = stage;
  await cluster.createTopic('table', 1, 1, topicConfig);
  const producer = stage.client.producer({ 'linger.ms': 0 });
  const latest = new Map<string, readonly [number, string]>();
  let isMoving = true;
  const writing = (async () => {
    for (let i = 0; isMoving; i++) {
      const key = `key ${i % 3 === 0 ? i : i % 5}`;
      const { offset } = await producer.send({ topic: 'table', key, value: `value ${i}` });
      latest.set(key, [Number(offset), `value ${i}`]);
    }
  })();
  await stage.until(() => latest.size > 10);
  for (const path of ['/b', '/a', '/b', '/a', '/b']) {
    await stage.move(0, path, 'table');
    await stage.until(() => stage.directoryOf(0, 'table') === path);
  }
  isMoving = false;
  await cluster.sim.complete(writing);
  cluster.losePowerOfBroker(1);
  await stage.restart();
  const values = await cluster.sim.complete(readAll(cluster, 'table', 0));
  expect([...latest.values()].filter(([offset, value]) => values.get(offset) !== value)).toEqual([]);
  expect(values.size).toBeLessThan(Math.max(...values.keys()));
});
