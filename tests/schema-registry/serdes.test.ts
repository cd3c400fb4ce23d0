import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Client, serdes } from '@naru/client';
import { avroSerde, protobufSerde, SchemaError, SchemaRegistryClient } from '@naru/schema-registry';
import { StreamsBuilder, TopologyTestDriver } from '@naru/streams';
import { startCluster, type TestCluster } from '@naru/testing';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { freePort } from '../harness/ports.ts';
import { runTool } from '../harness/processes.ts';
import { call, record, startRegistry, type TestRegistry } from './harness.ts';
import { optionsOf, order, samples } from './samples.ts';

let cluster: TestCluster;
let server: TestRegistry;
let registry: SchemaRegistryClient;
let client: Client;
beforeAll(async () => {
  cluster = await startCluster({ brokers: 1 });
  server = await startRegistry(cluster.bootstrapServers);
  registry = new SchemaRegistryClient(server.url);
  client = new Client({ bootstrapServers: cluster.bootstrapServers });
  await client
    .admin()
    .createTopics([...samples.map(({ type }) => type), 'down'].map((name) => ({ name, partitions: 1 })))
    .orThrow();
});
afterAll(async () => {
  await client?.close();
  await server?.[Symbol.asyncDispose]();
  await cluster?.stop();
});

const at = (topic: string) => ({ topic, part: 'value' as const, headers: [] });
const name = { name: 'name', type: 'string' };

function consume(topic: string, formatter: string, url: string, flags: string) {
  const source = `--bootstrap-server ${cluster.bootstrapServers} --topic ${topic} --from-beginning --skip-message-on-error`;
  return runTool(
    'kafka-console-consumer.sh',
    `${source} --formatter ${formatter} --property schema.registry.url=${url} ${flags}`.split(' '),
  );
}

test.each(samples)('$type records reach a consumer and the console consumer', async (sample) => {
  const topic = sample.type;
  const serde = sample.serde(registry, await optionsOf(registry, sample));
  const producer = client.producer({ value: await serde.serializer(topic) });
  await expect(producer.send({ topic, value: { ...order, id: 'seven' } })).rejects.toThrow(/\bid\b.* must be/);
  await producer.send({ topic, key: 'k', value: order });
  await using consumer = client.consumer({ value: serde, autoOffsetReset: 'earliest' });
  consumer.assign([{ topic, partition: 0 }]);
  expect((await consumer.poll(30_000)).map(({ value }) => value)).toEqual([order]);
  await client.producer().sendMany(['plain text', null].map((value) => ({ topic, key: 'k', value })));
  const flags = '--max-messages 3 --property print.key=true --key-deserializer string --property print.schema.ids=true';
  const { stdout, stderr } = await consume(topic, sample.formatter, server.url, flags);
  const { id } = await registry.version(`${topic}-value`);
  expect(stdout, stderr).toBe(`k\t${JSON.stringify(order)}\t${id}\nk\tnull\n`);
  expect(stderr).toMatch(/offset 1: .*magic byte.*skipped/);
});

test('the console consumer skips no record because the registry is down', async () => {
  await client.producer().send({ topic: 'down', value: Buffer.from([0, 0, 0, 0, 1]) });
  const url = `http://127.0.0.1:${await freePort()}`;
  const output = await consume('down', 'AvroMessageFormatter', url, '--max-messages 1 --property max.retries=0');
  expect(output).toMatchObject({ status: 1, stderr: expect.stringContaining('not available') });
});

test('a table of Streams stores records of earlier and later versions', async () => {
  const age = { name: 'age', type: 'long', default: -1 };
  const bytesOf = async (value: object, ...fields: object[]) =>
    Buffer.from(await avroSerde(registry, record('User', ...fields)).serialize(value, at('users')));
  const earlier = await bytesOf({ name: 'a' }, name);
  const serde = avroSerde<object>(registry, record('User', name, age));
  const value = await serde.preloaded('users');
  expect(value.deserialize(earlier, at('changelog'))).toEqual({ name: 'a', age: -1 });
  const later = await bytesOf({ name: 'b', age: 2n ** 60n }, name, age, { name: 'city', type: 'string', default: '' });
  const key = serdes.string();
  const builder = new StreamsBuilder();
  builder.table('users', { key, value, store: 'users' }).toStream().to('out', { key, value: serde });
  const driver = new TopologyTestDriver(builder.build());
  const input = driver.createInputTopic('users', { key, value: serdes.bytes() });
  input.pipeInput({ key: 'a', value: earlier }, { key: 'b', value: later });
  await driver.settled();
  const output = await driver.createOutputTopic('out', { key, value: serde }).readRecordsAsync();
  expect(output.map((one) => one.value)).toEqual([
    { name: 'a', age: -1 },
    { name: 'b', age: 2n ** 60n },
  ]);
});

