import { once } from 'node:events';
import { Client, type Consumer } from '@naru/client';
import { startCluster, type TestCluster } from '@naru/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ProcessingError, Streams, StreamsBuilder, serdes, type Topology } from '../../services/streams/src/index.ts';

let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  cluster = await startCluster({ brokers: 1 });
  client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
  await createTopics('visits');
});
afterAll(async () => {
  await client.close();
  await cluster.stop();
});

const text = { key: serdes.string(), value: serdes.string() };

function wordCount(input: string, output: string): Topology {
  const builder = new StreamsBuilder();
  builder
    .stream(input, text)
    .flatMapValues((line) => line.split(' '))
    .groupBy(({ value }) => value, text)
    .count({ store: 'words' })
    .toStream()
    .to(output);
  return builder.build();
}

async function createTopics(...names: readonly string[]): Promise<void> {
  const admin = client.admin();
  await admin.createTopics(names.map((name) => ({ name, partitions: 3, replicationFactor: 1 }))).orThrow();
}

async function write(topic: string, lines: readonly string[]): Promise<void> {
  const producer = client.producer();
  await Promise.all(lines.map((value, i) => producer.send({ topic, key: String(i), value })));
  await producer.close();
}

/** Reads counts until the last one of each word is as expected. */
async function expectCounts(topic: string, expected: Readonly<Record<string, bigint>>): Promise<void> {
  const consumer: Consumer<string, bigint> = client.consumer({
    key: serdes.string(),
    value: serdes.long(),
    autoOffsetReset: 'earliest',
  });
  consumer.assign([0, 1, 2].map((partition) => ({ topic, partition })));
  const counts: Record<string, bigint | null> = {};
  await expect
    .poll(
      async () => {
        for (const { key, value } of await consumer.poll(100)) counts[key as string] = value;
        return counts;
      },
      { timeout: 30_000, interval: 10 },
    )
    .toEqual(expected);
  await consumer.close();
}

test.each(['at_least_once', 'exactly_once_v2'] as const)(
  'instances take over tasks with their counts: %s',
  async (guarantee) => {
    const [input, output] = [`lines-${guarantee}`, `counts-${guarantee}`];
    await createTopics(input, output);
    const create = (): Streams =>
      new Streams(wordCount(input, output), {
        applicationId: `word-count-${guarantee}`,
        bootstrapServers: cluster.bootstrapServers,
        processingGuarantee: guarantee,
        commitInterval: 100,
      });
    await using first = create();
    await first.start();
    expect(first.state).toBe('running');
    await write(input, ['to be or not to be', 'be']);
    await expectCounts(output, { to: 2n, be: 3n, or: 1n, not: 1n });

    await using second = create();
    await second.start();
    await write(input, ['let it be']);
    await expectCounts(output, { to: 2n, be: 4n, or: 1n, not: 1n, let: 1n, it: 1n });

    await first.close();
    expect(first.state).toBe('closed');
    await write(input, ['or not']);
    await expectCounts(output, { to: 2n, be: 4n, or: 2n, not: 2n, let: 1n, it: 1n });
  },
);

test('an error of a function ends the application, with the name of the operator', async () => {
  await createTopics('orders');
  const builder = new StreamsBuilder();
  builder.stream('orders', text).forEach(() => {
    throw new Error('out of order');
  });
  await using app = new Streams(builder.build(), {
    applicationId: 'failing',
    bootstrapServers: cluster.bootstrapServers,
  });
  await app.start();
  const ended = expect(app.ended()).rejects.toThrow('KSTREAM-FOREACH-0000000001: out of order');
  await write('orders', ['one']);
  await ended;
  expect(app.state).toBe('failed');
});

test('an application does not start without its topics', async () => {
  const settings = { applicationId: 'early', bootstrapServers: cluster.bootstrapServers };
  await using app = new Streams(wordCount('nothing', 'counts'), settings);
  await expect(app.start()).rejects.toThrow('create the topics that the application reads: nothing');
});

test('worker threads share the tasks, serve queries and report their errors', async () => {
  const module = new URL('./threaded-topology.ts', import.meta.url);
  const options = {
    applicationId: 'threaded',
    bootstrapServers: cluster.bootstrapServers,
    threads: 2,
    logger: false,
  } as const;
  expect(() => new Streams(module, { ...options, onProcessingError: () => 'skip' })).toThrow('export it');
  expect(() => new Streams(wordCount('visits', 'counts'), options)).toThrow('needs the topology as a module');
  await using app = new Streams(module, options);
  await app.start();
  const ended = app.ended().catch((error) => error);
  const threadsSeen = async (): Promise<number> => {
    await write('visits', ['harmless', ...'111111111111']);
    return new Set(await Array.fromAsync(app.store('last').all(), ({ value }) => value)).size;
  };
  await expect.poll(threadsSeen, { timeout: 30_000, interval: 200 }).toBe(2);
  expect((await app.metrics()).filter(({ name }) => name === 'commit-total')).toHaveLength(2);
  await write('visits', ['fatal']);
  expect(await ended).toBeInstanceOf(ProcessingError);
  expect(await ended).toMatchObject({ operator: 'parse', cause: { name: 'SyntaxError' } });
});

test('a worker thread reads a record again that fails after the call of close', async () => {
  const settings = { applicationId: 'closing', bootstrapServers: cluster.bootstrapServers, logger: false } as const;
  const module = new URL('./threaded-topology.ts', import.meta.url);
  await using app = new Streams(module, { ...settings, consumer: { autoOffsetReset: 'latest' } });
  await app.start();
  const starts = await client.admin().listGroupOffsets('closing');
  const channel = new BroadcastChannel('blocked');
  const [[{ data: released }]] = await Promise.all([once(channel, 'message'), write('visits', ['blocking'])]);
  channel.close();
  const closed = app.close();
  Atomics.store(released, 0, 1);
  Atomics.notify(released, 0);
  await closed;
  const offsets = (await client.admin().listGroupOffsets('closing')).map(({ offset }) => offset);
  expect([app.state, starts.length, offsets]).toEqual(['closed', 3, starts.map(({ offset }) => offset)]);
});
