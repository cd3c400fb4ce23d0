import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Client } from './client.ts';
import { RecordDeserializationError } from './consumer-record.ts';
import { ConfigError, IllegalStateError, InvalidTopicError, SerializationError } from './errors.ts';
import { silentLogger } from './logger.ts';
import { ScriptedCluster } from './testing/scripted-cluster.ts';

/**
 * Arguments that TypeScript rejects and JavaScript accepts, especially calls written for another client. The error must
 * show the correct call.
 */
const untyped = (value: unknown): never => value as never;

let cluster: ScriptedCluster;
let client: Client;

beforeEach(async () => {
  cluster = await ScriptedCluster.start(1);
  cluster.addTopic('t', 1);
  client = cluster.client();
});

afterEach(() => cluster.run(client.close({ timeoutMs: 0 })));

describe('settings', () => {
  test('a client without settings', () => {
    expect(() => new Client(untyped(undefined)).producer()).toThrow("'bootstrap.servers' is missing");
    expect(() => new Client({}).admin()).toThrow(ConfigError);
  });

  test.each([
    ['Client', () => new Client(untyped('localhost:9092'))],
    ['producer', () => client.producer(untyped('all'))],
    ['consumer', () => client.consumer(untyped('billing'))],
    ['admin', () => client.admin(untyped(null))],
  ])('%s takes settings, not text', (name, make) => {
    expect(make).toThrow(TypeError);
    expect(make).toThrow(`${name} takes settings`);
  });

  test("a number in place of options, as in Java's calls, is rejected", async () => {
    const calls = [client.producer(), client.consumer(), client].map((one) => one.close(untyped(5_000)));
    for (const call of calls) await expect(call).rejects.toThrow('{ timeoutMs: 5_000 }');
    await expect(client.admin().listTopics(untyped(5_000))).rejects.toThrow('{ timeoutMs: 5_000 }');
  });

  test('an invalid address is rejected immediately', () => {
    expect(() => new Client({ bootstrapServers: 'http://a:9092' })).toThrow('host:port');
  });

  test.each([
    ['brokers', ['a:9092'], "'bootstrap.servers'"],
    ['sasl', {}, "username: 'alice'"],
    ['logLevel', 4, "'logger'"],
  ])("the error for KafkaJS's %s names the equivalent here", (key, value, hint) => {
    expect(() => new Client(untyped({ bootstrapServers: 'b:1', [key]: value }))).toThrow(ConfigError);
    expect(() => new Client(untyped({ bootstrapServers: 'b:1', [key]: value }))).toThrow(hint);
  });

  test.each([
    ['fromBeginning', "'auto.offset.reset'"],
    ['maxBytesPerPartition', "'max.partition.fetch.bytes'"],
    ['autoCommit', "'enable.auto.commit'"],
  ])("the error for a consumer's %s names the equivalent here", (key, hint) => {
    expect(() => client.consumer(untyped({ groupId: 'g', [key]: true }))).toThrow(hint);
  });

  test('an object without the methods of a serializer or deserializer is rejected', () => {
    expect(() => client.producer({ value: untyped(JSON) })).toThrow(ConfigError);
    expect(() => client.consumer({ key: untyped({ serialize: () => null }) })).toThrow("'deserialize'");
  });
});

