// A program written for release 0.9.1. `write` created the data in data.tar.gz, and `check` continues with that data.
// It uses default settings in both modes, so it continues with other defaults than those with which it has written.
// usage, in the working directory of the cluster: node program.mjs write|check BOOTSTRAP_SERVERS REGISTRY_URL CONNECT_URL
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { globSync, readFileSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, serdes } from '@naru/client';
import { Streams, StreamsBuilder } from '@naru/streams';

const [mode, bootstrapServers, , connectUrl] = process.argv.slice(2);
const client = new Client({ bootstrapServers });
const admin = client.admin();
const producer = client.producer();
const text = { key: serdes.string(), value: serdes.string() };

const range = (from, end) => Array.from({ length: end - from }, (_, i) => `${from + i}`);
const send = (topic, values, partition = 0) => producer.sendMany(values.map((value) => ({ topic, partition, key: `key-${partition}`, value })));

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

async function committedOffsets(groupId, topic) {
  const offsets = (await admin.listGroupOffsets(groupId)).filter((each) => each.topic === topic);
  return offsets.toSorted((a, b) => a.partition - b.partition).map(({ offset }) => Number(offset));
}

/** Starts a member of the group. Returns the values that it has handled in each partition, and a function that ends it. */
function startAudit() {
  const consumer = client.consumer({ groupId: 'audit', ...text });
  consumer.subscribe(['events']);
  const handled = [[], []];
  const loop = (async () => {
    for await (const { partition, value } of consumer) handled[partition].push(value);
  })();
  return [handled, () => Promise.all([consumer.close(), loop])];
}

/** The group starts behind the records 0 to 4. In partition 1, it commits nothing but that start position. */
async function writeGroup() {
  for (const partition of [0, 1]) await send('events', range(0, 5), partition);
  const [handled, close] = startAudit();
  await eventually(() => committedOffsets('audit', 'events'), [5, 5]);
  await send('events', range(5, 10));
  await eventually(() => committedOffsets('audit', 'events'), [10, 5]);
  await close();
  assert.deepEqual(handled, [range(5, 10), []]);
  await send('events', range(10, 15));
  await send('events', range(5, 15), 1);
}

async function checkGroup() {
  const [handled, close] = startAudit();
  for (const partition of [0, 1]) await send('events', range(15, 20), partition);
  await eventually(() => committedOffsets('audit', 'events'), [20, 20]);
  await close();
  assert.deepEqual(handled, [range(10, 20), range(5, 20)]);
}

/** Waits until the last value of each key of a topic is the expected one, and so is stored in the cluster. */
async function expectTable(topic, expected) {
  const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed', ...text });
  consumer.assign([{ topic, partition: 0 }]);
  const table = {};
  const readMore = async () => {
    for (const { key, value } of await consumer.poll(500)) table[key] = value;
    return { [topic]: table };
  };
  await eventually(readMore, { [topic]: expected });
  await consumer.close();
}

async function startStreams(applicationId, build) {
  const builder = new StreamsBuilder();
  build(builder).toStream().mapValues(String).to(applicationId, text);
  const streams = new Streams(builder.build(), { applicationId, bootstrapServers, stateDir: `state/${applicationId}` });
  await streams.start();
  return streams;
}

/** Has a repartition topic and a store with generated names. */
const countWords = (builder) => builder.stream('words', text).groupBy(({ value }) => value, text).count();
/** Lists the values of each key in a named store, so that both a gap and a repetition show. */
const listNumbers = (builder) => builder.stream('numbers', text).groupByKey().reduce((list, value) => `${list},${value}`, { store: 'lists' });

const words = ['to', 'be', 'or', 'not', 'to', 'be'];
const countsAfter = (times) => ({ to: `${2 * times}`, be: `${2 * times}`, or: `${times}`, not: `${times}` });
const listsUpTo = (end) => ({ 'key-0': `${range(0, end)}`, 'key-1': `${range(0, end)}` });
const sendNumbers = (from, end) => Promise.all([0, 1].map((partition) => send('numbers', range(from, end), partition)));

/** The application is closed, and more input arrives. */
async function writeCounts() {
  await send('words', words);
  const streams = await startStreams('counts', countWords);
  await expectTable('counts', countsAfter(1));
  await streams.close();
  await send('words', words);
}

/** The last word is a new one, so that the counts cannot pass through the expected values on their way to higher ones. */
async function checkCounts() {
  const streams = await startStreams('counts', countWords);
  await send('words', [...words, 'end']);
  await expectTable('counts', { ...countsAfter(3), end: '1' });
  await streams.close();
  await expectTable('counts', { ...countsAfter(3), end: '1' });
}

