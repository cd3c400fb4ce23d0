import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Decimal, type Schema, type SinkRecord, sink, source } from '@naru/connect';
import { avroSerde, SchemaRegistryClient } from '@naru/schema-registry';
import { startCluster } from '@naru/testing';
import { afterAll, describe, expect, test } from 'vitest';
import { order, struct } from '../../../services/connect/src/converters/testing/samples.ts';
import { logicalSchemas } from '../../../services/connect/src/data/schema.ts';
import { schemaOf } from '../../../services/connect/src/data/types.ts';
import { startTestWorker } from '../../../services/connect/src/testing/test-worker.ts';
import { expandJson } from '../../../services/connect/src/transforms/expand-json.ts';
import { ifAvailable, npmPackages, Unavailable } from '../../harness/installed.ts';
import { record, startRegistry } from '../../schema-registry/harness.ts';
import { configured } from './configured.ts';

const cluster = await startCluster({ brokers: 1 });
const registry = await startRegistry(cluster.bootstrapServers);
const client = new SchemaRegistryClient(registry.url);
afterAll(async () => {
  await registry[Symbol.asyncDispose]();
  await cluster.stop();
});

const patiently = { timeout: 50_000 };
const avro = (settings = {}) => configured('AvroConverter', { 'schema.registry.url': registry.url, ...settings });
const user = {
  schema: struct({ name: { type: 'string' }, age: { type: 'int16' } }, { name: 'a.User' }),
  value: { name: 'é', age: 7 },
};
const orders = Array.from({ length: 200 }, (_, id) => ({
  key: `k${id}`,
  value: id % 10 ? { ...order.value, id } : null,
}));

/** A worker with a source of the orders, and a sink that collects its records. */
async function startWorker(converter: string, url: string, received: SinkRecord[]) {
  const Orders = source({
    config: {},
    async *read() {
      for (const one of orders) yield { ...one, keySchema: { type: 'string' }, valueSchema: order.schema };
    },
  });
  const Collect = sink({ config: {}, start: () => ({ put: (records) => void received.push(...records) }) });
  const converters = ['key', 'value'].flatMap((part) => [
    [`${part}.converter`, converter],
    [`${part}.converter.schema.registry.url`, url],
    [`${part}.converter.max.retries`, '0'],
  ]);
  const properties = { 'bootstrap.servers': cluster.bootstrapServers, ...Object.fromEntries(converters) };
  return startTestWorker({ properties, connectors: { Orders, Collect } });
}

describe.each([
  ['Avro', 'io.confluent.connect.avro.AvroConverter'],
  ['Protobuf', 'io.confluent.connect.protobuf.ProtobufConverter'],
  ['Json', 'io.confluent.connect.json.JsonSchemaConverter'],
])('%s', (format, converter) => {
  test('carries keys, values and tombstones from a source to a sink', async () => {
    const received: SinkRecord[] = [];
    await using worker = await startWorker(converter, registry.url, received);
    await worker.start({ name: `in-${format}`, 'connector.class': 'Orders', topic: format });
    await worker.start({ name: `out-${format}`, 'connector.class': 'Collect', topics: format });
    await expect.poll(() => received.length, patiently).toBe(orders.length);
    expect(received).toMatchObject(orders);
    const types = ({ fields } = order.schema) => fields!.map(({ schema }) => [schema.type, schema.parameters?.scale]);
    expect(types(received[1]!.valueSchema)).toEqual(types());
    for (const part of ['key', 'value'])
      expect(await client.version(`${format}-${part}`)).toMatchObject({ version: 1 });
  });

  test("writes records that Confluent's client reads", { timeout: 240_000 }, async ({ skip }) => {
    const directory = await ifAvailable(() =>
      npmPackages('connect-converters', ['@confluentinc/schemaregistry@1.10.1']),
    );
    if (directory instanceof Unavailable) return skip(directory.message);
    const confluent = createRequire(join(directory, 'index.js'))('@confluentinc/schemaregistry');
    const theirs = new confluent.SchemaRegistryClient({ baseURLs: [registry.url] });
    const deserializer = new confluent[`${format}Deserializer`](theirs, confluent.SerdeType.VALUE, {});
    const ours = await configured(converter, { 'schema.registry.url': registry.url });
    const topic = `users-${format}`;
    expect(await deserializer.deserialize(topic, await ours.fromConnect(topic, user))).toMatchObject(user.value);
  });
});

