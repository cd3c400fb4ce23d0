// A new coordinator replays about as much as the live state, whatever its history. The tests count bytes.
import { Client, type Producer } from '@naru/client';
import { type Logger, silentLogger } from '@naru/observability';
import { expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';

const [offsets, states, schedules] = ['__consumer_offsets', '__transaction_state', '__naru_schedules'];
const [topic, groupId] = ['t', 'g'];
const minBytes = 4_096;
const small = { 'log.cleaner.state.min.bytes': minBytes, 'log.cleaner.backoff.ms': 1_000 };
/** Long enough for the passes that remove a batch, and later its marker. */
const quietMs = 30_000;

async function start(settings: Record<string, number>, partitions = 1) {
  const replayedBytes: number[] = [];
  const logger: Logger = {
    ...silentLogger,
    debug: ({ bytes }, message) => void (message.startsWith('replayed the log') && replayedBytes.push(Number(bytes))),
    child: () => logger,
  };
  const brokerConfig = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1, ...settings };
  const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, brokerConfig, logger: () => logger });
  await cluster.createTopic(topic, partitions, 3);
  const { sim, brokerIds } = cluster;
  const bootstrapServers = brokerIds.map((id) => `b${id}:9092`);
  const client = new Client({ bootstrapServers, runtime: cluster.client.runtime, logger: false });
  const run = <T>(promise: Promise<T>): Promise<T> => sim.complete(promise, 3_600_000);
  const at = (offset: number) =>
    Array.from({ length: partitions }, (_, partition) => ({ topic, partition, offset: BigInt(offset) }));
  const consumer = client.consumer({ groupId, enableAutoCommit: false });
  consumer.assign(at(0).map(({ partition }) => ({ topic, partition })));
  return {
    cluster,
    client,
    brokerConfig,
    run,
    at,
    admin: client.admin(),
    commit: (offset: number) => consumer.commitSync(at(offset)),
    commitIn: (producer: Producer, offset: number) =>
      producer.transaction((open) => open.sendOffsets(at(offset), { groupId })),
    committed: async () => (await run(client.admin().listGroupOffsets(groupId))).map(({ offset }) => Number(offset)),
    repeat: async (count: number, step: (i: number) => Promise<unknown>, pauseMs = 100) => {
      for (let i = 1; i <= count; i++) await run(step(i)).then(() => sim.runFor(pauseMs));
    },
    /** Kills the leader of a partition, and returns the size of the largest log that a successor has replayed. */
    failOver: async (name: string, partition = 0) => {
      replayedBytes.length = 0;
      cluster.crashBroker(cluster.leaderOf(name, partition) as number);
      await sim.runFor(5_000);
      expect(replayedBytes).not.toEqual([]);
      return Math.max(...replayedBytes);
    },
  };
}

test('offsets, with the default settings and without a pause', async () => {
  const { commit, committed, repeat, failOver } = await start({}, 60);
  // 3.5 MB in eight seconds, which is less than the backoff of the cleaner.
  await repeat(1_400, commit, 2);
  expect(await failOver(offsets)).toBeLessThan(1.7 * 2 ** 20);
  expect(await committed()).toEqual(Array(60).fill(1_400));
});

test('transactions, and the offsets and markers that they write', async () => {
  const { cluster, client, commitIn, committed, repeat, run, failOver } = await start(small);
  const producer = client.producer({ transactionalId: 'id' });
  await repeat(300, (i) => commitIn(producer, i));
  await cluster.sim.runFor(quietMs);
  const killed = cluster.leaderOf(states, 0) as number;
  expect(await failOver(states)).toBeLessThan(2 * minBytes);
  await cluster.restartBroker(killed);
  await cluster.sim.runFor(5_000);
  expect(await failOver(offsets)).toBeLessThan(2 * minBytes);
  expect(await committed()).toEqual([300]);
  await run(commitIn(producer, 301));
  expect(await committed()).toEqual([301]);
});

test('the progress of a queue', async () => {
  const { cluster, client, repeat, run, failOver } = await start(small);
  const done: string[] = [];
  const producer = client.producer();
  client.worker({ groupId, topics: [topic] }, async ({ value }) => void done.push(String(value)));
  await cluster.sim.runFor(5_000);
  await repeat(300, (i) => producer.send({ topic, value: `${i}` }));
  expect(cluster.logOf(1, offsets)?.logEndOffset).toBeGreaterThan(300);
  expect(await failOver(offsets)).toBeLessThan(2 * minBytes);
  await run(producer.send({ topic, value: 'last' }));
  await cluster.sim.runUntil(() => done.includes('last'));
  expect(done).toHaveLength(301);
});

