// A program written for release 0.7.0. `write` created the data in data.tar.gz, and `check` continues with that data.
// usage, in the working directory of the cluster: node program.mjs write|check BOOTSTRAP_SERVERS
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, serdes } from '@naru/client';
import { Streams, StreamsBuilder, windows } from '@naru/streams';

const [mode, bootstrapServers] = process.argv.slice(2);
const isWriting = mode === 'write';
const client = new Client({ bootstrapServers });
const admin = client.admin();
const producer = client.producer();
const text = { key: serdes.string(), value: serdes.string() };

const range = (from, end, step = 1) => Array.from({ length: Math.ceil((end - from) / step) }, (_, i) => from + i * step);
const headerOf = ({ headers }, name) => `${headers.find((header) => header[0] === name)?.[1]}`;
const filesOf = (topic, pattern) => globSync(`cluster/*/data*/${topic}-0/${pattern}`);
const stateOf = async (topic) => (await admin.describeTopics([topic]))[0].partitions[0];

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

async function readUntil(topic, isLast) {
  const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed', ...text });
  consumer.assign([{ topic, partition: 0 }]);
  const read = [];
  for (const end = Date.now() + 120_000; !read.some(isLast) && Date.now() < end; ) read.push(...(await consumer.poll(500)));
  await consumer.close();
  return read;
}

/** Reads up to the last expected record instead of counting, so that repeated and skipped records both show. */
async function expectTopic(topic, expected) {
  const read = await readUntil(topic, ({ value }) => value === expected.at(-1));
  assert.deepEqual({ [topic]: read.map(({ value }) => value) }, { [topic]: expected });
  return read;
}

const valueOf = (i) => `record ${i}`.padEnd(300, '.');
const sendTen = (topic, first) => producer.sendMany(range(first, first + 10).map((i) => ({ topic, value: valueOf(i) })));

/** The leader compresses these batches, because of a dynamic setting of the brokers. */
async function recompression() {
  if (isWriting) {
    const resource = { type: 'broker', name: '' };
    await admin.incrementalAlterConfigs([{ resource, set: { 'log.recompression.enable': true } }]).orThrow();
    await sleep(1_000);
  }
  await sendTen('compressed', isWriting ? 0 : 10);
  await expectTopic('compressed', range(0, isWriting ? 10 : 20).map(valueOf));
  const segments = filesOf('compressed', '*.log').map((file) => readFileSync(file));
  assert(segments.length >= 3 && !segments.some((bytes) => bytes.includes('.'.repeat(200))));
}

/**
 * The table is newer than the stream, and the last record of the first task is dropped, so only the entry
 * `naru written` has that task's progress. The number 13 is out of order, and waits with a header at the crash.
 */
async function streams() {
  const send = (partition, numbers) =>
    producer.sendMany(numbers.map((n) => ({ topic: 'clicks', partition, key: 'ada', value: `${n}`, timestamp: 1_000 * n })));
  const builder = new StreamsBuilder();
  builder
    .stream('clicks', text)
    .filter(({ value }) => Number.isInteger(Number(value)))
    .leftJoin(builder.table('users', text), (click) => click)
    .groupBy(() => 'all', text)
    .windowedBy(windows.tumbling({ size: '8s', grace: 0 }))
    .reduce((list, value) => `${list},${value}`, { logging: { 'retention.ms': -1 } })
    .suppress({ until: 'window-closes' })
    .toStream()
    .map(({ key: { key }, value }) => ({ key, value }))
    .to('visits', text);
  const options = { bootstrapServers, stateDir: 'state', processingGuarantee: 'exactly_once_v2', instanceId: 'one' };
  const start = (more) => new Streams(builder.build(), { applicationId: 'visits', ...options, ...more }).start();
  if (isWriting) {
    await producer.sendMany([0, 1].map((partition) => ({ topic: 'users', partition, key: 'ada', value: 'Ada', timestamp: 1e6 })));
    await Promise.all([send(0, [1, 3, 5, 7, 9, 11, 15, 13, 17, 19, 600.5]), send(1, [2, 4, 6, 8])]);
    await start({ maxTaskIdle: 3_600_000 });
  }
  const hasEntry = ({ metadata }) => /naru written \S+ 600500/.test(atob(metadata));
  await eventually(async () => (await admin.listGroupOffsets('visits')).some(hasEntry), true);
  const { name } = (await admin.describeTopics()).find((topic) => topic.name.endsWith('-repartition'));
  const hasHeader = (file) => /naru\.progress.015000/s.test(readFileSync(file, 'latin1'));
  await eventually(() => globSync(`cluster/*/data*/${name}-*/*.log`).some(hasHeader), true);
  if (!isWriting) {
    await Promise.all([send(0, range(21, 41, 2)), send(1, range(10, 41, 2))]);
    await start();
  }
  const later = ['8,9,10,11,12,14,15,13', ...[16, 24, 32].map((first) => `${range(first, first + 8)}`)];
  await expectTopic('visits', [`${range(1, 8)}`, ...(isWriting ? [] : later)]);
}

