// The examples of streams, as examples/README.md shows them: each is run, killed, and run again.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client, type ConsumerRecord, type ProducerRecord } from '@naru/client';
import { startCluster, type TestCluster } from '@naru/testing';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { freePort } from '../harness/ports.ts';

const root = join(import.meta.dirname, '../..');
const patiently = { timeout: 50_000, interval: 100 };
const slow = { timeout: 150_000 };
let directory: string;
let cluster: TestCluster;
let client: Client;
let running: ChildProcess | undefined;

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'naru-examples-'));
  cluster = await startCluster({ brokers: 1 });
  client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
});

afterEach(async () => {
  await kill();
  await client.close();
  await cluster[Symbol.asyncDispose]();
  rmSync(directory, { recursive: true, force: true });
});

async function start(example: string, ...more: string[]): Promise<void> {
  const argv = [join(root, 'examples', example), '--bootstrap-server', cluster.bootstrapServers, ...more];
  const env = { NODE_COMPILE_CACHE: join(root, 'node_modules/.cache/naru'), ...process.env, TMPDIR: directory };
  running = spawn(process.execPath, argv, { env });
  let output = '';
  for (const stream of [running.stdout, running.stderr]) {
    stream?.on('data', (text) => {
      output += text;
    });
  }
  await expect.poll(() => output, patiently).toContain(`pid ${running.pid}`);
}

async function kill(): Promise<void> {
  if (running?.kill('SIGKILL')) await once(running, 'exit');
}

async function send(...records: ProducerRecord[]): Promise<void> {
  await using producer = client.producer();
  await producer.sendMany(records);
}

/** Each call returns all committed records so far. */
function readerOf(topic: string): () => Promise<ConsumerRecord[]> {
  const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  consumer.assign([0, 1, 2].map((partition) => ({ topic, partition })));
  const records: ConsumerRecord[] = [];
  return async () => {
    records.push(...(await consumer.poll(100)));
    return records;
  };
}

function order(customer: string, total: number, timestamp = Date.now()): ProducerRecord {
  return { topic: 'orders', value: JSON.stringify({ customer, total }), timestamp };
}

test('word-count.ts resumes with the right counts', slow, async () => {
  await start('word-count.ts');
  const read = readerOf('word-counts');
  const counts = async () => Object.fromEntries((await read()).map(({ key, value }) => [key, value?.readBigInt64BE()]));
  await send({ topic: 'lines', value: 'To be, or' });
  await expect.poll(counts, patiently).toEqual({ to: 1n, be: 1n, or: 1n });
  await send({ topic: 'lines', value: 'not to' });
  await kill();
  await send({ topic: 'lines', value: 'be' });
  await start('word-count.ts');
  await expect.poll(counts, patiently).toEqual({ to: 2n, be: 2n, or: 1n, not: 1n });
});

test('orders-with-customers.ts keeps its customers, and skips invalid orders', slow, async () => {
  await start('orders-with-customers.ts');
  const read = readerOf('named-orders');
  const joined = async () => (await read()).map(({ value }) => Object.values(JSON.parse(String(value))).join()).sort();
  await send({ topic: 'customers', key: 'ada', value: 'Ada Lovelace' });
  await send({ topic: 'orders', value: '{}' }, order('ada', 1));
  await expect.poll(joined, patiently).toEqual(['ada,1,Ada Lovelace']);
  await kill();
  await send(order('ada', 2), order('bob', 3));
  await start('orders-with-customers.ts');
  await expect.poll(joined, patiently).toEqual(['ada,1,Ada Lovelace', 'ada,2,Ada Lovelace', 'bob,3,']);
});

test('revenue-by-window.ts resumes with its sums, and serves them', slow, async () => {
  const port = String(await freePort());
  const query = async () => (await fetch(`http://localhost:${port}/stores/revenue?key=ada`)).json();
  const earlier = Date.now() - 60_000;
  await start('revenue-by-window.ts', '--port', port);
  await send(order('ada', 30, earlier), order('bob', 1));
  await expect.poll(query, patiently).toMatchObject({ rows: [{ value: 30 }] });
  await kill();
  await send(order('ada', 12, earlier), order('ada', 5));
  await start('revenue-by-window.ts', '--port', port);
  await expect.poll(query, patiently).toMatchObject({ rows: [{ value: 42 }, { value: 5 }] });
});
