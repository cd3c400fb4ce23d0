// A program written for release 0.5.0. `write` created the data in data.tar.gz, and `check` continues with that data.
// usage: node program.mjs write|check BOOTSTRAP_SERVERS REGISTRY_URL CONNECT_URL
// It must run in the working directory of the cluster, because the store and the SQLite files have relative paths.
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Client, serdes, UnrecoverableError } from '@naru/client';
import { avroSerde, SchemaRegistryClient } from '@naru/schema-registry';

const [mode, bootstrapServers, registryUrl, connectUrl] = process.argv.slice(2);
const isWriting = mode === 'write';
const client = new Client({ bootstrapServers });
const admin = client.admin();
const producer = client.producer();
// Each run adds 20 numbers to every input, and expects the numbers of all runs exactly once in every output.
const all = Array.from({ length: isWriting ? 20 : 40 }, (_, n) => n + 1);
const added = all.slice(-20);

/** Repeats a function until it returns the expected value, for at most two minutes. */
async function eventually(get, expected) {
  for (const end = Date.now() + 120_000; ; await sleep(100)) {
    try {
      return assert.deepEqual(await get(), expected);
    } catch (error) {
      if (Date.now() > end) throw error;
    }
  }
}

/** Reads up to the last expected record instead of counting, so that repeated and skipped records both show. */
async function expectTopic(topic, describe, expected, value = serdes.string()) {
  const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed', value });
  consumer.assign([{ topic, partition: 0 }]);
  const read = [];
  for (const end = Date.now() + 120_000; !read.includes(expected.at(-1)) && Date.now() < end; ) {
    for (const record of await consumer.poll(500)) read.push(describe(record));
  }
  await consumer.close();
  assert.deepEqual({ [topic]: read }, { [topic]: expected });
}

/** At the crash, an aborted transaction and the numbers up to 15 are only in the store, and the others only on the disks. */
async function tieredTopic() {
  const topic = 'history';
  const offsetOf = async (spec) => (await admin.listOffsets([{ topic, partition: 0, spec }]))[0].offset;
  const send = (numbers) => producer.sendMany(numbers.map((n) => ({ topic, value: `event ${n}.`, timestamp: 1_000 * n })));
  const configure = (set) => admin.incrementalAlterConfigs([{ resource: { type: 'topic', name: topic }, set }]).orThrow();
  const segments = () => globSync(`cluster/*/data*/${topic}-0/*.log*`).map((file) => readFileSync(file));
  const isOnDisks = (n) => segments().some((bytes) => bytes.includes(`event ${n}.`));
  if (isWriting) {
    // On Linux, this URL leads to the store wherever the archive is extracted.
    await admin.enableBackup({ url: 'file:///proc/self/cwd/store' });
    const transaction = await client.producer({ transactionalId: 'aborted' }).transaction();
    await transaction.send({ topic, value: 'aborted', timestamp: 0 });
    await transaction.abort();
    await eventually(() => offsetOf('latest'), 2n);
    await send(added.slice(0, 15));
    await configure({ 'remote.storage.enable': true, 'local.retention.ms': 1_000 });
    await admin.requestBackupPoint();
    await eventually(() => isOnDisks(15), false);
    await configure({ 'local.retention.ms': -2 });
    await sleep(2_000);
    await send(added.slice(15));
    assert.equal(await offsetOf('latest-tiered'), 16n);
  } else {
    if (!existsSync('/proc/self/cwd')) await admin.enableBackup({ url: pathToFileURL('store').href });
    await send(added);
    await admin.requestBackupPoint();
    await eventually(() => offsetOf('latest-tiered'), 41n);
  }
  await expectTopic(topic, ({ value }) => value, all.map((n) => `event ${n}.`));
  assert.deepEqual(await Promise.all(['earliest', 'earliest-local'].map(offsetOf)), [0n, 17n]);
  await eventually(() => all.filter(isOnDisks), all.slice(15));
}