/** Rules store the time of their computation, and the start that their declaration has named. */
async function schedules() {
  const declare = (year, more) =>
    producer.schedule({ topic: 'reports', value: 'report' }, { id: 'report', everyMs: 86_400_000, at: Date.UTC(year, 0, 1), ...more });
  if (isWriting) {
    await declare(2120);
    await declare(2121, { reschedule: true });
    await producer.schedule({ topic: 'ticks', value: 'tick' }, { id: 'tick', everyMs: 1_000 });
  }
  for (const [year, isIgnored] of [[2121, false], [2122, true]]) {
    const { dueAt, timeIgnored = false } = await declare(year);
    assert.deepEqual([dueAt, timeIgnored], [Date.UTC(2121, 0, 1), isIgnored]);
  }
  const nowMs = Date.now();
  const isNew = (record) => Number(headerOf(record, 'schedule.due')) > nowMs;
  const ticks = await readUntil('ticks', isNew);
  assert(ticks.some(isNew));
  assert(ticks.every((tick) => Number(headerOf(tick, 'schedule.next')) > Number(headerOf(tick, 'schedule.due'))));
}

/**
 * Each ten records have another leader. The checkpoints have only the first epoch. Broker 3 is frozen and set aside
 * before the last ten records, so it lacks them. In `failed-over`, a single batch then has the new epoch, and recovery
 * takes it for corrupt unless a marker file or the journal confirms the epoch.
 */
async function writeEpochs() {
  const place = { topic: 'elected', partition: 0 };
  await Promise.all([sendTen('elected', 0), sendTen('failed-over', 0)]);
  await eventually(() => ['*.v2.epochcrc', '*.epoch.tmp'].map((pattern) => filesOf('{elected,failed-over}', pattern).length), [6, 0]);
  for (const replicas of [[2, 3, 1], [3, 1, 2]]) {
    await admin.alterPartitionReassignments([{ ...place, replicas }]).orThrow();
    await eventually(() => admin.electLeaders('preferred', [place]).then(async () => (await stateOf('elected')).leader), replicas[0]);
    await sendTen('elected', 10 * (replicas[0] - 1));
  }
  process.kill(Number.parseInt(readFileSync(globSync('cluster/broker-3/**/node.pid')[0], 'utf8'), 10), 'SIGSTOP');
  await Promise.all([sendTen('elected', 30), producer.send({ topic: 'failed-over', value: valueOf(10) })]);
  assert.deepEqual((await stateOf('elected')).isr.toSorted(), [1, 2]);
  assert.equal(filesOf('elected', '*.epoch.tmp').length, 8, `${filesOf('elected', '*')}`);
}

async function checkEpochs() {
  await Promise.all([sendTen('elected', 40), sendTen('failed-over', 11)]);
  await expectTopic('failed-over', range(0, 21).map(valueOf));
  const epochs = (await expectTopic('elected', range(0, 50).map(valueOf))).map(({ leaderEpoch }) => leaderEpoch);
  assert.deepEqual(range(1, 50).filter((i) => epochs[i] > epochs[i - 1]), [10, 20, 30, 40]);
  await eventually(async () => (await stateOf('elected')).isr.toSorted(), [1, 2, 3]);
}

if (isWriting) {
  const topics = [
    { name: 'elected', assignments: [[1, 2, 3]] },
    { name: 'failed-over', assignments: [[3, 1, 2]] },
    { name: 'compressed', partitions: 1, configs: { 'compression.type': 'gzip' } },
    ...['clicks', 'users'].map((name) => ({ name, partitions: 2 })),
    ...['visits', 'reports', 'ticks'].map((name) => ({ name, partitions: 1 })),
  ];
  await admin.createTopics(topics).orThrow();
}
await Promise.all([recompression(), streams(), schedules()]);
await (isWriting ? writeEpochs() : checkEpochs());
process.exit(0);