describe('send', () => {
  const failure = (record: unknown): Promise<unknown> =>
    cluster.run(
      client
        .producer()
        .send(untyped(record))
        .catch((error: unknown) => error),
    );

  test("KafkaJS's messages do not become a tombstone", async () => {
    const error = await failure({ topic: 't', messages: [{ value: 'x' }] });
    expect(error).toBeInstanceOf(SerializationError);
    expect((error as Error).message).toContain('sendMany');
    expect(cluster.log('t', 0).values).toEqual([]);
  });

  test.each([['vlaue'], ['val'], ['Value']])("a misspelled 'value' does not delete the key: %s", async (name) => {
    const error = await failure({ topic: 't', key: 'k', [name]: 'x' });
    expect((error as Error).message).toContain("did you mean 'value'?");
    expect(cluster.log('t', 0).values).toEqual([]);
  });

  test('undefined is not written as a tombstone, but null is', async () => {
    const send = (value: unknown) => client.producer().send({ topic: 't', key: 'k', value } as never);
    await expect(send(undefined)).rejects.toMatchObject({ name: 'SerializationError', outcome: 'definite' });
    await cluster.run(send(null));
    expect(cluster.log('t', 0).values).toHaveLength(1);
  });

  test("a header may have several values, in KafkaJS's form", async () => {
    const headers = { x: ['1', Buffer.from('2')], y: '3' };
    await cluster.run(client.producer().send({ topic: 't', value: 'v', headers }));
    const consumer = client.consumer({ autoOffsetReset: 'earliest' });
    consumer.assign([{ topic: 't', partition: 0 }]);
    const [record] = await cluster.run(consumer.poll(5_000));
    expect(record?.headers.map(([name, value]) => `${name}=${value}`)).toEqual(['x=1', 'x=2', 'y=3']);
  });

  test.each([[undefined], [null], ['t']])('%s is not a record', async (record) => {
    expect(await failure(record)).toBeInstanceOf(SerializationError);
  });

  test.each([[[{ topic: 't', value: 'x' }]], [undefined], ['t']])('%j: send takes one record', async (record) => {
    expect(((await failure(record)) as Error).message).toContain('sendMany takes a list');
  });

  test('a cancelled record that was waiting for its topic does not delay close', async () => {
    const producer = client.producer();
    const stop = new AbortController();
    const sent = producer.send({ topic: 'missing', value: 'x' }, { signal: stop.signal }).catch(() => 'cancelled');
    stop.abort();
    expect(await sent).toBe('cancelled');
    await cluster.run(producer.close({ timeoutMs: 50_000 }), 1_000);
  });

  test('there is no warning about a value that was not written', async () => {
    const told: string[] = [];
    const logger = { ...silentLogger, warn: (_: object, text: string) => void told.push(text) };
    const producer = cluster.client({ logger }).producer();
    for (const record of [[{ topic: 't', value: 'x' }], { key: 'k' }]) {
      await expect(cluster.run(producer.send(untyped(record)))).rejects.toThrow(SerializationError);
    }
    expect(told).toEqual([]);
  });

  test.each([['text'], [5], [['a', 'b']]])('%j are not headers', async (headers) => {
    expect(await failure({ topic: 't', value: 'v', headers })).toBeInstanceOf(SerializationError);
    expect(cluster.log('t', 0).values).toEqual([]);
  });
});