test('scheduled records that were delivered, and large ones that were cancelled', async () => {
  const { cluster, client, admin, repeat, run, failOver } = await start(small);
  const producer = client.producer();
  const later = { delayMs: 86_400_000 };
  await run(producer.schedule({ topic, value: 'waits' }, { ...later, id: 'waits' }));
  await repeat(200, () => producer.schedule({ topic, value: 'soon' }, { delayMs: 500 }));
  await repeat(5, (i) => producer.schedule({ topic, value: Buffer.alloc(minBytes) }, { ...later, id: `${i}` }));
  await cluster.sim.runFor(quietMs);
  await repeat(5, (i) => producer.cancelScheduled(topic, `${i}`));
  await cluster.sim.runFor(2 * quietMs);
  const logs = [0, 1, 2].map((index) => cluster.broker(1).replicas.find(schedules, '', index));
  const partition = logs.findIndex((found) => found.kind === 'partition' && found.partition.highWatermark > 400);
  expect(await failOver(schedules, partition)).toBeLessThan(2 * minBytes);
  expect(await run(admin.listScheduledTopics())).toMatchObject([{ waiting: 1, lost: 0 }]);
  expect(cluster.logOf(cluster.leaderOf(topic, 0) as number, topic)?.logEndOffset).toBe(200);
});

test.each(['commit', 'abort'] as const)('an open transaction delays the cleaning until its %s', async (end) => {
  const { cluster, client, at, commit, admin, repeat, run, failOver } = await start(small);
  await run(commit(0));
  const open = await run(client.producer({ transactionalId: 'id' }).transaction());
  await run(open.sendOffsets(at(7), { groupId: 'other' }));
  await repeat(400, commit, 50);
  expect(cluster.logOf(1, offsets)?.segmentsCount).toBeLessThan(6);
  await run(open[end]());
  await cluster.sim.runFor(3_000);
  expect(await failOver(offsets)).toBeLessThan(2 * minBytes);
  expect(await run(admin.listGroupOffsets('other'))).toMatchObject(end === 'commit' ? [{ offset: 7n }] : []);
});

test('a replica that was away during a deletion takes over without the deleted offsets', async () => {
  const { cluster, client, admin, at, commit, commitIn, committed, repeat, run, failOver } = await start(small);
  const producer = client.producer({ transactionalId: 'id' });
  await run(commit(0));
  await run(admin.alterGroupOffsets('deleted', at(5)).orThrow());
  const { replicas } = cluster.broker(1).publisher.image.topics.get(offsets)?.partitions[0] ?? expect.unreachable();
  const away = replicas[1] as number;
  cluster.crashBroker(away);
  await run(admin.deleteGroups(['deleted']).orThrow());
  await repeat(150, (i) => commitIn(producer, i));
  await cluster.restartBroker(away);
  await cluster.sim.runFor(quietMs);
  expect(await failOver(offsets)).toBeLessThan(2 * minBytes);
  expect(cluster.leaderOf(offsets, 0)).toBe(away);
  expect([await committed(), await run(admin.listGroupOffsets('deleted'))]).toEqual([[150], []]);
});

test('a history from before the start of the brokers is cleaned without a further write', async () => {
  const stage = await start({ 'log.cleaner.state.min.bytes': 2 ** 30 });
  const { cluster, client, brokerConfig, commitIn, committed, repeat, run, failOver } = stage;
  const producer = client.producer({ transactionalId: 'id' });
  await repeat(200, (i) => commitIn(producer, i));
  expect(cluster.logOf(1, offsets)?.sizeBytes).toBeGreaterThan(8 * minBytes);
  Object.assign(brokerConfig, small);
  for (const id of cluster.brokerIds) {
    await run(cluster.closeBroker(id));
    cluster.crashBroker(id);
    await cluster.restartBroker(id);
    await cluster.sim.runFor(5_000);
  }
  await cluster.sim.runFor(quietMs);
  expect(await failOver(offsets)).toBeLessThan(2 * minBytes);
  expect(await committed()).toEqual([200]);
});
