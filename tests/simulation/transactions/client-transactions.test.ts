// The transactions of the SDK, against whole simulated brokers.
import { Client, type Producer, ProducerFencedError, type ProducerOptions, serdes } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { committedValues } from './transactional-client.ts';

const bootstrapServers = 'b1:9092,b2:9092,b3:9092';

async function start(seed: number): Promise<SimulatedCluster> {
  const cluster = await SimulatedCluster.start({
    seed,
    brokerConfig: { 'transaction.abort.timed.out.transaction.cleanup.interval.ms': 500 },
  });
  for (const topic of ['orders', 'payments']) {
    await cluster.createTopic(topic, 1, 3, { 'min.insync.replicas': '2' });
    await cluster.untilLed(topic, 0);
  }
  return cluster;
}

function producerOf(
  cluster: SimulatedCluster,
  options: ProducerOptions<string, string> = {},
): Producer<string, string> {
  const client = new Client({ bootstrapServers, runtime: cluster.client.runtime, logger: false });
  return client.producer<string, string>({ transactionalId: 'shop', ...options });
}

async function visible(cluster: SimulatedCluster): Promise<readonly string[]> {
  await cluster.sim.runFor(1_000);
  return [...(await committedValues(cluster, 'orders', 0)), ...(await committedValues(cluster, 'payments', 0))];
}

describe('transactions of the SDK', () => {
  test('commit when the function returns, and abort when it throws', async () => {
    const cluster = await start(1);
    const producer = producerOf(cluster);
    const write = (value: string, error?: Error): Promise<string> =>
      producer.transaction(async (transaction) => {
        await transaction.send({ topic: 'orders', value });
        void transaction.send({ topic: 'payments', value });
        if (error !== undefined) throw error;
        return value;
      });
    const work = async (): Promise<void> => {
      expect(await write('a')).toBe('a');
      await expect(write('b', new Error('sold out'))).rejects.toThrow('sold out');
      expect(await write('c')).toBe('c');
    };
    await cluster.sim.complete(work());
    expect(await visible(cluster)).toEqual(['a', 'c', 'a', 'c']);
  });

  test('a commit waits for all records of a sendMany that is not awaited', async () => {
    const cluster = await start(5);
    const values = Array.from({ length: 50 }, (_, i) => `${i}`);
    const work = producerOf(cluster).transaction((transaction) => {
      void transaction.sendMany(values.map((value) => ({ topic: 'orders', value })));
    });
    await cluster.sim.complete(work);
    expect(await visible(cluster)).toEqual(values);
  });

  test('nothing is committed if the source of a sendMany fails', async () => {
    const cluster = await start(6);
    async function* records() {
      yield { topic: 'orders', value: 'a' };
      throw new Error('the file is cut off');
    }
    const work = producerOf(cluster).transaction((transaction) => void transaction.sendMany(records()));
    await expect(cluster.sim.complete(work)).rejects.toThrow('the file is cut off');
    expect(await visible(cluster)).toEqual([]);
  });

  test('a loop of sends is asked to pause long before the buffer is full', async () => {
    const cluster = await start(7);
    const producer = producerOf(cluster);
    const record = { topic: 'orders', value: 'x'.repeat(200_000) };
    const work = producer.transaction(async (transaction) => {
      const send = (): boolean => transaction.send(record, () => {});
      await transaction.send(record);
      expect([send(), send()]).toEqual([true, false]);
      await producer.ready();
      expect(send()).toBe(true);
    });
    await cluster.sim.complete(work);
  });

  test('a program that is replaced cannot commit any more, and its open transaction is aborted', async () => {
    const cluster = await start(2);
    const [old, next] = [producerOf(cluster), producerOf(cluster)];
    const work = async (): Promise<void> => {
      const transaction = await old.transaction();
      await transaction.send({ topic: 'orders', value: 'old' });
      await next.transaction((other) => other.send({ topic: 'orders', value: 'next' }));
      await expect(transaction.commit()).rejects.toThrow("another producer has taken over the transactional.id 'shop'");
      await expect(old.transaction()).rejects.toThrow(ProducerFencedError);
    };
    await cluster.sim.complete(work());
    expect(await visible(cluster)).toEqual(['next']);
  });

  test('a transaction that takes longer than its timeout is aborted, and the error names the setting', async () => {
    const cluster = await start(3);
    const producer = producerOf(cluster, { transactionTimeoutMs: 1_000 });
    const work = producer.transaction(async (transaction) => {
      await transaction.send({ topic: 'orders', value: 'late' });
      await new Promise<void>((resolve) => cluster.sim.at(3_000, resolve));
    });
    await expect(cluster.sim.complete(work)).rejects.toThrow('longer than transaction.timeout.ms (1000)');
    expect(await visible(cluster)).toEqual([]);
  });

  test('a transaction is not aborted because the clocks of the brokers jump', async () => {
    const cluster = await start(4);
    const producer = producerOf(cluster);
    const work = producer.transaction(async (transaction) => {
      await transaction.send({ topic: 'orders', value: 'a' });
      for (const id of cluster.brokerIds) cluster.node(`b${id}`).setWallOffset(50 * 60_000);
      await new Promise<void>((resolve) => cluster.sim.at(3_000, resolve));
    });
    await cluster.sim.complete(work);
    expect(await visible(cluster)).toEqual(['a']);
  });
});

