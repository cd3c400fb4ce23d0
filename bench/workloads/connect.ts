import assert from 'node:assert';
import { once } from 'node:events';
import { appendFileSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import type { WorkerProcess } from '../../tests/connect/harness/worker-process.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { run } from '../../tests/harness/processes.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { javaVersion, javaWorker, naruWorker, startStandalone } from '../connect-workers.ts';
import { atLeast, atMost, type Figure } from '../report.ts';
import { ifKafkaIsAvailable } from '../systems.ts';
import { costOf, residentMebibytesOf } from '../usage.ts';

const javaFileConnectors = `org.apache.kafka:connect-file:${javaVersion}`;
const lineBytes = 100;
const linesPerWrite = 10_000;
/** The share of a transfer that is not measured, because it includes the start of the task. */
const warmUpShare = 1 / 3;
const idleConnectors = 50;

interface Setup {
  readonly client: Client;
  readonly input: string;
  readonly lines: number;
  start(command: readonly string[]): Promise<WorkerProcess>;
}

/** Runs Naru's and Java's standalone worker with the same settings, one after the other, on one broker of Naru. */
export async function benchConnect(scale: number): Promise<Figure[]> {
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  const { bootstrapServers } = cluster;
  await using client = new Client({ bootstrapServers, logger: false });
  const setup: Setup = {
    client,
    input: join(cluster.dataDirectory, 'input.txt'),
    lines: Math.ceil(200 * scale) * linesPerWrite,
    start: (command) => startStandalone(command, { 'bootstrap.servers': bootstrapServers }),
  };
  for (let first = 0; first < setup.lines; first += linesPerWrite) {
    const lines = Array.from({ length: linesPerWrite }, (_, i) => `${first + i}`.padEnd(lineBytes - 1, ' some text'));
    appendFileSync(setup.input, `${lines.join('\n')}\n`);
  }
  // The first start also builds the bundle of a checkout, so it is not the one that is timed.
  const idleMegabytes = await measureIdle(setup);
  const naru = await measureFiles(setup, 'naru', naruWorker);
  const java = await ifKafkaIsAvailable("Java's worker", async () =>
    measureFiles(setup, 'java', await javaWorker('connect-file', [javaFileConnectors])),
  );
  const running = { name: 'target is up', value: await measureHttpSink(setup, 'naru', 204) };
  const down = await measureHttpSink(setup, 'naru', 503);
  return [
    ...(['source', 'sink'] as const).flatMap((kind): Figure[] => [
      {
        name: `Connect: file ${kind}`,
        value: naru[kind].rate,
        limit: ofJava(java?.[kind].rate),
        unit: 'records/s',
        aim: atLeast(1.5, 'limit'),
      },
      { name: `Connect: file ${kind}, CPU`, value: naru[kind].cpu, limit: ofJava(java?.[kind].cpu), unit: 'µs/record' },
    ]),
    {
      name: 'Connect: start to ready',
      value: naru.readyMs,
      limit: ofJava(java?.readyMs),
      unit: 'ms',
      aim: atMost(0.2, 'limit'),
    },
    {
      name: `Connect: ${idleConnectors} idle connectors, resident`,
      value: idleMegabytes,
      unit: 'MB',
      aim: atMost(200),
    },
    {
      name: 'Connect: sink whose target is down, resident',
      value: down,
      unit: 'MB',
      limit: running,
      aim: atMost(1, 'limit'),
    },
  ];
}

function ofJava(value: number | undefined): Figure['limit'] {
  return value === undefined ? undefined : { name: `Java ${javaVersion}`, value };
}

/** A whole transfer precedes the measured one, so that the compilers of the worker have warmed up. */
async function measureFiles(setup: Setup, topic: string, command: readonly string[]) {
  const startedAtMs = performance.now();
  await using worker = await setup.start(command);
  const readyMs = performance.now() - startedAtMs;
  await transfer(setup, worker, `${topic}-warm-up`);
  return { readyMs, ...(await transfer(setup, worker, topic)) };
}

/** Copies the input to a topic and then to a file, and checks the copy. */
async function transfer({ client, input, lines }: Setup, worker: WorkerProcess, topic: string) {
  await createTopic(client, { name: topic, partitions: 1 });
  await using admin = client.admin();
  const measure = async (count: () => Promise<number>): Promise<{ rate: number; cpu: number }> => {
    await worker.until('the transfer has warmed up', async () => (await count()) >= lines * warmUpShare);
    const left = lines - (await count());
    const { seconds, cpuSeconds } = await costOf([worker.pid as number], () =>
      worker.until('the transfer is complete', async () => (await count()) >= lines),
    );
    return { rate: left / seconds, cpu: (cpuSeconds / left) * 1e6 };
  };
  await worker.putConnector(`${topic}-source`, { 'connector.class': 'FileStreamSource', file: input, topic });
  const source = await measure(async () =>
    Number((await admin.listOffsets([{ topic, partition: 0, spec: 'latest' }]))[0]?.offset),
  );
  const file = join(worker.directory, `${topic}.txt`);
  await worker.putConnector(`${topic}-sink`, { 'connector.class': 'FileStreamSink', file, topics: topic });
  const sink = await measure(async () => (statSync(file, { throwIfNoEntry: false })?.size ?? 0) / lineBytes);
  assert.strictEqual((await run('cmp', [input, file])).status, 0, `the copy through ${topic} differs`);
  for (const kind of ['source', 'sink']) await worker.request('DELETE', `/connectors/${topic}-${kind}`);
  return { source, sink };
}

/** Half of the connectors are sources and half are sinks. Each has moved a record, so its connections are open. */
async function measureIdle({ client, start }: Setup): Promise<number> {
  await using worker = await start(naruWorker);
  const topics = Array.from({ length: idleConnectors / 2 }, (_, index) => `idle-${index}`);
  const file = join(worker.directory, 'line.txt');
  writeFileSync(file, 'a line\n');
  for (const topic of topics) {
    await createTopic(client, { name: topic, partitions: 1 });
    await worker.putConnector(`${topic}-source`, { 'connector.class': 'FileStreamSource', file, topic });
    await worker.putConnector(`${topic}-sink`, { 'connector.class': 'FileStreamSink', file: topic, topics: topic });
  }
  await worker.until('all sinks have written', () =>
    topics.every((topic) => statSync(join(worker.directory, topic), { throwIfNoEntry: false })?.size),
  );
  const megabytes = await peakMegabytes(worker, 10_000);
  await worker.stop();
  return megabytes;
}

/** The sink has the whole topic before it, and retries so often that it makes the attempts of an hour in seconds. */
async function measureHttpSink({ start }: Setup, topics: string, status: number): Promise<number> {
  let requests = 0;
  await using server = createServer((request, response) => {
    requests++;
    request.resume().on('end', () => response.writeHead(status).end());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  await using worker = await start(naruWorker);
  await worker.putConnector(`http-${status}`, {
    'connector.class': 'HttpSink',
    'http.url': `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    'http.body.format': 'lines',
    'errors.retry.delay.max.ms': 10,
    topics,
  });
  await worker.until('the sink has sent a request', () => requests > 0);
  return await peakMegabytes(worker, 6_000);
}

async function peakMegabytes({ pid }: WorkerProcess, durationMs: number): Promise<number> {
  let mebibytes = 0;
  for (const endMs = performance.now() + durationMs; performance.now() < endMs; await delay(100)) {
    mebibytes = Math.max(mebibytes, residentMebibytesOf(pid as number));
  }
  return (mebibytes * 2 ** 20) / 1e6;
}