/** The application `killed` ends after a periodic commit. `moved` is closed, and loses its state directory. */
async function writeLists() {
  await sendNumbers(0, 10);
  const killed = fork(import.meta.filename, ['list', bootstrapServers]);
  const moved = await startStreams('moved', listNumbers);
  await Promise.all(['killed', 'moved'].map((topic) => expectTable(topic, listsUpTo(10))));
  await moved.close();
  rmSync('state/moved', { recursive: true });
  await eventually(() => committedOffsets('killed', 'numbers'), [10, 10]);
  // The local commit follows that of the offsets.
  await sleep(1_000);
  killed.kill('SIGKILL');
  await once(killed, 'exit');
  await sendNumbers(10, 20);
}

async function checkLists() {
  const started = Promise.all(['killed', 'moved'].map((applicationId) => startStreams(applicationId, listNumbers)));
  await sendNumbers(20, 30);
  await Promise.all(['killed', 'moved'].map((topic) => expectTable(topic, listsUpTo(30))));
  await Promise.all((await started).map((streams) => streams.close()));
}

async function sendInTransaction(values, end) {
  const transactional = client.producer({ transactionalId: 'shop' });
  const outcome = transactional.transaction(async (transaction) => {
    for (const value of values) await transaction.send({ topic: 'jobs', value });
    if (end === 'abort') throw new Error('cancelled');
  });
  await (end === 'abort' ? assert.rejects(outcome, /cancelled/) : outcome);
  await transactional.close();
}

const queue = { groupId: 'workers', topics: ['jobs'], ...text };
const progressOfQueue = async () => (await admin.listShareGroupOffsets('workers'))[0];

/**
 * The jobs 0 to 4 are done. Job 5 and a job of an aborted transaction have failed, and wait for their retries. Behind
 * them wait more jobs, an aborted transaction and a committed one.
 */
async function writeQueue() {
  await send('jobs', range(0, 6));
  await sendInTransaction(['aborted and tried'], 'abort');
  const handled = new Set();
  const worker = client.worker(queue, ({ value }) => {
    handled.add(value);
    if (!(Number(value) < 5)) throw new Error('busy');
  });
  await eventually(() => handled, new Set([...range(0, 6), 'aborted and tried']));
  await worker.close();
  assert.equal((await progressOfQueue()).startOffset, 5n);
  await send('jobs', range(6, 10));
  await sendInTransaction(['aborted', 'also aborted'], 'abort');
  await sendInTransaction(range(10, 12), 'commit');
}

async function checkQueue() {
  const handled = [];
  const worker = client.worker(queue, ({ value }) => void handled.push(value));
  const { offset } = await producer.send({ topic: 'jobs', value: '12' });
  await eventually(async () => (await progressOfQueue()).startOffset, offset + 1n);
  await worker.close();
  assert.deepEqual(handled.toSorted(), range(5, 13).toSorted());
  assert.equal((await progressOfQueue()).counts.dead, 0);
}

async function rest(method, path, body) {
  const headers = { 'content-type': 'application/json' };
  const response = await fetch(`${connectUrl}/connectors${path}`, { method, headers, body: JSON.stringify(body) });
  const answer = await response.text();
  assert(response.ok, `${method} ${path}: ${answer}`);
  return answer && JSON.parse(answer);
}

const expectCopy = (end) => eventually(() => readFileSync('copy.txt', 'utf8'), `${range(0, end).join('\n')}\n`);
const expectStopped = () => eventually(async () => (await rest('GET', '/copy/status')).connector.state, 'STOPPED');

/** The sink commits its offset when it is stopped, and more input arrives. */
async function writeSink() {
  await send('copied', range(0, 10));
  const converter = 'org.apache.kafka.connect.storage.StringConverter';
  const converters = { 'key.converter': converter, 'value.converter': converter };
  await rest('PUT', '/copy/config', { 'connector.class': 'FileStreamSink', file: 'copy.txt', topics: 'copied', ...converters });
  await expectCopy(10);
  await rest('PUT', '/copy/stop');
  await expectStopped();
  await eventually(() => committedOffsets('connect-copy', 'copied'), [10]);
  await send('copied', range(10, 20));
}

async function checkSink() {
  await expectStopped();
  await rest('PUT', '/copy/resume');
  await send('copied', range(20, 30));
  await expectCopy(30);
  await rest('PUT', '/copy/stop');
  await eventually(() => committedOffsets('connect-copy', 'copied'), [30]);
}

if (mode === 'list') {
  await startStreams('killed', listNumbers);
  await once(process, 'disconnect');
} else if (mode === 'write') {
  const partitions = { events: 2, words: 1, counts: 1, numbers: 2, killed: 1, moved: 1, jobs: 1, copied: 1 };
  await admin.createTopics(Object.entries(partitions).map(([name, partitions]) => ({ name, partitions }))).orThrow();
  await Promise.all([writeGroup(), writeCounts(), writeLists(), writeQueue(), writeSink()]);
} else {
  for (const name of ['counts', 'killed']) assert.notDeepEqual(globSync(`state/${name}/**/*.sqlite`), []);
  await Promise.all([checkGroup(), checkCounts(), checkLists(), checkSink()]);
  await checkQueue();
}
process.exit(0);
