// A program written for release 0.6.0. `write` created the data in data.tar.gz, and `check` continues with that data.
// usage: node program.mjs write|check BOOTSTRAP_SERVERS
// It must run in the working directory of the cluster, because the store has a relative path.
import assert from 'node:assert/strict';
import { existsSync, globSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { zstdCompressSync } from 'node:zlib';
import { Client, serdes } from '@naru/client';
import { Streams, StreamsBuilder, windows } from '@naru/streams';

const [mode, bootstrapServers] = process.argv.slice(2);
const isWriting = mode === 'write';
const client = new Client({ bootstrapServers });
const admin = client.admin();
const producer = client.producer();
const text = { key: serdes.string(), value: serdes.string() };
const dayMs = 86_400_000;
/** What the cluster has told the writing run, and depends on the date of that run. */
const notes = isWriting ? { dueAt: {} } : JSON.parse(readFileSync('notes.json', 'utf8'));

const range = (from, end, step = 1) => Array.from({ length: Math.ceil((end - from) / step) }, (_, i) => from + i * step);
const offsetOf = async (topic, spec) => (await admin.listOffsets([{ topic, partition: 0, spec }]))[0].offset;
const configure = (name, set) => admin.incrementalAlterConfigs([{ resource: { type: 'topic', name }, set }]).orThrow();
const segmentsOf = (topic) => globSync(`cluster/*/data*/${topic}-0/*.log*`).map((file) => readFileSync(file));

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
async function expectTopic(topic, expected, describe = ({ value }) => value) {
  const read = await readUntil(topic, (record) => describe(record) === expected.at(-1));
  assert.deepEqual({ [topic]: read.map(describe) }, { [topic]: expected });
}

const int = (bytes, n) => Buffer.from(BigInt.asUintN(8 * bytes, BigInt(n)).toString(16).padStart(2 * bytes, '0'), 'hex');
const sized = (length, ...parts) => Buffer.concat([length(Buffer.concat(parts).length), ...parts]);
const [int16, int32, int64] = [2, 4, 8].map((bytes) => (n) => int(bytes, n));
const septets = (n) => (n < 128 ? [n] : [(n & 127) | 128, ...septets(n >>> 7)]);
const varint = (n) => Buffer.from(septets((n << 1) ^ (n >> 31)));

function crc32c(bytes) {
  let crc = -1;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0x82f63b78 : 0);
  }
  return ~crc;
}

const timeOf = (i) => 1_700_000_000_000 + 60_000 * i;
const valueOf = (i) => `record ${i}`.padEnd(300, '.');

/** Ten records with -1 as their largest timestamp, as sarama 1.38 sends them. Every second batch has zstd. */
function unsetBatch(first) {
  const record = (n) =>
    sized(varint, Buffer.of(0), ...[60_000 * n, n, -1].map(varint), sized(varint, Buffer.from(valueOf(first + n))), varint(0));
  const records = Buffer.concat(range(0, 10).map(record));
  const [codec, payload] = first % 20 === 0 ? [0, records] : [4, zstdCompressSync(records)];
  const noProducer = [int64(-1), int16(-1), int32(-1)];
  const body = Buffer.concat([int16(codec), int32(9), int64(timeOf(first)), int64(-1), ...noProducer, int32(10), payload]);
  return Buffer.concat([int64(0), sized(int32, int32(0), Buffer.of(2), int32(crc32c(body)), body)]);
}

/** Sends version 7 of Kafka's Produce request with acks=all, and returns the error code and the offset. */
async function produceRaw(topic, batch) {
  const [{ partitions }] = await admin.describeTopics([topic]);
  const { host, port } = (await admin.describeCluster()).brokers.find(({ id }) => id === partitions[0].leader);
  const header = [int16(0), int16(7), int32(1), sized(int16, Buffer.from('raw'))];
  const data = [int32(1), sized(int16, Buffer.from(topic)), int32(1), int32(0), sized(int32, batch)];
  const socket = connect(port, host);
  socket.write(sized(int32, ...header, int16(-1), int16(-1), int32(30_000), ...data));
  let response = Buffer.alloc(0);
  for await (const chunk of socket) {
    response = Buffer.concat([response, chunk]);
    if (response.length >= 32 + topic.length) break;
  }
  return [response.readInt16BE(22 + topic.length), Number(response.readBigInt64BE(24 + topic.length))];
}

/** Begins a segment at least every 100 records. */
async function sendUnset(topic, from, end) {
  await configure(topic, { 'segment.ms': 2_000 });
  for (const first of range(from, end, 10)) {
    if (first % 100 === 0) await sleep(2_100);
    assert.deepEqual(await produceRaw(topic, unsetBatch(first)), [0, first]);
  }
  await configure(topic, { 'segment.ms': 7 * dayMs });
}

/** Each record is a batch, and so an object of the store. The manifest then needs the pages of backup format 2. */
async function sendHistory(from, end) {
  for (const i of range(from, end)) await producer.send({ topic: 'history', value: valueOf(i), timestamp: timeOf(i) });
}