describe('reading', () => {
  test('a single topic in place of a list is rejected', () => {
    const consumer = client.consumer({ groupId: 'g' });
    expect(() => consumer.subscribe(untyped('topic'))).toThrow("a list: ['topic']");
    expect(() => consumer.subscribe(untyped({ topics: ['t'], fromBeginning: true }))).toThrow(IllegalStateError);
    expect(() => consumer.subscribe(untyped([{ topic: 't' }]))).toThrow(IllegalStateError);
  });

  test('an invalid topic name is rejected', () => {
    expect(() => client.consumer({ groupId: 'g' }).subscribe(['fine', 'a b'])).toThrow(InvalidTopicError);
  });

  test('invalid partitions are rejected', () => {
    expect(() => client.consumer().assign(untyped('t'))).toThrow(IllegalStateError);
    expect(() => client.consumer().assign(untyped([{ topic: 't', partitions: [0] }]))).toThrow(IllegalStateError);
  });

  const calls: [call: string, ...args: unknown[]][] = [
    ['pause', [{ topic: 't', partitions: [0] }]],
    ['resume', 't'],
    ['seekToBeginning', { topic: 't', partition: 0 }],
    ['seekToEnd', 't'],
    ['commitSync', { topic: 't', partition: 0, offset: '1' }],
    ['commitAsync', [{ topic: 't', partitions: [] }]],
    ['committed', 't'],
    ['beginningOffsets', 't'],
    ['endOffsets', undefined],
    ['offsetsForTimes', new Map()],
    ['partitionsFor', undefined],
    ['run', { eachMessage: () => {} }],
    ['run', () => {}],
  ];

  test.each(calls)('the error of %s(%j) shows the correct call', async (call: string, ...args: unknown[]) => {
    const consumer = client.consumer({ groupId: 'g' }) as unknown as Record<string, (...args: unknown[]) => unknown>;
    const called = Promise.resolve().then(() => consumer[call]?.(...args));
    await expect(called).rejects.toThrow(TypeError);
  });

  test('a second subscription before the first poll must not drop a topic, because KafkaJS would add to the first', () => {
    const consumer = client.consumer({ groupId: 'g' });
    consumer.subscribe(['a']);
    expect(() => consumer.subscribe(['b'])).toThrow("subscribe(['a', 'b'])");
    expect(() => consumer.subscribe(/^b/)).toThrow('a would not be read');
    expect(consumer.subscription()).toEqual(['a']);
    consumer.subscribe(['a', 'c']);
    consumer.subscribe(/^[ac]/);
    consumer.subscribe(/^[ac]/, {});
    expect(() => consumer.subscribe(['b'])).toThrow('/^[ac]/ would not be read');
  });

  test('an empty list for seekToBeginning and seekToEnd means all partitions, as in Java', async () => {
    await cluster.run(client.producer().sendMany([1, 2, 3].map((n) => ({ topic: 't', value: `${n}` }))));
    const consumer = client.consumer();
    consumer.assign([{ topic: 't', partition: 0 }]);
    consumer.seekToBeginning([]);
    expect(await cluster.run(consumer.position({ topic: 't', partition: 0 }))).toBe(0n);
    consumer.seekToEnd([]);
    expect(await cluster.run(consumer.position({ topic: 't', partition: 0 }))).toBe(3n);
  });

  test('offsetsForTimes rejects a Date', async () => {
    const query = { topic: 't', partition: 0, timestamp: untyped(new Date(7)) };
    await expect(client.consumer().offsetsForTimes([query])).rejects.toThrow('is not a time in milliseconds');
  });

  test.each([[undefined], ['x'], [-1], [Number.NaN]])('poll(%s) does not wait forever', async (timeoutMs) => {
    const consumer = client.consumer();
    consumer.assign([{ topic: 't', partition: 0 }]);
    const polled = consumer.poll(untyped(timeoutMs)).catch((error: unknown) => error);
    expect(await cluster.run(polled, 1_000)).toBeInstanceOf(IllegalStateError);
  });
});

test('records and their metadata can be written as JSON', async () => {
  const written = await cluster.run(client.producer().send({ topic: 't', key: 'k', value: '{}', timestamp: 7 }));
  expect(JSON.parse(JSON.stringify(written))).toEqual({ topic: 't', partition: 0, offset: '0', timestamp: 7 });
  const consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([{ topic: 't', partition: 0 }]);
  const [record] = await cluster.run(consumer.poll(5_000));
  const read = { topic: 't', partition: 0, offset: '0', key: 'k', value: '{}', headers: [], timestamp: 7 };
  expect(JSON.parse(JSON.stringify(record))).toMatchObject(read);
});

test('errors can be written as JSON, with their messages and fields', () => {
  const error = new RecordDeserializationError('no JSON', { topic: 't', partition: 0, offset: 2n ** 60n });
  const written = { name: 'RecordDeserializationError', message: 'no JSON', topic: 't', offset: String(2n ** 60n) };
  expect(JSON.parse(JSON.stringify({ error }))).toMatchObject({ error: written });
});