test('skips no record while the registry is down, even with errors.tolerance=all', async () => {
  const stopped = await startRegistry(cluster.bootstrapServers);
  await stopped[Symbol.asyncDispose]();
  const received: SinkRecord[] = [];
  await using worker = await startWorker('AvroConverter', stopped.url, received);
  const task = await worker.start({
    name: 'in',
    'connector.class': 'Orders',
    topic: 'outage',
    'errors.tolerance': 'all',
  });
  await expect.poll(() => task.status()?.trace, patiently).toContain('registry is not available');
  await using _restarted = await startRegistry(cluster.bootstrapServers, { listeners: stopped.url });
  await worker.start({ name: 'out', 'connector.class': 'Collect', topics: 'outage' });
  await expect.poll(() => received.length, patiently).toBe(orders.length);
  expect(received).toMatchObject(orders);
});

test.each([
  ['value', {}, 2],
  ['value', { 'auto.register.schemas': 'false' }, 1],
  ['key', {}, 1],
] as const)('continues a Protobuf subject of version 0.3 for a %s with %o', async (part, settings, version) => {
  const topic = `plain${version}`;
  const text = 'syntax = "proto3";\n\nmessage Row {\n  int32 day = 1;\n  string note = 2;\n}\n';
  await client.register(`${topic}-${part}`, { schemaType: 'PROTOBUF', schema: text });
  const day = { type: 'int32', name: 'io.debezium.time.Date', optional: true } as const;
  const schema = struct({ day, note: { type: 'string', optional: true } }, { name: 'Row' });
  const converter = await configured('ProtobufConverter', { 'schema.registry.url': registry.url, ...settings }, part);
  const bytes = Buffer.from((await converter.fromConnect(topic, { schema, value: { day: 1, note: 'a' } }))!);
  expect(await client.version(`${topic}-${part}`)).toMatchObject({ version, id: bytes.readInt32BE(1) });
});

test('registers a compatible schema as a new version, and refuses an incompatible one', async () => {
  const converter = await avro({ 'value.subject.name.strategy': 'TopicRecordNameStrategy' });
  const withField = (name: string, optional: boolean) => ({
    schema: {
      ...user.schema,
      fields: [...user.schema.fields!, { name, schema: { type: 'int32', optional } as const }],
    },
    value: { ...user.value, [name]: 1 },
  });
  await converter.fromConnect('t', user);
  await converter.fromConnect('t', withField('rank', true));
  await expect(converter.fromConnect('t', withField('size', false))).rejects.toMatchObject({ name: 'ConnectError' });
  expect(await client.version('t-a.User')).toMatchObject({ version: 2 });
});

test('writes with the latest version of a subject, and follows its references', async () => {
  const converter = await avro({ 'auto.register.schemas': 'false', 'use.latest.version': 'true' });
  const data = { value: { city: { name: 'Seoul' } } };
  await expect(converter.fromConnect('homes', data)).rejects.toMatchObject({ name: 'ConnectError' });
  await client.register('city', record('a.City', { name: 'name', type: 'string' }));
  const home = record('a.Home', { name: 'city', type: 'City' }, { name: 'floor', type: 'int', default: 3 });
  await client.register('homes-value', { ...home, references: [{ name: 'a.City', subject: 'city', version: 1 }] });
  const { value } = await converter.toConnect('homes', (await converter.fromConnect('homes', data)) as Buffer);
  expect(value).toEqual({ ...data.value, floor: 3 });
});

test('reports a damaged record as a DataError, and an invalid URL as an error of its setting', async () => {
  const converter = await avro();
  const valid = (await converter.fromConnect('damaged', user)) as Buffer;
  for (const bytes of [Buffer.from('{"a":1}'), Buffer.of(0, 0, 9, 9, 9), valid.subarray(0, -1)]) {
    await expect(async () => converter.toConnect('damaged', bytes)).rejects.toMatchObject({ name: 'DataError' });
  }
  await expect(avro({ 'schema.registry.url': 'not a URL' })).rejects.toMatchObject({ key: 'schema.registry.url' });
});