/** The records before these offsets are only in the store. */
const localStarts = { history: 60, 'unset-timestamps-tiered': 500 };

async function writeLogs() {
  await Promise.all([sendHistory(0, 60), sendUnset('unset-timestamps', 0, 600), sendUnset('unset-timestamps-tiered', 0, 500)]);
  // On Linux, this URL leads to the store wherever the archive is extracted.
  await admin.enableBackup({ url: 'file:///proc/self/cwd/store', objectBytes: 256 });
  const tiered = Object.keys(localStarts);
  for (const topic of tiered) await configure(topic, { 'remote.storage.enable': true, 'local.retention.ms': 1_000 });
  await admin.requestBackupPoint();
  await eventually(() => tiered.flatMap(segmentsOf).some((bytes) => bytes.includes('record ')), false);
  for (const topic of tiered) await configure(topic, { 'local.retention.ms': -2 });
  notes.heldRound = (await admin.describeBackup()).lastComplete.round;
  await admin.holdBackupPoint(notes.heldRound);
  await sendUnset('unset-timestamps-tiered', 500, 600);
  await sendHistory(60, 70);

  const [{ topicId }] = await admin.describeTopics(['history']);
  const manifests = globSync('store/*/partitions/*/*.manifest').map((file) => JSON.parse(readFileSync(file)));
  assert(manifests.some((manifest) => manifest.topic_id === topicId && manifest.format === 2));
  const largest = segmentsOf('unset-timestamps').flatMap((bytes) => (bytes.length > 0 ? bytes.readBigInt64BE(35) : []));
  assert(largest.length >= 3 * 6 && largest.every((timestamp) => timestamp === -1n), `${largest}`);
}

async function logs() {
  if (isWriting) await writeLogs();
  else {
    if (!existsSync('/proc/self/cwd')) await admin.enableBackup({ url: pathToFileURL('store').href });
    await sendHistory(70, 100);
    await admin.requestBackupPoint();
    await eventually(() => offsetOf('history', 'latest-tiered'), 99n);
  }
  const ends = { history: isWriting ? 70 : 100, 'unset-timestamps': 600, 'unset-timestamps-tiered': 600 };
  for (const [topic, end] of Object.entries(ends)) {
    const expected = range(0, end).map((i) => `${i} ${timeOf(i)} ${valueOf(i)}`);
    await expectTopic(topic, expected, ({ offset, timestamp, value }) => `${offset} ${timestamp} ${value}`);
    assert.equal(await offsetOf(topic, 'earliest-local'), BigInt(localStarts[topic] ?? 0));
  }
  assert.deepEqual((await admin.describeBackup()).heldPoints.map(({ round }) => round), [notes.heldRound]);
}

/**
 * At the crash, the odd numbers from 11 to 19 wait in the repartition topic. The even ones up to 8 follow them there
 * and are already processed, which only the cuts of the committed offset say.
 */
async function streams() {
  const send = (partition, numbers) =>
    producer.sendMany(numbers.map((n) => ({ topic: 'clicks', partition, key: `${n}`, value: `${n}`, timestamp: 1_000 * n })));
  const builder = new StreamsBuilder();
  builder
    .stream('clicks', text)
    // A fraction advances only the progress of its task.
    .filter(({ value }) => Number.isInteger(Number(value)))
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
    await send(0, [1, 3, 5, 7, 9.25, 9, 11, 13, 15.5, 15, 17, 19]);
    await start({ maxTaskIdle: 3_600_000 });
    await eventually(async () => (await admin.listGroupOffsets('visits')).some(({ offset }) => offset === 12n), true);
    await send(1, [2, 4, 6, 8, 9.5]);
  }
  const hasBoth = ({ metadata }) => /naru progress.*naru cuts \S+ \d+,9250,\d+/s.test(atob(metadata));
  await eventually(async () => (await admin.listGroupOffsets('visits')).some(hasBoth), true);
  if (!isWriting) {
    await Promise.all([send(0, range(21, 41, 2)), send(1, range(10, 41, 2))]);
    await start();
  }
  await expectTopic('visits', range(0, isWriting ? 8 : 40, 8).map((first) => `${range(first || 1, first + 8)}`));
}

const twiceDaily = { cron: '0 2,14 * * *', timeZone: 'Europe/Berlin' };
/** These wait for over 90 years, and are in the order of their times. */
const distant = {
  time: { at: Date.UTC(2120, 0, 1) },
  replaced: { at: Date.UTC(2121, 0, 1) },
  cron: { at: Date.UTC(2122, 0, 1), ...twiceDaily },
  interval: { at: Date.UTC(2123, 0, 1), everyMs: dayMs },
  delay: { delayMs: 99 * 365 * dayMs },
};
const headerOf = ({ headers }, name) => `${headers.find((header) => header[0] === name)?.[1]}`;
const dueOf = (record) => Number(headerOf(record, 'schedule.due'));
const schedule = (topic, id, timing, value = id) =>
  producer.schedule({ topic, key: id, value, headers: [['origin', 'shop']] }, { id, ...timing });

