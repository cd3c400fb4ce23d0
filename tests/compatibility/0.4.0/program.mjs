// A program written for release 0.4.0. `write` created the data in data.tar.gz, and `check` continues with that data.
// usage: node program.mjs write|check BOOTSTRAP_SERVERS REGISTRY_URL CONNECT_URL [POSTGRES_URL]
// It must run in the working directory of the Connect worker, because the SQLite files have relative paths.
// The PostgreSQL server must be new. Without one, the program leaves out change capture.
import assert from 'node:assert/strict';
import { DatabaseSync } from 'node:sqlite';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, serdes, UnrecoverableError } from '@naru/client';
import { Streams, StreamsBuilder, windows } from '@naru/streams';
import { protobufSerde, SchemaRegistryClient } from 'naru/schema-registry';
import pg from 'pg';

const [mode, bootstrapServers, registryUrl, connectUrl, postgresUrl] = process.argv.slice(2);
const isWriting = mode === 'write';
const client = new Client({ bootstrapServers });
const admin = client.admin();
const producer = client.producer();
// Each run adds 20 numbers to every input, and expects the numbers of all runs exactly once in every output.
const all = Array.from({ length: isWriting ? 20 : 40 }, (_, n) => n + 1);
const added = all.slice(-20);

async function connect(method, path, body) {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${connectUrl}/connectors${path}`, { method, headers, body: JSON.stringify(body) });
  const text = await response.text();
  assert(response.ok, `${method} ${path}: ${text}`);
  return text && JSON.parse(text);
}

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

const send = (topic, values) => producer.sendMany(values.map((value) => ({ topic, value: `${value}` })));
const header = ({ headers }, name) => headers.find(([each]) => each === name)?.[1];

async function progressOf(groupId) {
  const [{ startOffset, lag, counts }] = await admin.listShareGroupOffsets(groupId);
  return { startOffset, lag, dead: counts.dead, awaitingDeadLetter: counts.awaitingDeadLetter };
}

/** At the crash, job 5 is running, job 7 is dead, and job 300, which is in another slot, waits for its retry. */
async function jobs() {
  const options = { groupId: 'workers', topics: ['jobs'], deadLetter: 'jobs-dead', retry: { backoffMs: 30_000 } };
  if (isWriting) {
    await send('jobs', Array.from({ length: 600 }, (_, n) => n));
    client.worker({ ...options, concurrency: 20 }, async ({ offset }) => {
      if (offset === 5n) await new Promise(() => {});
      if (offset === 7n) throw new UnrecoverableError('invalid');
      if (offset === 300n) throw new Error('busy');
    });
  }
  await eventually(() => progressOf('workers'), { startOffset: 5n, lag: 2n, dead: 1, awaitingDeadLetter: 0 });
  if (isWriting) return eventually(async () => (await admin.listShareGroupOffsets('workers'))[0].counts.delayed, 1);

  await send('jobs', ['new']);
  const attempts = [];
  client.worker(options, async ({ value }, { attempt }) => {
    attempts.push(`${value}:${attempt}`);
    if (`${value}` === 'new') throw new UnrecoverableError('also invalid');
  });
  await eventually(() => progressOf('workers'), { startOffset: 601n, lag: 0n, dead: 2, awaitingDeadLetter: 0 });
  // The write that counts the interrupted delivery of job 5 had reached two of three replicas at the crash.
  assert.match(attempts.sort().join(' '), /^300:2 5:[12] new:1$/);
  const describe = (letter) => `${letter.value}: ${header(letter, 'dead-letter.message')}`;
  await expectTopic('jobs-dead', describe, ['7: invalid', 'new: also invalid']);
}

/** At the crash, the broker has written one letter, and owes another one because the topic no longer allows it. */
async function deadLettersOfBroker() {
  const alter = (type, name, set) => admin.incrementalAlterConfigs([{ resource: { type, name }, set }]).orThrow();
  const allowLetters = (value) => alter('topic', 'dlq.mails', { 'errors.deadletterqueue.group.enable': value });
  const expectProgress = (dead, owed) => {
    const progress = { startOffset: BigInt(dead), lag: BigInt(owed), dead, awaitingDeadLetter: owed };
    return eventually(() => progressOf('mailers'), progress);
  };
  if (isWriting) {
    await allowLetters(true);
    await alter('group', 'mailers', {
      'errors.deadletterqueue.topic.name': 'dlq.mails',
      'errors.deadletterqueue.copy.record.enable': true,
    });
    client.worker({ groupId: 'mailers', topics: ['mails'] }, () => Promise.reject(new UnrecoverableError('invalid')));
    await send('mails', ['written']);
    await expectProgress(1, 0);
    await allowLetters(false);
    await sleep(1_000);
    await send('mails', ['owed']);
    return expectProgress(1, 1);
  }
  await expectProgress(1, 1);
  await allowLetters(true);
  client.worker({ groupId: 'mailers', topics: ['mails'] }, async () => {});
  await expectProgress(2, 0);
  const describe = (letter) => `${header(letter, '__dlq.errors.offset')} ${letter.value}`;
  await expectTopic('dlq.mails', describe, ['0 written', '1 owed']);
}

function sqlite(file, sql) {
  const database = new DatabaseSync(file, { timeout: 10_000 });
  try {
    return database.prepare(sql).all().map(Object.values);
  } finally {
    database.close();
  }
}

function createConnector(name, type, settings) {
  const converters = { 'key.converter': 'JsonConverter', 'value.converter': 'JsonConverter' };
  return connect('POST', '', { name, config: { 'connector.class': type, ...converters, ...settings } });
}

function createSink(name, settings) {
  const target = { 'connection.url': `jdbc:sqlite:${name}.db`, 'table.name.format': 'copy', 'auto.create': 'true' };
  return createConnector(name, 'SqlSink', { ...target, ...settings });
}

/** The sink's group has committed nothing at the crash, so only the offsets in the database prevent duplicate rows. */
async function polling() {
  const modes = { id: 'incrementing', time: 'timestamp+incrementing' };
  if (isWriting) {
    sqlite('shop.db', 'PRAGMA journal_mode = WAL');
    sqlite('shop.db', 'CREATE TABLE orders (id INTEGER PRIMARY KEY NOT NULL, item TEXT, changed TIMESTAMP NOT NULL)');
    for (const [name, mode] of Object.entries(modes)) {
      await createConnector(`poll-by-${name}`, 'SqlSource', {
        'connection.url': 'jdbc:sqlite:shop.db',
        'table.whitelist': 'orders',
        mode,
        'incrementing.column.name': 'id',
        ...(name === 'time' && { 'timestamp.column.name': 'changed' }),
        'topic.prefix': `${name}-`,
        'poll.interval.ms': '200',
      });
    }
    await createSink('inserted', { topics: 'id-orders', 'insert.mode': 'insert', 'exactly.once': 'true' });
  }
  // The last old row and the first new row have the same time.
  const row = (n) => [n, `나루 ${n}`, `2020-01-02 03:04:${10 + Math.floor(n / 2)}.678`];
  sqlite('shop.db', `INSERT INTO orders VALUES ${added.map((n) => `('${row(n).join("', '")}')`)}`);
  for (const name in modes) await expectTopic(`${name}-orders`, ({ value }) => JSON.parse(value).payload.id, all);
  await eventually(() => sqlite('inserted.db', 'SELECT * FROM copy ORDER BY id'), all.map(row));
  if (isWriting) assert.deepEqual(await admin.listGroupOffsets('connect-inserted'), []);
}

/**
 * The files of PostgreSQL depend on its version, so `check` repeats the history on a new server, which assigns the same
 * object ids. Its slot still has the old changes, and only the stored position and table state keep them from repeating.
 */
async function capture() {
  const database = new pg.Client(postgresUrl);
  await database.connect();
  const insert = (first, last) =>
    database.query(`INSERT INTO payments SELECT n, n + 0.25, '2020-01-02 03:04:05.678901'
      FROM generate_series(${first}, ${last}) n`);
  const advanceLogTo = async (lsn) => {
    const sql = `SELECT pg_logical_emit_message(false, 'filler', ''), pg_switch_wal() >= '${lsn}' AS "isReached"`;
    while (!(await database.query(sql)).rows[0].isReached);
  };
  const expectEvents = (numbers) => {
    const describe = ({ value }) => `${JSON.parse(value).payload.op}${JSON.parse(value).payload.after.id}`;
    return expectTopic('bank.public.payments', describe, numbers.map((n) => (n <= 10 ? `r${n}` : `c${n}`)));
  };
  const server = {
    'database.hostname': database.host,
    'database.port': `${database.port}`,
    'database.user': database.user,
    'database.password': database.password,
    'database.dbname': database.database,
  };
  await database.query('CREATE PUBLICATION dbz_publication FOR ALL TABLES');
  await database.query('CREATE TABLE payments (id int PRIMARY KEY, amount numeric(10, 2), paid timestamp)');
  await insert(1, 10);
  if (isWriting) {
    await advanceLogTo('0/3000000');
    const settings = { 'topic.prefix': 'bank', 'snapshot.on.schema.change': 'true' };
    await createConnector('capture', 'PostgresSource', { ...server, ...settings });
    await createSink('upserted', { topics: 'bank.public.payments', 'insert.mode': 'upsert', 'pk.mode': 'record_key' });
    await expectEvents(all.slice(0, 10));
    await insert(11, 20);
  } else {
    await database.query("SELECT pg_create_logical_replication_slot('debezium', 'pgoutput')");
    await insert(11, 20);
    await advanceLogTo('0/4000000');
    await insert(21, 39);
    await connect('PATCH', '/capture/config', server);
    await connect('PUT', '/capture/resume');
    await expectEvents(all.slice(0, 39));
    await insert(40, 40);
  }
  await expectEvents(all);
  const rows = all.map((n) => [n, `${n}.25`, '2020-01-02 03:04:05.678901']);
  await eventually(() => sqlite('upserted.db', 'SELECT * FROM copy ORDER BY id'), rows);
  // The connector must not look for this server after the data has been restored.
  await connect('PUT', '/capture/stop');
  await eventually(async () => (await connect('GET', '/capture/status')).tasks, []);
  await database.end();
}

async function schemas() {
  const registry = new SchemaRegistryClient(registryUrl);
  const schema = 'syntax = "proto3"; message Order { int32 order_id = 1; }';
  const value = await protobufSerde(registry, { schema, autoRegisterSchemas: isWriting }).serializer('protobuf');
  await client.producer({ value }).sendMany(added.map((n) => ({ topic: 'protobuf', value: { order_id: n } })));
  await expectTopic('protobuf', ({ value }) => value.order_id, all, protobufSerde(registry));
}

/** The application runs at the crash. Its third window is open, in stores with generated names. */
async function streams() {
  await producer.sendMany(added.map((n) => ({ topic: 'clicks', key: `${n}`, value: 'home', timestamp: 1_000 * n })));
  const text = { key: serdes.string(), value: serdes.string() };
  const builder = new StreamsBuilder();
  builder
    .stream('clicks', text)
    .groupBy(({ value }) => value, text)
    .windowedBy(windows.tumbling({ size: '8s', grace: 0 }))
    .count({ logging: { 'retention.ms': -1 } })
    .suppress({ until: 'window-closes' })
    .toStream()
    .map(({ key: { key, window }, value }) => ({ key, value: `${window.start}: ${value}` }))
    .to('visits', text);
  const options = { bootstrapServers, stateDir: 'state', processingGuarantee: 'exactly_once_v2', instanceId: 'one' };
  await new Streams(builder.build(), { applicationId: 'visits', ...options }).start();
  const counts = ['0: 7', '8000: 8', '16000: 8', '24000: 8', '32000: 8'];
  await expectTopic('visits', ({ value }) => value, counts.slice(0, isWriting ? 2 : 5));
}

if (isWriting) {
  const queues = ['jobs', 'jobs-dead', 'mails', 'dlq.mails'];
  const others = ['id-orders', 'time-orders', 'bank.public.payments', 'protobuf', 'clicks', 'visits'];
  await admin.createTopics([...queues, ...others].map((name) => ({ name, partitions: 1 }))).orThrow();
}
await Promise.all([deadLettersOfBroker(), polling(), postgresUrl && capture(), schemas(), streams()]);
// This part is the last one, so that the delay has not ended at the crash.
await jobs();
process.exit(0);
