/** The loads beside the measured client. Each runs as an `Agent`, so that it does not delay that client. */

import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, type TopicPartition } from '@naru/client';
import { SeededRandom } from '@naru/runtime/simulated';
import { serveRequests } from '../../tests/harness/faults/agent.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { atRate } from '../pace.ts';
import { assignmentsFrom } from './placement.ts';

export interface Flood {
  readonly kind?: keyof typeof loads;
  readonly partitions: number;
  /** Records of 1 KiB, which a consumer then reads. The default is as many as the cluster acknowledges. */
  readonly perSecond?: number;
  /** Limits a replay. */
  readonly mbPerSecond?: number;
}

type Start = { readonly command: 'start'; readonly bootstrapServers: string; readonly host: number } & Flood;
/** `stop` responds with a summary of the load. */
type Request = { readonly id: number } & (Start | { readonly command: 'stop' });

let isStopped = false;
let summary: Promise<string> | undefined;

const perSecondSince = (startMs: number, count: number): number =>
  Math.round((1_000 * count) / (performance.now() - startMs));

async function create(client: Client, topic: string, { host, partitions }: Start, own = {}): Promise<TopicPartition[]> {
  const configs = { 'min.insync.replicas': 2, 'file.delete.delay.ms': 0, ...own };
  await createTopic(client, { name: topic, assignments: assignmentsFrom(host, partitions), configs });
  return Array.from({ length: partitions }, (_, partition) => ({ topic, partition }));
}

/** Begins again after `roundCount` records, and returns the number of all records. */
async function read(client: Client, partitions: TopicPartition[], roundCount = Infinity, pauseMs = 0): Promise<number> {
  await using consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign(partitions);
  let count = 0;
  while (!isStopped) {
    const records = await consumer.poll(500);
    count += records.length;
    if (pauseMs > 0) await delay(pauseMs * records.length);
    if (Number(records.at(-1)?.offset) >= roundCount) consumer.seekToBeginning();
  }
  return count;
}

async function steady(client: Client, start: Start): Promise<string> {
  const [topic, { partitions, perSecond }] = ['flood', start];
  const created = await create(client, topic, start, { 'segment.bytes': 2 ** 26, 'retention.bytes': 2 ** 27 });
  const received = perSecond === undefined ? 0 : read(client, created);
  // With small batches, the round trips would limit the rate before the brokers do.
  const producer = client.producer({ batchSize: 262_144 });
  const [value, startMs] = [randomBytes(1_024), performance.now()];
  let acknowledged = 0;
  let failure: Error | undefined;
  let sent = 0;
  const send = (): boolean =>
    producer.send({ topic, partition: sent++ % partitions, value }, (error) => {
      if (error) failure ??= error;
      else acknowledged++;
    });
  while (!isStopped) {
    if (perSecond !== undefined) await atRate(perSecond, perSecond, send);
    else if (!send()) await producer.ready();
  }
  if (failure !== undefined) throw failure;
  const rates = [acknowledged, await received].map((count) => perSecondSince(startMs, count));
  return `${rates[0]} records of 1 KiB a second written, ${rates[1]} read`;
}

/** Eight consumers keep reading the records that the model of gp3 does not treat as cached. */
async function replay(client: Client, start: Start): Promise<string> {
  const created = await create(client, 'replay', start);
  const [producer, value] = [client.producer(), randomBytes(1_000_000)];
  for (let i = 0; i < 160; i++) await producer.send({ topic: 'replay', value });
  const startMs = performance.now();
  const pauseMs = 8_000 / (start.mbPerSecond ?? Infinity);
  const counts = await Promise.all(Array.from({ length: 8 }, () => read(client, created, 80, pauseMs)));
  const megabytes = counts.reduce((sum, count) => sum + count);
  return `${perSecondSince(startMs, megabytes)} MB a second replayed`;
}

/** Generated bulk loads beside other busy programs. kcat has no idempotence, so each change of leader shows. */
async function bursts(client: Client, start: Start): Promise<string> {
  const random = new SeededRandom('bursts');
  const [line, consumer] = [`${'x'.repeat(999)}\n`, client.consumer()];
  const duplicates: number[] = [];
  while (!isStopped) {
    const [topic, count] = [`burst-${duplicates.length}`, 10_000 * (2 + random.nextInt(5))];
    const placed = { ...start, host: 1 + random.nextInt(3), partitions: random.chance(0.7) ? 1 : start.partitions };
    const created = await create(client, topic, placed, { 'segment.bytes': 2 ** (random.chance(0.7) ? 20 : 30) });
    const neighbours = Array.from({ length: random.nextInt(9) }, () => spawn('sh', ['-c', 'while :; do :; done']));
    const kcat = spawn('kcat', ['-P', '-b', start.bootstrapServers, '-t', topic], { stdio: ['pipe', 2, 2] });
    kcat.stdin?.end(line.repeat(count));
    await once(kcat, 'exit').finally(() => neighbours.map((each) => each.kill()));
    await delay(random.nextInt(2_000));
    const stored = (await consumer.endOffsets(created)).reduce((sum, { offset }) => sum + Number(offset), 0);
    if (stored < count) throw new Error(`${topic} has ${stored} of ${count} records`);
    duplicates.push(stored - count);
    await client.admin().deleteTopics([topic]).orThrow();
  }
  return `${duplicates.filter(Boolean).length} of ${duplicates.length} bulk loads with duplicates`;
}

const loads = { steady, replay, bursts };

serveRequests(async (request: Request) => {
  isStopped = request.command === 'stop';
  if (request.command === 'stop') return summary;
  summary = loads[request.kind ?? 'steady'](new Client({ bootstrapServers: request.bootstrapServers }), request);
  return 0;
});