const count = 200;

/** Copies orders to payments. The handler fails occasionally. */
async function copy(cluster: SimulatedCluster, signal: AbortSignal): Promise<void> {
  const { sim } = cluster;
  const client = new Client({ bootstrapServers, runtime: cluster.client.runtime, logger: false });
  const consumer = client.consumer({
    groupId: 'copy',
    autoOffsetReset: 'earliest',
    enableAutoCommit: false,
    value: serdes.string(),
  });
  const exactlyOnce = client.producer<string, string>({ transactionalId: 'copy' });
  consumer.subscribe(['orders']);
  const retry = { attempts: Number.POSITIVE_INFINITY, backoffMs: 1 };
  await consumer.run({ exactlyOnce, signal, retry }, async ({ value }, { transaction, attempt }) => {
    void transaction.send({ topic: 'payments', value: value ?? '' });
    await new Promise<void>((resolve) => sim.at(10, resolve));
    if (attempt === 1 && sim.random.nextInt(20) === 0) throw new Error('a bug');
  });
  await client.close();
}

describe('run with exactlyOnce', () => {
  test.each([
    ['brokers are killed', 22, killSome],
    ['brokers are cut off', 23, cutSome],
  ] as const)('copies every record once although its handler fails and %s (seed %i)', async (_, seed, disturb) => {
    const cluster = await start(seed);
    const { sim } = cluster;
    const input = Array.from({ length: count }, (_, i) => `${i}`);
    const source = new Client({ bootstrapServers, runtime: cluster.client.runtime }).producer();
    await sim.complete(source.sendMany(input.map((value) => ({ topic: 'orders', value }))));
    const stop = new AbortController();
    const done = copy(cluster, stop.signal);
    while ((await committedValues(cluster, 'payments', 0)).length === 0) await sim.runFor(100);
    await disturb(cluster);
    for (let i = 0; i < 60 && (await committedValues(cluster, 'payments', 0)).length < count; i++)
      await sim.runFor(1_000);
    stop.abort();
    await sim.complete(done);
    expect(await committedValues(cluster, 'payments', 0)).toEqual(input);
  });
});

/**
 * A member that occasionally takes longer than `max.poll.interval.ms` for a record, and is replaced in the meantime.
 */
function slowMember(cluster: SimulatedCluster, transactionalId: string, groupProtocol: string): Client {
  const { sim } = cluster;
  const client = new Client({ bootstrapServers, runtime: cluster.client.runtime, logger: false });
  const consumer = client.consumer({
    groupId: 'copy',
    groupProtocol,
    autoOffsetReset: 'earliest',
    enableAutoCommit: false,
    maxPollIntervalMs: 1_500,
    value: serdes.string(),
  });
  consumer.subscribe(['orders']);
  const exactlyOnce = client.producer<string, string>({ transactionalId });
  void consumer.run({ exactlyOnce }, async ({ value }, { transaction }) => {
    void transaction.send({ topic: 'payments', value: value ?? '' });
    await new Promise<void>((resolve) => sim.at(sim.random.nextInt(40) === 0 ? 4_000 : 10, resolve));
  });
  return client;
}

test.each([
  ['classic', 31],
  ['consumer', 32],
])('a member that the group has replaced commits nothing (group.protocol=%s, seed %i)', async (protocol, seed) => {
  const cluster = await start(seed);
  const { sim } = cluster;
  const input = Array.from({ length: count }, (_, i) => i);
  const source = new Client({ bootstrapServers, runtime: cluster.client.runtime }).producer();
  await sim.complete(source.sendMany(input.map((i) => ({ topic: 'orders', value: `${i}` }))));
  const members = ['a', 'b', 'c'].map((id) => slowMember(cluster, id, protocol));
  for (let i = 0; i < 120 && (await committedValues(cluster, 'payments', 0)).length < count; i++)
    await sim.runFor(1_000);
  expect((await committedValues(cluster, 'payments', 0)).map(Number)).toEqual(input);
  await sim.complete(Promise.all(members.map((member) => member.close())));
});

async function killSome(cluster: SimulatedCluster): Promise<void> {
  for (let i = 0; i < 3; i++) {
    await cluster.sim.runFor(cluster.sim.random.nextInt(500));
    const id = 1 + cluster.sim.random.nextInt(3);
    cluster.crashBroker(id);
    await cluster.sim.runFor(500);
    await cluster.restartBroker(id);
  }
}

async function cutSome({ sim }: SimulatedCluster): Promise<void> {
  for (let i = 0; i < 4; i++) {
    await sim.runFor(sim.random.nextInt(500));
    const one = 1 + sim.random.nextInt(3);
    sim.network.cut(`b${one}`, sim.random.nextInt(2) === 0 ? `b${1 + (one % 3)}` : 'client');
    await sim.runFor(sim.random.nextInt(2_000));
    sim.network.healAll();
  }
}
