// A program written for release 0.8.0. `write` created the data in data.tar.gz, and `check` continues with that data.
// usage, in the working directory of the cluster: node program.mjs write|check BOOTSTRAP_SERVERS
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, readFileSync, rmSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, PostponeError, serdes, UnrecoverableError } from '@naru/client';

const [mode, bootstrapServers] = process.argv.slice(2);
const client = new Client({ bootstrapServers });
const admin = client.admin();
const producer = client.producer();
const text = { key: serdes.string(), value: serdes.string() };

const range = (from, end) => Array.from({ length: end - from }, (_, i) => from + i);
const headerOf = ({ headers }, name) => `${headers.find((header) => header[0] === name)?.[1]}`;
const pidOf = (node) => Number.parseInt(readFileSync(globSync(`cluster/${node}/**/node.pid`)[0], 'utf8'), 10);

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

async function read(topic, count) {
  const consumer = client.consumer({ autoOffsetReset: 'earliest', ...text });
  consumer.assign([{ topic, partition: 0 }]);
  const records = [];
  for (const end = Date.now() + 120_000; records.length < count && Date.now() < end; ) records.push(...(await consumer.poll(500)));
  await consumer.close();
  return records;
}

/** The topic and the group have the same name. `limit` is the number of jobs of a key that may run at once. */
const queues = [
  { name: 'by-option', limit: 1, options: { orderBy: 'key' } },
  { name: 'by-setting', limit: 1 },
  { name: 'in-pairs', limit: 2 },
];
const partitions = [0, 1, 2];
const keys = ['running', 'free', 'retrying', 'dying', 'blocked'];
/** The keys alternate, and their jobs are numbered. They fill two blocks of 256 offsets. */
const written = 70;
/** The first unfinished job of each key at the crash. */
const firstUnfinished = { running: 5, free: written, retrying: 30, dying: written, blocked: 0 };
/** The first jobs of the key `blocked` were delivered before the queue had an order. */
const deliveredEarly = 4;
const deadJob = 7;
/** A real stack would put the paths of the machine into the dead letters. */
const stack = 'UnrecoverableError: invalid\n    at charge (shop.js:1:1)';
const unfinishedCount = keys.reduce((sum, key) => sum + written - firstUnfinished[key], 0);

const jobsOf = (topic, ofKeys, numbers) =>
  partitions.flatMap((partition) => numbers.flatMap((n) => ofKeys.map((key) => ({ topic, partition, key, value: `${n}` }))));
const startWorker = (name, options, handler) =>
  client.worker({ groupId: name, topics: [name], concurrency: 50, ...text, ...options }, handler);

function expectProgress(name, expected) {
  const progressOf = ({ lag, counts: { locked, delayed, dead } }) => ({ lag: Number(lag), locked, delayed, dead });
  return eventually(async () => (await admin.listShareGroupOffsets(name)).map(progressOf), partitions.map(() => expected));
}

async function writeQueue({ name, limit, options }) {
  await producer.sendMany(jobsOf(name, ['blocked'], range(0, deliveredEarly)));
  const unordered = startWorker(name, {}, () => Promise.reject(new PostponeError(8_000)));
  await expectProgress(name, { lag: deliveredEarly, locked: 0, delayed: deliveredEarly, dead: 0 });
  await unordered.close();
  if (options === undefined) {
    await admin.incrementalAlterConfigs([{ resource: { type: 'group', name }, set: { 'share.key.concurrency': limit } }]).orThrow();
    await sleep(1_000);
  }
  const isEarly = ({ key, value }) => key === 'blocked' && Number(value) < deliveredEarly;
  await producer.sendMany(jobsOf(name, keys, range(0, written)).filter((job) => !isEarly(job)));
  startWorker(name, { ...options, deadLetter: `${name}-dead`, retry: { backoffMs: 40_000 } }, async ({ key, value }) => {
    if (key === 'dying' && Number(value) === deadJob) throw Object.assign(new UnrecoverableError('invalid', { cause: 'no total' }), { stack });
    if (Number(value) < firstUnfinished[key]) return;
    if (key === 'retrying') throw new Error('busy');
    await new Promise(() => {});
  });
}

const expectCrashState = ({ name, limit }) => expectProgress(name, { lag: unfinishedCount, locked: 2 * limit, delayed: limit, dead: 1 });

