import { expect, test } from 'vitest';
import { Client } from './client.ts';
import { parseConsumerConfig, parseProducerConfig } from './config.ts';
import { ConfigError } from './errors.ts';
import type { ClientLogger } from './logger.ts';

test("a properties file of Kafka's own clients can be used unless it requests unsupported features", () => {
  const file = {
    'client.dns.lookup': 'use_all_dns_ips',
    'connections.max.idle.ms': '540000',
    'security.protocol': 'PLAINTEXT',
    'transactional.id': '',
    'key.serializer': 'org.apache.kafka.common.serialization.StringSerializer',
    'partitioner.class': 'org.apache.kafka.clients.producer.RoundRobinPartitioner',
    'linger.ms': '7',
  };
  expect(parseProducerConfig({}, file)).toMatchObject({ 'linger.ms': 7, 'partitioner.class': 'round-robin' });
  expect(parseConsumerConfig({}, { allowAutoCreateTopics: false } as never)['max.poll.records']).toBe(500);
});

test.each([
  [{ 'sasl.mechanism': 'PLAIN' }, "without 'security.protocol' the client does not authenticate"],
  [{ sslTruststoreLocation: 'x' }, "without 'security.protocol' the connection is not encrypted"],
  [{ 'security.protocol': 'SASL_SSL' }, "set 'sasl.mechanism' to one of PLAIN, SCRAM"],
  [{ 'transaction.two.phase.commit.enable': 'true' }, 'two-phase commit of another system'],
  [{ transactionalId: 'a', acks: '1' }, 'with a transactional.id acks must be all'],
  [{ transactionalId: 'a', enableIdempotence: false }, 'enable.idempotence must be true'],
  [{ 'enable.gapless.guarantee': 'true' }, 'in a transaction'],
  [{ partitionerRackAware: true }, "no effect without 'client.rack'"],
  [{ 'interceptor.classes': 'x.Y' }, 'node:diagnostics_channel'],
  [{ 'partitioner.class': 'x.Y' }, 'it must be one of default'],
])('an unsupported feature is rejected with the reason: %j', (input, message) => {
  expect(() => parseProducerConfig({}, input as never)).toThrow(ConfigError);
  expect(() => parseProducerConfig({}, input as never)).toThrow(message);
});

test.each([
  [{ maxBlockMs: '9223372036854775807' }, { 'max.block.ms': Number.MAX_SAFE_INTEGER }],
  [{ 'metadata.max.age.ms': '9223372036854775807' }, { 'metadata.max.age.ms': Number.MAX_SAFE_INTEGER }],
  [
    { 'retry.backoff.ms': '0', 'reconnect.backoff.ms': 0 },
    { 'retry.backoff.ms': 0, 'reconnect.backoff.ms': 0 },
  ],
  [{ 'security.protocol': 'plaintext ', 'ssl.endpoint.identification.algorithm': 'https' }, {}],
  [{ 'security.protocol': 'PLAINTEXT', 'ssl.truststore.location': '/x', 'sasl.mechanism': 'GSSAPI' }, {}],
  [{ 'bootstrap.servers': 'PLAINTEXT://broker:9092', 'config.providers': '' }, {}],
])("values are accepted in the same forms as by Kafka's clients: %j", (input, expected) => {
  expect(parseProducerConfig({}, input as never)).toMatchObject(expected);
  const client = new Client({ 'bootstrap.servers': 'b:1' });
  expect(() => client.producer(input as never)).not.toThrow();
});

test('only producers have a transactional.id, and its timeout may be in a file for all clients', () => {
  const file = { 'transaction.timeout.ms': '5000' } as never;
  expect(parseConsumerConfig({}, file)).not.toHaveProperty('transaction.timeout.ms');
  expect(parseProducerConfig(file, {})['transaction.timeout.ms']).toBe(5_000);
  expect(() => parseConsumerConfig({}, { transactionalId: 'a' } as never)).toThrow(
    'client.producer({ transactionalId })',
  );
});

test('a transactional producer sends immediately, unless linger.ms is set', () => {
  const lingerOf = (input: object): number => parseProducerConfig({}, input)['linger.ms'];
  const transactionalId = 'a';
  expect([lingerOf({}), lingerOf({ transactionalId }), lingerOf({ transactionalId, lingerMs: 5 })]).toEqual([5, 0, 5]);
});

test('group.protocol may be in upper case, as GroupProtocol.CONSUMER.name() returns it', () => {
  expect(parseConsumerConfig({}, { groupProtocol: 'CONSUMER' })['group.protocol']).toBe('consumer');
});

test("all problems are reported together: KafkaJS's names, unknown names, invalid values, and invalid combinations", () => {
  const settings = {
    rackId: 'a',
    'sasl.mechanism': 'PLAIN',
    lingerMS: 5,
    retries: -1,
    enableIdempotence: true,
    acks: '1',
  };
  const parse = () => parseProducerConfig({}, settings as never);
  for (const part of ["'client.rack'", 'does not authenticate', "'linger.ms'", "'retries'", 'acks must be all']) {
    expect(parse).toThrow(part);
  }
  expect(parse).toThrow(/^5 settings cannot be used/);
});

test('settings without effect are logged once, when the client or its part is created', async () => {
  const told: unknown[] = [];
  const silent = (): void => {};
  const logger: ClientLogger = { debug: silent, info: silent, error: silent, warn: (fields) => told.push(fields) };
  const settings = { bootstrapServers: 'localhost:1', 'send.buffer.bytes': 1 };
  const client = new Client({ ...settings, logger });
  client.producer({ metadataMaxIdleMs: 1 } as never);
  await client.close();
  expect(told).toEqual([{ settings: ['send.buffer.bytes'] }, { settings: ['metadata.max.idle.ms'] }]);
});

test("a consumer does not ignore librdkafka's safeguards", () => {
  const parse = (input: object) => () => parseConsumerConfig({}, { groupId: 'g', ...input });
  expect(parse({ 'enable.auto.offset.store': false })).toThrow('acknowledgementMode');
  expect(parse({ 'topic.blacklist': '^secret' })).toThrow('exclude the topics');
  expect(parse({ 'enable.auto.offset.store': false, enableAutoCommit: false })).not.toThrow();
  expect(parse({ 'enable.auto.offset.store': true, 'enable.gapless.guarantee': true })).not.toThrow();
});