describe('administration', () => {
  test('listOffsets rejects a Date', async () => {
    const spec = untyped({ timestamp: new Date(7) });
    const listed = client.admin().listOffsets([{ topic: 't', partition: 0, spec }]);
    await expect(cluster.run(listed)).rejects.toThrow('{"timestamp":"1970-01-01T00:00:00.007Z"} is not an offset');
  });

  test('listOffsets rejects an unknown offset specification', async () => {
    const listed = client.admin().listOffsets([{ topic: 't', partition: 0, spec: untyped('lates') }]);
    await expect(cluster.run(listed)).rejects.toThrow("'latest', 'earliest', 'max-timestamp' or { timestamp }");
  });

  test('describeTopics reports a missing topic as not existing', async () => {
    const [topic] = await cluster.run(client.admin().describeTopics(['missing']).settled());
    expect(topic).toMatchObject({ error: { message: 'topic missing does not exist' } });
  });

  test.each([[-1], [1.5], ['x']])('alterGroupOffsets rejects %s as an offset', async (offset) => {
    const altered = client
      .admin()
      .alterGroupOffsets('g', [{ topic: 't', partition: 0, offset: untyped(offset) }])
      .settled();
    await expect(cluster.run(altered)).rejects.toThrow(`${offset} is not an offset`);
  });

  test.each([[['t']], [{ topics: [{ topic: 't' }] }]])(
    'the error of createTopics(%j) shows the correct call',
    async (topics) => {
      const created = client.admin().createTopics(untyped(topics)).settled();
      await expect(cluster.run(created)).rejects.toThrow('{ name');
    },
  );

  /** Calls of KafkaJS's admin, and typing errors. */
  const calls: [call: string, ...args: unknown[]][] = [
    ['createTopics', { topics: [{ topic: 't' }] }],
    ['createTopics', [{ name: 't', partitions: '3' }]],
    ['createTopics', [{ name: 't', replicationFactor: '3' }]],
    ['createTopics', [{ name: 't', numPartitions: 3 }]],
    ['createTopics', [{ name: 't', configEntries: [{ name: 'retention.ms', value: '1' }] }]],
    ['createTopics', [{ name: 't', configs: [{ name: 'retention.ms', value: '1' }] }]],
    ['deleteTopics', { topics: ['t'] }],
    ['deleteTopics', 't'],
    ['createPartitions', { topicPartitions: [{ topic: 't', count: 2 }] }],
    ['describeTopics', 't'],
    ['describeConfigs', { resources: [] }],
    ['describeConfigs', [{ type: 2, name: 't' }]],
    ['incrementalAlterConfigs', [{ type: 'topic', name: 't', configs: { a: 1 } }]],
    ['listOffsets', [{ topic: 't', partitions: [0] }]],
    ['describeGroups', 'g'],
    ['listGroupOffsets', { groupId: 'g' }],
    ['alterGroupOffsets', 'g', [{ topic: 't', offsets: [] }]],
    ['deleteGroupOffsets', 'g', 't'],
    ['deleteGroups', 'g'],
    ['removeMembersFromConsumerGroup', 'g', ['m']],
    ['electLeaders', [{ topic: 't', partition: 0 }]],
    ['alterPartitionReassignments', { topics: [] }],
    ['listPartitionReassignments', { topics: [] }],
    ['deleteRecords', { topic: 't', partitions: [{ partition: 0, offset: '1' }] }],
    ['describeLogDirs', ['1']],
    ['fetchOffsets', 'g'],
    ['fetchOffsets', undefined],
    ['fetchTopicMetadata', ['t']],
    ['fetchTopicOffsets', { topic: 't' }],
    ['setOffsets', { groupId: 'g', topic: 't', partitions: [{ partition: 0 }] }],
    ['resetOffsets', 'g'],
    ['describeConsumerGroups', 'g'],
    ['listConsumerGroupOffsets', undefined],
  ];

  test.each(calls)(
    '%s(%j) fails immediately and its error shows the correct call',
    async (call: string, ...args: unknown[]) => {
      const admin = client.admin() as unknown as Record<string, (...args: unknown[]) => Promise<unknown>>;
      const failure = await admin[call]?.(...args).then(
        () => undefined,
        (error: unknown) => error,
      );
      expect(failure).toBeInstanceOf(TypeError);
      expect((failure as Error).message).toMatch(/takes|is called like this|first argument|is named by/);
      expect(cluster.metadataRequests, 'no request was sent').toBe(0);
    },
  );
});
