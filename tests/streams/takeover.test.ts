// An application changes from Java to TypeScript and back. It must write what Java alone writes for the same input.
// Needs Java and Maven. `npm run test:streams` runs it, `npm test` does not.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, type ConsumerRecord } from '@naru/client';
import { Streams } from '@naru/streams';
import { startCluster, type TestCluster } from '@naru/testing';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { Unavailable } from '../harness/installed.ts';
import { KafkaRelease } from '../harness/kafka-release.ts';
import { inputOf, inputTopics } from './takeover/input.ts';
import { internalTopics, partitions, readAll, unprocessed } from './takeover/topics.ts';
import { topologyOf } from './takeover/topology.ts';

type View = (records: readonly ConsumerRecord[]) => string[];

const text = ({ partition, key, value }: ConsumerRecord): string =>
  JSON.stringify([partition, key?.toString('latin1'), value?.toString('latin1')]);
const everyRecord: View = (records) => records.map((record) => `${text(record)} at ${record.timestamp}`);
// Downstream of an internal topic, records of different partitions have no fixed order.
const everyUpdate: View = (records) => records.map(text).sort();
const finalTable: View = (records) => {
  const last = new Map(records.map((record) => [String(record.key), record]));
  return everyUpdate([...last.values()].filter(({ value }) => value !== null));
};

/** The part of each output topic that is compared. */
const views: Readonly<Record<string, View>> = {
  words: everyUpdate,
  windows: everyRecord,
  suppressed: everyRecord,
  sessions: everyRecord,
  // A restart changes when a left join next scans for unmatched records, also in Java.
  'stream-join': (records) => everyRecord(records).sort(),
  'table-join': everyRecord,
  'foreign-key-join': finalTable,
};

const phaseTimeoutMs = 240_000;
const release = new KafkaRelease('4.3.0');
const directory = mkdtempSync(join(tmpdir(), 'naru-takeover-'));
let classes: string | undefined;
let unavailable: string | undefined;
let cluster: TestCluster;
let client: Client;

beforeAll(async () => {
  try {
    classes = await release.compile(join(import.meta.dirname, 'takeover', 'Takeover.java'));
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    unavailable = error.message;
    console.warn(`the takeover with Java is skipped: ${unavailable}`);
    return;
  }
  cluster = await startCluster({ brokers: 1 });
  client = new Client({ bootstrapServers: cluster.bootstrapServers });
  const outputs = Object.keys(views).flatMap((name) => [`mixed.${name}`, `alone.${name}`]);
  await client
    .admin()
    .createTopics([...inputTopics, ...outputs].map((name) => ({ name, partitions })))
    .orThrow();
  const producer = client.producer();
  for (const [phase, run] of [runJava, runTypeScript, runJava].entries()) {
    await producer.sendMany(inputOf(phase));
    await run('mixed');
  }
  await runJava('alone');
}, 5 * phaseTimeoutMs);

beforeEach(({ skip }) => skip(unavailable !== undefined, unavailable));

afterAll(async () => {
  await client?.close();
  await cluster?.[Symbol.asyncDispose]();
  for (const path of [directory, classes]) if (path !== undefined) rmSync(path, { recursive: true, force: true });
});

test.for(Object.entries(views))(
  '%s: Java, TypeScript and Java again write what Java alone writes',
  async ([name, view]) => {
    const expected = view(await readAll(client, `alone.${name}`));
    expect(expected.length).toBeGreaterThan(50);
    expect(view(await readAll(client, `mixed.${name}`))).toEqual(expected);
  },
);

test('TypeScript adds no internal topic to those of Java', async () => {
  const expected = await internalTopics(client.admin(), 'alone');
  expect(expected.length).toBeGreaterThan(10);
  expect(await internalTopics(client.admin(), 'mixed')).toEqual(expected);
});

/** Java keeps its directory, so the second time it restores exactly what TypeScript has written. */
async function runJava(id: string): Promise<void> {
  const options = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', `-Djava.io.tmpdir=${directory}`];
  const program = ['-cp', `${classes}:${await release.classPath()}`, 'Takeover'];
  const argv = [...options, ...program, cluster.bootstrapServers, id, join(directory, 'java')];
  const java = spawn('java', argv, { stdio: ['pipe', 'ignore', 'pipe'] });
  const ended = Promise.all([once(java, 'exit'), java.stderr.toArray()]).then(([[status], stderr]) => {
    if (status !== 0) throw new Error(`Java ended with ${status}: ${stderr.join('')}`);
  });
  try {
    await untilProcessed(id, ended);
    java.stdin.end();
    await ended;
  } finally {
    java.kill('SIGKILL');
  }
}

async function runTypeScript(id: string): Promise<void> {
  await using application = new Streams(topologyOf(id), {
    applicationId: id,
    bootstrapServers: cluster.bootstrapServers,
    stateDir: join(directory, 'typescript'),
    cacheMaxBytes: 0,
    commitInterval: 200,
  });
  await application.start();
  await untilProcessed(id, application.ended());
}

/** Throws the error of `ended` if the application fails. */
async function untilProcessed(id: string, ended: Promise<void>): Promise<void> {
  await using admin = client.admin();
  const deadline = performance.now() + phaseTimeoutMs;
  for (;;) {
    await Promise.race([ended, delay(300)]);
    const left = await unprocessed(admin, id);
    if (left.length === 0) return;
    if (performance.now() > deadline) throw new Error(`${id} has not processed ${left.join(', ')}`);
  }
}