/** At the crash, jobs 3 and 7 are dead, and job 11 has been returned to the queue. */
async function deadJobs() {
  const options = { groupId: 'workers', topics: ['jobs'] };
  const describe = ({ offset, cause, record }) => `${offset} ${cause} ${record.value}`;
  const expectDead = (numbers) =>
    eventually(
      async () => (await admin.listDeadJobs('workers', { includeRecords: true })).map(describe),
      numbers.map((n) => `${n - 1} rejected ${n}`),
    );
  const expectLag = (lag) => eventually(async () => (await admin.listShareGroupOffsets('workers'))[0].lag, lag);
  const retry = (n) => admin.retryDeadJobs('workers', { topic: 'jobs', partition: 0, offsets: [BigInt(n - 1)] }).orThrow();
  if (!isWriting) {
    await expectDead([3, 7]);
    await retry(3);
  }
  await producer.sendMany(added.map((n) => ({ topic: 'jobs', value: `${n}` })));
  const handled = [];
  const worker = client.worker(options, async ({ value }) => {
    handled.push(Number(value));
    if ((isWriting ? [3, 7, 11] : [30]).includes(Number(value))) throw new UnrecoverableError('invalid');
  });
  await expectDead(isWriting ? [3, 7, 11] : [7, 30]);
  await expectLag(0n);
  await worker.close();
  assert.deepEqual(handled.sort((a, b) => a - b), isWriting ? added : [3, 11, ...added]);
  if (!isWriting) return;
  await retry(11);
  await expectLag(1n);
}

function sqlite(name, sql) {
  const database = new DatabaseSync(`${name}.db`, { timeout: 10_000 });
  try {
    return database.prepare(sql).all().map(Object.values);
  } finally {
    database.close();
  }
}

async function createSink(name, settings) {
  const config = {
    'connector.class': 'SqlSink',
    'key.converter': 'JsonConverter',
    'value.converter': 'JsonConverter',
    topics: 'orders',
    'connection.url': `jdbc:sqlite:${name}.db`,
    ...settings,
  };
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${connectUrl}/connectors`, { method: 'POST', headers, body: JSON.stringify({ name, config }) });
  assert(response.ok, await response.text());
}

/** The groups have committed no progress at the crash, so only the sink's own tables prevent duplicate rows. */
async function sinks() {
  const row = (id) => JSON.stringify({ schema: { type: 'struct', fields: [{ field: 'id', type: 'int32' }] }, payload: { id } });
  if (isWriting) {
    sqlite('inserted', 'CREATE TABLE orders (id INTEGER)');
    await createSink('inserted', { 'insert.mode': 'insert', 'auto.create': 'false' });
    await createSink('copied', { 'insert.mode': 'upsert', 'pk.mode': 'record_key', 'delete.enabled': 'true', 'auto.create': 'true' });
  }
  await producer.sendMany(added.map((n) => ({ topic: 'orders', key: row(n), value: row(n) })));
  for (const name of ['inserted', 'copied']) {
    await eventually(() => sqlite(name, 'SELECT id FROM orders ORDER BY id').flat(), all);
    assert.deepEqual(sqlite(name, 'SELECT next_offset FROM naru_connect_writers'), [[all.length]]);
  }
  assert.deepEqual(sqlite('copied', 'SELECT table_name FROM naru_connect_tables'), [['orders']]);
}

async function schemas() {
  const registry = new SchemaRegistryClient(registryUrl);
  const schema = JSON.stringify({ type: 'record', name: 'Payment', fields: [{ name: 'id', type: 'int' }] });
  const value = await avroSerde(registry, { schema, autoRegisterSchemas: isWriting }).serializer('payments');
  await client.producer({ value }).sendMany(added.map((id) => ({ topic: 'payments', value: { id } })));
  await expectTopic('payments', ({ value }) => value.id, all, avroSerde(registry));
}

if (isWriting) {
  await admin.createTopics(['history', 'jobs', 'orders', 'payments'].map((name) => ({ name, partitions: 1 }))).orThrow();
}
await Promise.all([tieredTopic(), deadJobs(), sinks(), schemas()]);
if (isWriting) assert((await admin.listGroupOffsets('connect-inserted')).every(({ offset }) => offset === 0n));
process.exit(0);