/** The worker does not ask for order, so only what was stored can keep it. */
async function checkQueue({ name, limit }) {
  const dead = await admin.listDeadJobs(name, { includeRecords: true });
  assert.deepEqual(dead.map(({ partition, record }) => `${partition} ${record.key} ${record.value}`).sort(), partitions.map((p) => `${p} dying ${deadJob}`));
  for (const letter of await read(`${name}-dead`, partitions.length)) {
    assert.match(headerOf(letter, 'dead-letter.cause'), /no total/);
    assert.match(headerOf(letter, 'dead-letter.stack'), /at charge \(shop/);
  }
  const end = written + 5;
  await producer.sendMany(jobsOf(name, keys, range(written, end)));
  const unfinished = new Map(partitions.flatMap((p) => keys.map((key) => [`${p} ${key}`, range(firstUnfinished[key], end)])));
  const faults = [];
  startWorker(name, {}, async ({ partition, key, value }, { attempt }) => {
    const [n, numbers] = [Number(value), unfinished.get(`${partition} ${key}`)];
    if (!numbers.slice(0, limit).includes(n)) faults.push(`${partition} ${key} ${n} has started before ${numbers[0]}, or again`);
    const hasFailed = key === 'retrying' && n < firstUnfinished.retrying + limit;
    if (hasFailed && attempt !== 2) faults.push(`${partition} ${key} ${n} has attempt ${attempt}`);
    // A successor that is delivered too early must find this job unfinished.
    await sleep(n < firstUnfinished[key] + deliveredEarly ? 100 : 1);
    if (numbers.includes(n)) numbers.splice(numbers.indexOf(n), 1);
  });
  await expectProgress(name, { lag: 0, locked: 0, delayed: 0, dead: 1 });
  assert.deepEqual({ [name]: faults }, { [name]: [] });
  assert.deepEqual([...unfinished].filter(([, numbers]) => numbers.length > 0), []);

  for (const partition of partitions) unfinished.get(`${partition} dying`).push(deadJob);
  await admin.retryDeadJobs(name).orThrow();
  await expectProgress(name, { lag: 0, locked: 0, delayed: 0, dead: 0 });
  assert.deepEqual([faults, [...unfinished.values()].flat()], [[], []]);
}

const sendTen = (first) => producer.sendMany(range(first, first + 10).map((i) => ({ topic: 'events', value: `${i}` })));
const proofsOfEvents = () => globSync('cluster/broker-2/data*/events-0/*.log.*.proof*');
const isrOfEvents = async () => (await admin.describeTopics(['events']))[0].partitions[0].isr.toSorted();

/** Broker 3 is frozen, and the states of the partitions list it under `aside`. It lacks the last ten events. */
async function setAside() {
  await sendTen(0);
  process.kill(pidOf('broker-3'), 'SIGSTOP');
  await sendTen(10);
  assert.deepEqual(await isrOfEvents(), [1, 2]);
  assert(globSync('cluster/coordinator-*/**/raft/*.log').some((file) => readFileSync(file).includes('"aside":[3]')));
}

/** Broker 2 crashes, and starts without a proof. No leader responds, so the proof that it writes stays provisional. */
async function loseProof() {
  const pid = pidOf('broker-2');
  const [command, ...argv] = readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, -1);
  process.kill(pidOf('broker-1'), 'SIGSTOP');
  process.kill(pid, 'SIGKILL');
  await sleep(300);
  for (const proof of proofsOfEvents()) rmSync(proof);
  const broker = spawn(command, argv.filter((flag) => flag !== '--supervised'), { stdio: 'ignore' });
  try {
    await eventually(() => proofsOfEvents().some((proof) => proof.includes('_-2_')), true);
  } finally {
    broker.kill('SIGKILL');
    await once(broker, 'exit');
  }
}

async function checkEvents() {
  await sendTen(20);
  assert.deepEqual((await read('events', 30)).map(({ value }) => Number(value)), range(0, 30));
  await eventually(isrOfEvents, [1, 2, 3]);
  await eventually(proofsOfEvents, []);
}

if (mode === 'write') {
  // Broker 3 leads no queue, so the jobs keep their locks when it is frozen.
  const assignments = [[1, 2, 3], [2, 1, 3], [1, 3, 2]];
  const topics = queues.flatMap(({ name }) => [{ name, assignments }, { name: `${name}-dead`, partitions: 1 }]);
  await admin.createTopics([...topics, { name: 'events', assignments: [[1, 2, 3]] }]).orThrow();
  await Promise.all(queues.map(writeQueue));
  await Promise.all(queues.map(expectCrashState));
  await sleep(2_000);
  await setAside();
  await loseProof();
} else {
  await Promise.all([checkEvents(), ...queues.map(checkQueue)]);
}
process.exit(0);
