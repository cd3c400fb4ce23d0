// A program written for release 0.3.0. `write` created the data in data.tar.gz, and `check` continues with that data.
// usage: node program.mjs write|check BOOTSTRAP_SERVERS REGISTRY_URL CONNECT_URL
// It must run in the working directory of the Connect worker, because the positions of connectors have relative paths.
import assert from 'node:assert/strict';
import { appendFile, mkdir, readFile, writeFile } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'naru';
import { avroSerde, jsonSchemaSerde, protobufSerde, SchemaRegistryClient } from 'naru/schema-registry';
import { Streams, StreamsBuilder, serdes } from 'naru/streams';

const [mode, bootstrapServers, registryUrl, connectUrl] = process.argv.slice(2);
const isWriting = mode === 'write';
const client = new Client({ bootstrapServers });
const registry = new SchemaRegistryClient(registryUrl);
// Each run adds 20 numbers to every input, and expects the numbers of all runs exactly once in every output.
const all = Array.from({ length: isWriting ? 20 : 40 }, (_, n) => n + 1);
const added = all.slice(-20);
const lines = (numbers) => numbers.map((n) => `${n}\n`).join('');

async function rest(method, url, body) {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(url, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert(response.ok, `${method} ${url}: ${text}`);
  return text && JSON.parse(text);
}

/** Returns the first complete result, or the last result after a minute. */
async function poll(get, isComplete) {
  for (const end = Date.now() + 60_000; ; await sleep(100)) {
    const result = await get();
    if (isComplete(result) || Date.now() > end) return result;
  }
}

/** Reads up to the last number instead of counting records, so that repeated and skipped records both show. */
async function expectAll(topic, value, numberOf, partitions = 1) {
  const consumer = client.consumer({ groupId: `${mode}-${topic}`, autoOffsetReset: 'earliest', value });
  consumer.subscribe([topic]);
  const read = Array.from({ length: partitions }, () => []);
  const readMore = async () => {
    for (const record of await consumer.poll(500)) read[record.partition].push(numberOf(record.value));
  };
  await poll(readMore, () => read.every((numbers) => numbers.includes(all.at(-1))));
  await consumer.close();
  for (const numbers of read) assert.deepEqual(numbers, all, `the records of ${topic}`);
}

/** The topic has one replica, so that replication cannot hide the loss of a data directory. */
async function directories() {
  const records = added.flatMap((n) => all.slice(0, 8).map((_, partition) => ({ partition, value: `${n}` })));
  await client.producer().sendMany(records.map((record) => ({ topic: 'spread', ...record })));
  await expectAll('spread', serdes.string(), Number, 8);
}

async function schemas() {
  const order = { type: 'record', name: 'Order', fields: [{ name: 'n', type: 'int' }] };
  const formats = [
    ['avro', avroSerde, order],
    ['protobuf', protobufSerde, 'syntax = "proto3"; message Order { int32 n = 1; }'],
    ['json', jsonSchemaSerde, { type: 'object', properties: { n: { type: 'integer' } }, required: ['n'] }],
  ];
  for (const [i, [topic, serde, schema]] of formats.entries()) {
    const value = await serde(registry, { schema, autoRegisterSchemas: isWriting }).serializer(topic);
    await client.producer({ value }).sendMany(added.map((n) => ({ topic, value: { n } })));
    assert.equal((await rest('GET', `${registryUrl}/subjects/${topic}-value/versions/1`)).id, i + 1);
  }
  await Promise.all(formats.map(([topic, serde]) => expectAll(topic, serde(registry), ({ n }) => n)));

  // The highest id and version belong to a deleted schema, and must not be assigned again.
  const [versions, config] = [`${registryUrl}/subjects/avro-value/versions`, `${registryUrl}/config/avro-value`];
  const schema = JSON.stringify({ ...order, fields: [...order.fields, { name: mode, type: 'int', default: 0 }] });
  assert.equal((await rest('POST', versions, { schema })).id, isWriting ? 4 : 5, 'the id of a new schema');
  if (isWriting) await rest('DELETE', `${versions}/2`);
  if (isWriting) await rest('PUT', config, { compatibility: 'FULL' });
  assert.deepEqual(await rest('GET', versions), isWriting ? [1] : [1, 3]);
  assert.equal((await rest('GET', config)).compatibilityLevel, 'FULL');
}

async function createConnectors() {
  await mkdir('incoming');
  await writeFile('incoming/rows.csv', 'n\n');
  const text = { 'value.converter': 'org.apache.kafka.connect.storage.StringConverter' };
  const configs = {
    lines: { 'connector.class': 'FileStreamSource', file: 'input.txt', topic: 'lines', ...text },
    copy: { 'connector.class': 'FileStreamSink', file: 'output.txt', topics: 'lines', ...text },
    stopped: { 'connector.class': 'FileStreamSink', file: 'stopped.txt', topics: 'lines', ...text },
    rows: {
      'connector.class': 'DirectorySource',
      'input.path': 'incoming',
      topic: 'rows',
      'value.converter': 'org.apache.kafka.connect.json.JsonConverter',
      'value.converter.schemas.enable': 'false',
      transforms: 'types',
      'transforms.types.type': 'Cast$Value',
      'transforms.types.spec': 'n:int32',
    },
  };
  for (const [name, config] of Object.entries(configs)) await rest('POST', `${connectUrl}/connectors`, { name, config });
}

async function expectFile(file) {
  const read = () => readFile(file, 'utf8').catch(() => '');
  assert.equal(await poll(read, (text) => text.endsWith(`${all.at(-1)}\n`)), lines(all), `the lines of ${file}`);
}

async function connectors() {
  if (isWriting) await createConnectors();
  for (const file of ['input.txt', 'incoming/rows.csv']) await appendFile(file, lines(added));
  await expectAll('lines', serdes.string(), Number);
  await expectAll('rows', serdes.string(), (value) => JSON.parse(value).n);
  await expectFile('output.txt');
  const stopped = `${connectUrl}/connectors/stopped`;
  if (!isWriting) {
    assert.equal((await rest('GET', `${stopped}/status`)).connector.state, 'STOPPED');
    await rest('PUT', `${stopped}/resume`);
  }
  await expectFile('stopped.txt');
  if (isWriting) await rest('PUT', `${stopped}/stop`);
}

async function streams() {
  // The last key is new, so its count shows when the other records have been processed.
  const keys = [...added.map(() => '나루'), `end of ${mode}`];
  await client.producer().sendMany(keys.map((key) => ({ topic: 'words', key, value: '1' })));
  const builder = new StreamsBuilder();
  builder.stream('words', { key: serdes.string(), value: serdes.string() }).groupByKey().count({ store: 'counts' });
  const options = { bootstrapServers, stateDir: 'state', processingGuarantee: 'exactly_once_v2', instanceId: 'one' };
  const app = new Streams(builder.build(), { applicationId: 'counter', ...options });
  await app.start();
  const countOf = async (key) => app.store('counts').get(key);
  await poll(() => countOf(keys.at(-1)).catch(() => 0n), Boolean);
  assert.equal(await countOf(keys[0]), BigInt(all.length), 'the count of the Streams application');
  await app.close();
}

if (isWriting) {
  const admin = client.admin();
  await admin.createTopics([{ name: 'spread', partitions: 8, replicationFactor: 1 }]).orThrow();
  const names = ['avro', 'protobuf', 'json', 'lines', 'rows', 'words'];
  await admin.createTopics(names.map((name) => ({ name, partitions: 1 }))).orThrow();
}
await Promise.all([directories(), schemas(), connectors(), streams()]);
await client.close();
process.exit(0);