describe.each(['Avro', 'Protobuf', 'JsonSchema'])('migrations with %s', (format) => {
  const start = (settings = {}) =>
    configured(`${format}Converter`, { 'schema.registry.url': registry.url, ...settings });
  const types: [Schema, unknown][] = [
    [schemaOf('uuid'), '00000000-0000-0000-0000-000000000001'],
    [{ type: 'boolean' }, true],
    [{ type: 'int16' }, 1],
    [schemaOf('variableDecimal'), { scale: 1, value: Buffer.of(5) }],
    [schemaOf('microTimestamp'), 1_714_979_289_000_000],
    [schemaOf('zonedTimestamp'), '2024-05-06T07:08:09Z'],
    [{ type: 'bytes' }, Buffer.of(255)],
    [{ type: 'array', items: { type: 'string' } }, ['a']],
    [schemaOf('json'), '["a"]'],
  ];

  test('pass, and records that are repeated after a restart keep their values', async () => {
    // Protobuf needs no setting.
    const settings = format === 'Protobuf' ? {} : { 'subject.compatibility': 'NONE' };
    for (const converter of [await start(settings), await start(settings)]) {
      for (const [index, [type, content]] of types.entries()) {
        const schema = struct({ [`c${index}`]: { type: 'string' }, altered: type }, { name: 'Row' });
        const value = { [`c${index}`]: 'a', altered: content };
        const bytes = await converter.fromConnect(`life-${format}`, { schema, value });
        expect((await converter.toConnect('', bytes as Buffer)).value).toEqual(value);
      }
    }
    expect(await client.versions(`life-${format}-value`)).toHaveLength(types.length);
  });

  test('need one schema for a number that is sometimes whole', async () => {
    const converter = await start();
    for (const text of ['{"total":30.00}', '{"total":30.5}', '{"total":30}']) {
      const bytes = await converter.fromConnect(`totals-${format}`, expandJson(text, 'payload', 'ignore'));
      expect((await converter.toConnect('', bytes as Buffer)).value).toEqual(JSON.parse(text));
    }
    expect(await client.versions(`totals-${format}-value`)).toEqual([1]);
  });
});

test('names the setting that permits a change, but never replaces the level of a subject', async () => {
  const text = { schema: { type: 'string' }, value: 'a' } as const;
  const [strict, lenient] = [await avro(), await avro({ 'subject.compatibility': 'NONE' })];
  await strict.fromConnect('guarded', user);
  await expect(strict.fromConnect('guarded', text)).rejects.toThrow('`set value.converter.subject.compatibility=NONE`');
  await client.setCompatibility('FULL', 'guarded-value');
  await expect(lenient.fromConnect('guarded', text)).rejects.toThrow('PUT to /config/guarded-value');
  expect(await client.compatibility('guarded-value')).toBe('FULL');
});

test('a serde with the first version receives values in its own scale and unit', async () => {
  const converter = await avro({ 'subject.compatibility': 'NONE' });
  const write = async (price: string, unit: 'milliTimestamp' | 'microTimestamp', at: number) => {
    const schema = struct({ price: logicalSchemas.decimal(Decimal.parse(price).scale), at: schemaOf(unit) });
    return (await converter.fromConnect('prices', { schema, value: { price: Decimal.parse(price), at } })) as Buffer;
  };
  const first = await write('-19.99', 'milliTimestamp', 7);
  const serde = avroSerde(client, { schema: (await client.version('prices-value')).schema });
  const read = async (bytes: Buffer) => serde.deserialize(bytes, { topic: 'prices', part: 'value', headers: [] });
  expect(await read(await write('-19.9900', 'microTimestamp', 7_000))).toEqual(await read(first));
  expect(await read(await write('2', 'milliTimestamp', 7))).toEqual({ price: Buffer.of(0, 200), at: 7 });
  await expect(read(await write('19.9901', 'milliTimestamp', 7))).rejects.toThrow('a decimal with the scale 4');
  await expect(read(await write('19.99', 'microTimestamp', 7_001))).rejects.toThrow('MicroTimestamp');
});