test('the options select the subject and the schema', async () => {
  const schema = record('a.Named', name);
  const strict = avroSerde(registry, { ...schema, autoRegisterSchemas: false, subject: 't-a.Named' });
  await expect(strict.serializer('t')).rejects.toMatchObject({ errorCode: 40401 });
  const named = avroSerde(registry, { ...schema, valueSubjectNameStrategy: 'TopicRecordNameStrategy' });
  const bytes = Buffer.from(await named.serialize({ name: 'x' }, at('t')));
  const withoutSchema = [{ subject: 't-a.Named' }, { useSchemaId: bytes.readInt32BE(1) }];
  for (const serde of [strict, ...withoutSchema.map((options) => avroSerde(registry, options))]) {
    expect(await serde.serialize({ name: 'x' }, at('t'))).toEqual(bytes);
  }
  expect(() => avroSerde(registry, { ...schema, useLatestVersion: true })).toThrow('autoRegisterSchemas');
  await expect(protobufSerde(registry).deserialize(Buffer.from([...bytes.subarray(0, 5), 0]), at('t'))).rejects.toThrow(
    'has the type AVRO',
  );
  await expect(named.deserialize(Buffer.from([0, 0, 9, 9, 9]), at('t'))).rejects.toThrow(SchemaError);
});

test.each([
  [undefined, undefined, 'string_value'],
  [undefined, 'camelCase', 'stringValue'],
  ['camelCase', undefined, 'stringValue'],
  ['snake_case', 'camelCase', 'string_value'],
] as const)('with wellKnownNames %s and the variable %s, a Value has %s', async (wellKnownNames, variable, field) => {
  vi.stubEnv('NARU_PROTOBUF_WELL_KNOWN_NAMES', variable);
  onTestFinished(() => void vi.unstubAllEnvs());
  const schema = 'syntax = "proto3"; import "google/protobuf/struct.proto"; message M { google.protobuf.Value v = 1; }';
  const serde = protobufSerde(registry, { schema, wellKnownNames });
  const bytes = Buffer.from(await serde.serialize({ v: { string_value: 'a' } }, at('known')));
  expect(JSON.stringify(await serde.deserialize(bytes, at('known')))).toBe(`{"v":{"${field}":"a"}}`);
});

test('the framing has message indexes, GUIDs in headers, and Avro bytes without a length', async () => {
  const schema = 'syntax = "proto3"; message A {} message B { message C { message D { message E { int32 n = 1; } } } }';
  const nested = Buffer.from(await protobufSerde(registry, { schema, message: 'E' }).serialize({ n: 1 }, at('nested')));
  expect([...nested.subarray(5)]).toEqual([8, 2, 0, 0, 0, 8, 1]);
  expect(await protobufSerde(registry).deserialize(nested, at('nested'))).toEqual({ n: 1 });
  const raw = avroSerde(registry, { schema: '"bytes"' });
  const payload = Buffer.from('abc');
  expect((await raw.serialize(payload, at('raw'))).subarray(5)).toEqual(payload);
  const { guid } = await call(server.url, 'GET /subjects/raw-value/versions/1');
  const headers: [string, Buffer][] = [['__value_schema_id', Buffer.from(`01${guid}`.replaceAll('-', ''), 'hex')]];
  expect(await raw.deserialize(payload, { ...at('raw'), headers })).toEqual(payload);
  await raw.serialize(payload, { ...at('raw'), headers });
  expect(headers).toEqual([]);
});

test('the client obtains a token with its client credentials, and reuses it', async () => {
  const seen: unknown[] = [];
  await using issuer = createServer(({ headers }, response) => {
    seen.push(headers.authorization);
    response.end('{"access_token":"issued","expires_in":3600}');
  });
  await once(issuer.listen(0, '127.0.0.1'), 'listening');
  await using secured = await startRegistry(cluster.bootstrapServers, { 'rest.bearer.token': 'issued' });
  const authenticated = new SchemaRegistryClient({
    schemaRegistryUrl: secured.url,
    bearerAuthIssuerEndpointUrl: `http://127.0.0.1:${(issuer.address() as AddressInfo).port}`,
    bearerAuthClientId: 'id',
    bearerAuthClientSecret: 'secret',
  });
  await authenticated.setCompatibility('FULL', 'oauth');
  expect(await authenticated.compatibility('oauth')).toBe('FULL');
  expect(seen).toEqual([`Basic ${btoa('id:secret')}`]);
});