async function writeSchedules() {
  const note = async (topic, id, ...rest) => (notes.dueAt[id] = (await schedule(topic, id, ...rest)).dueAt);
  await note('reminders', 'delivered', { delayMs: 0 });
  await expectTopic('reminders', ['delivered']);
  await note('small', 'lost', { delayMs: 5_000 }, 'large'.repeat(400));
  await configure('small', { 'max.message.bytes': 1_000 });
  await eventually(async () => (await admin.listScheduledTopics()).find(({ topic }) => topic === 'small').lost, 1);
  await note('reports', 'report', twiceDaily);
  await note('ticks', 'tick', { everyMs: 1_000 });
  await readUntil('ticks', ({ offset }) => offset === 2n);
  // The crash comes before these times.
  await schedule('reminders', 'replaced', { delayMs: 30_000 }, 'outdated');
  await schedule('reminders', 'cancelled', { delayMs: 30_000 });
  await schedule('reminders', 'cancelled rule', { everyMs: 30_000 });
  for (const id of ['cancelled', 'cancelled rule']) assert(await producer.cancelScheduled('reminders', id));
  await note('reminders', 'missed delay', { delayMs: 30_000 });
  await note('reminders', 'missed time', { at: Date.now() + 31_000 });
  for (const [id, timing] of Object.entries(distant)) await note('reminders', id, timing);
  assert.equal(await offsetOf('reminders', 'latest'), 1n);
}

async function checkWaiting() {
  const [past, ids] = [['delivered', 'missed delay', 'missed time'], Object.keys(distant)];
  await expectTopic('reminders', past.map((id) => `${id} ${notes.dueAt[id]}`), (record) => `${record.value} ${dueOf(record)}`);
  const describe = ({ id, dueAt, everyMs, cron, timeZone }) => ({ id, dueAt, everyMs, cron, timeZone });
  const expectListed = (listed) =>
    eventually(
      async () => (await admin.listScheduled('reminders')).map(describe),
      listed.map((id) => describe({ id, dueAt: notes.dueAt[id], ...distant[id] })),
    );
  await expectListed(ids);
  // A declaration of the same rule keeps the stored time.
  for (const id of ['cron', 'interval']) assert.equal((await schedule('reminders', id, distant[id])).dueAt, notes.dueAt[id]);
  for (const [i, id] of ids.entries()) {
    await admin.sendScheduled('reminders', [id]).orThrow();
    await eventually(() => offsetOf('reminders', 'latest'), BigInt(past.length + i + 1));
  }
  const contents = (record) => `${record.key} ${record.value} ${headerOf(record, 'schedule.id')} ${headerOf(record, 'origin')}`;
  await expectTopic('reminders', [...past, ...ids].map((id) => `${id} ${id} ${id} shop`), contents);
  await expectListed(['cron', 'interval']);
}

async function checkRepeating() {
  const nowMs = Date.now();
  const ticks = (await readUntil('ticks', (record) => dueOf(record) > nowMs)).map(dueOf);
  assert(ticks[0] === notes.dueAt.tick && ticks.at(-1) > nowMs, `${ticks}`);
  assert(ticks.every((dueAt, i) => (dueAt - ticks[0]) % 1_000 === 0 && dueAt > (ticks[i - 1] ?? 0)), `${ticks}`);

  const nextReport = async () => (await admin.listScheduled('reports'))[0].dueAt;
  await eventually(async () => (await nextReport()) > nowMs, true);
  const dueAt = await nextReport();
  assert(dueAt < nowMs + dayMs);
  assert.match(new Date(dueAt).toLocaleTimeString('de', { timeZone: twiceDaily.timeZone }), /^(0?2|0?3|14):00:00$/);
  if (dueAt === notes.dueAt.report) return;
  // All missed occurrences give one record. A regular one may have followed since the start of the cluster.
  const [first, ...others] = (await readUntil('reports', () => true)).map(dueOf);
  assert.deepEqual([first, ...others.filter((other) => other < nowMs - 600_000)], [notes.dueAt.report]);
}

/** A lost record is kept for seven days. */
async function checkLost() {
  const ageMs = Date.now() - notes.dueAt.lost;
  const failed = async () => (await admin.listScheduled('small')).map(({ id, failure }) => [id, failure !== undefined]);
  if (ageMs < 6 * dayMs) await eventually(failed, [['lost', true]]);
  if (ageMs > 8 * dayMs) await eventually(failed, []);
  assert.equal(await offsetOf('small', 'latest'), 0n);
}

if (isWriting) {
  const names = [...Object.keys(localStarts), 'unset-timestamps', 'clicks', 'visits', 'reminders', 'reports', 'ticks', 'small'];
  await admin.createTopics(names.map((name) => ({ name, partitions: name === 'clicks' ? 2 : 1 }))).orThrow();
  await Promise.all([logs(), streams()]);
  await writeSchedules();
  writeFileSync('notes.json', JSON.stringify(notes));
} else await Promise.all([logs(), streams(), checkWaiting(), checkRepeating(), checkLost()]);
process.exit(0);
