// A program written for release 0.9.0. `write` created the data in data.tar.gz, and `check` continues with that data.
// usage, in the working directory of the cluster: node program.mjs write|check BOOTSTRAP_SERVERS REGISTRY_URL CONNECT_URL
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, globSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, serdes } from '@naru/client';

const [mode, bootstrapServers, , connectUrl] = process.argv.slice(2);
const client = new Client({ bootstrapServers });
const admin = client.admin();
const producer = client.producer();
const text = { key: serdes.string(), value: serdes.string() };

const range = (from, end) => Array.from({ length: end - from }, (_, i) => from + i);
const lines = (from, end) => range(from, end).map((n) => `${n}\n`).join('');
const send = (topic, from, end) => producer.sendMany(range(from, end).map((n) => ({ topic, key: 'ada', value: `${n}` })));

const installation = join(import.meta.dirname, 'node_modules/naru');
const command = join(installation, JSON.parse(readFileSync(join(installation, 'package.json'), 'utf8')).bin.naru);
const naru = (...argv) => execFileSync(process.execPath, [command, ...argv], { encoding: 'utf8' });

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

async function rest(method, path, body) {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${connectUrl}/connectors${path}`, { method, headers, body: JSON.stringify(body) });
  const answer = await response.text();
  assert(response.ok, `${method} ${path}: ${answer}`);
  return answer && JSON.parse(answer);
}

const converter = 'org.apache.kafka.connect.storage.StringConverter';
const createConnector = (name, config) => rest('PUT', `/${name}/config`, { 'key.converter': converter, 'value.converter': converter, ...config });
const warningsOf = async (name) => ((await rest('GET', `/${name}/status`)).warnings ?? []).map(({ id }) => id);
const stateOf = async (name) => {
  const { connector, tasks } = await rest('GET', `/${name}/status`);
  return [connector, ...tasks].map(({ state }) => state);
};

async function stop(name) {
  await rest('PUT', `/${name}/stop`);
  await eventually(() => stateOf(name), ['STOPPED']);
}

/** The topic must have each number below `end` exactly once, in any order. */
async function expectNumbers(topic, end) {
  const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed', ...text });
  consumer.assign([{ topic, partition: 0 }]);
  const numbers = [];
  const readMore = async () => {
    for (const { value } of await consumer.poll(500)) numbers.push(Number(value));
    return numbers.toSorted((a, b) => a - b);
  };
  await eventually(readMore, range(0, end));
  await consumer.close();
}

/** The offset lists three files. The source has read the beginning of app.log.1, which has grown since. */
async function writeRotations() {
  writeFileSync('app.log', lines(0, 10));
  await createConnector('lines', { 'connector.class': 'FileStreamSource', file: 'app.log', topic: 'lines' });
  await expectNumbers('lines', 10);
  for (const n of [10, 20]) {
    if (existsSync('app.log.1')) renameSync('app.log.1', 'app.log.2');
    renameSync('app.log', 'app.log.1');
    writeFileSync('app.log', lines(n, n + 10));
    await expectNumbers('lines', n + 10);
  }
  await stop('lines');
  appendFileSync('app.log.1', lines(30, 40));
}

/** Only the stored list of files tells the unread lines from the others. The extraction has changed every inode. */
async function checkRotations() {
  renameSync('app.log.2', 'app.log.3');
  renameSync('app.log.1', 'app.log.2');
  appendFileSync('app.log', lines(40, 50));
  renameSync('app.log', 'app.log.1');
  writeFileSync('app.log', lines(50, 60));
  await rest('PUT', '/lines/resume');
  await expectNumbers('lines', 60);
  appendFileSync('app.log', lines(60, 61));
  await expectNumbers('lines', 61);
  assert.deepEqual(await warningsOf('lines'), []);
}

const expectCopy = (content) => eventually(() => readFileSync('copy.txt', 'utf8'), content);

/** The records 10 to 14 are deleted while the sink is stopped. It has committed its offset behind that gap. */
async function writeGap() {
  await send('trimmed', 0, 10);
  await createConnector('copy', { 'connector.class': 'FileStreamSink', file: 'copy.txt', topics: 'trimmed' });
  await expectCopy(lines(0, 10));
  await stop('copy');
  await send('trimmed', 10, 20);
  await admin.deleteRecords([{ topic: 'trimmed', partition: 0, beforeOffset: 15n }]).orThrow();
  await rest('PUT', '/copy/resume');
  await expectCopy(lines(0, 10) + lines(15, 20));
  await eventually(() => warningsOf('copy'), ['gap:deleted-records']);
  await stop('copy');
}

async function checkGap() {
  await rest('PUT', '/copy/resume');
  await send('trimmed', 20, 30);
  await expectCopy(lines(0, 10) + lines(15, 30));
  const { warnings } = await rest('GET', '/copy/status');
  assert.deepEqual(warnings.map(({ id }) => id), ['gap:deleted-records']);
  assert.match(warnings[0].message, /10 to 14 of trimmed-0/);
  naru('repair', 'copy', '--dismiss', 'gap:deleted-records', '--url', connectUrl);
  await eventually(() => warningsOf('copy'), []);
}

/** Reads from the committed offset up to `end`, and acknowledges every record but `forgotten`. */
async function acknowledge(from, end, forgotten) {
  const consumer = client.consumer({ groupId: 'billing', autoOffsetReset: 'earliest', acknowledgementMode: 'explicit', ...text });
  consumer.subscribe(['events']);
  const records = [];
  await eventually(async () => {
    records.push(...(await consumer.poll(500)));
    return records.map(({ value }) => Number(value));
  }, range(from, end));
  consumer.acknowledge(records.filter(({ value }) => Number(value) !== forgotten).reverse());
  await consumer.commitSync();
  assert.equal(consumer.health().unacknowledgedRecords, forgotten === undefined ? 0 : 1);
  await consumer.close();
}

const isrOfEvents = async () => (await admin.describeTopics(['events']))[0].partitions[0].isr.toSorted();

/** The coordinators list the id of the first directory of broker 3 under `former`. */
async function replaceBroker() {
  naru('cluster', 'stop', 'broker-3', '--data-dir', 'cluster');
  for (const directory of globSync('cluster/broker-3/data*')) rmSync(directory, { recursive: true });
  naru('cluster', 'restart', 'broker-3', '--data-dir', 'cluster');
  await eventually(isrOfEvents, [1, 2, 3]);
  assert(globSync('cluster/coordinator-*/**/raft/*.log').some((file) => readFileSync(file).includes('"former":[')));
}

async function checkEvents() {
  await send('events', 10, 20);
  await acknowledge(4, 20);
  await eventually(isrOfEvents, [1, 2, 3]);
  // The command only reads a file of its own format, which it deletes when the comparison has passed.
  assert(existsSync('before.json'));
  naru('check', 'compare', 'before.json', '--bootstrap-server', bootstrapServers, '--timeout', '2m');
  assert(!existsSync('before.json'));
}

async function checkBlockedKeys() {
  await send('jobs', 0, 5);
  client.worker({ groupId: 'shop', topics: ['jobs'], orderBy: 'key', concurrency: 5 }, () => new Promise(() => {}));
  const blockedKeys = async () =>
    (await admin.listBlockedKeys('shop', { includeRecords: true })).keys.map(
      ({ key, waiting, job }) => `${Buffer.from(key)} ${waiting} ${job.offset} ${job.state}`,
    );
  await eventually(blockedKeys, ['ada 4 0 running']);
}

if (mode === 'write') {
  await admin.createTopics(['events', 'jobs', 'lines', 'trimmed'].map((name) => ({ name, assignments: [[1, 2, 3]] }))).orThrow();
  await send('events', 0, 10);
  await replaceBroker();
  await Promise.all([acknowledge(0, 10, 4), writeRotations(), writeGap()]);
  naru('check', 'record', 'before.json', '--bootstrap-server', bootstrapServers);
} else {
  await eventually(() => Promise.all(['lines', 'copy'].map(stateOf)), [['STOPPED'], ['STOPPED']]);
  await Promise.all([checkRotations(), checkGap(), checkBlockedKeys()]);
  await checkEvents();
}
process.exit(0);
