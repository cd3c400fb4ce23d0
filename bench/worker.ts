/**
 * A client process that runs one workload and sends the result to its parent. Like an application it has its own
 * process, so that producing and consuming do not share an event loop with the benchmark.
 */
import { fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { Client } from '@naru/client';
import { partitionsOf } from '../tests/harness/topics.ts';
import { atRate } from './pace.ts';
import { quantile } from './report.ts';
import {
  type ForAwait,
  forAwait,
  type MeasuredThroughput,
  type Memory,
  type MemoryUse,
  memory,
  type Offer,
  offer,
  type SendAwaited,
  type SendEach,
  sendAwaited,
  sendEach,
  type Throughput,
} from './sdk-workloads.ts';
import {
  type CommitEvery,
  type CommitRate,
  type Commits,
  type CommitToReader,
  commitEvery,
  commits,
  commitToReader,
  type LatenciesInTurns,
  type LatencyInTurns,
  latencyInTurns,
  type PacedTurns,
  pacedTurns,
} from './transactional-workloads.ts';

export type Workload =
  | SendAwaited
  | SendEach
  | ForAwait
  | Memory
  | Commits
  | CommitEvery
  | CommitToReader
  | PacedTurns
  | LatencyInTurns
  | {
      readonly kind: 'produce';
      readonly topic: string;
      readonly records: number;
      readonly recordBytes: number;
      readonly settings: Settings;
    }
  | Offer
  | { readonly kind: 'consume'; readonly topic: string; readonly records: number; readonly settings: Settings }
  | {
      readonly kind: 'produce-latency';
      readonly topic: string;
      readonly records: number;
      readonly recordBytes: number;
      readonly perSecond: number;
      readonly settings: Settings;
    };

type Settings = Readonly<Record<string, string | number>>;

export interface Latency {
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

type ResultOf<W extends Workload> = W['kind'] extends 'produce' | 'consume' | 'offer'
  ? Throughput
  : W['kind'] extends 'send-awaited' | 'send-each' | 'for-await'
    ? MeasuredThroughput
    : W['kind'] extends 'memory'
      ? MemoryUse
      : W['kind'] extends 'commits'
        ? CommitRate
        : W['kind'] extends 'paced-turns'
          ? number
          : W['kind'] extends 'commit-every' | 'commit-to-reader'
            ? readonly number[]
            : W['kind'] extends 'latency-in-turns'
              ? LatenciesInTurns
              : Latency;

/** Runs a workload in a child process. */
export function runWorkload<const W extends Workload>(bootstrapServers: string, workload: W): Promise<ResultOf<W>> {
  return new Promise((resolve, reject) => {
    const child = fork(fileURLToPath(import.meta.url), [JSON.stringify({ bootstrapServers, workload })], {
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      ...(workload.kind === 'memory' ? { execArgv: ['--expose-gc'] } : {}),
    });
    let result: unknown;
    child.once('message', (message) => {
      result = message;
    });
    child.once('close', (code) => {
      if (result === undefined) reject(new Error(`the workload ${workload.kind} exited with status ${code}`));
      else resolve(result as ResultOf<W>);
    });
  });
}

async function produce(client: Client, workload: Extract<Workload, { kind: 'produce' }>): Promise<Throughput> {
  const producer = client.producer(workload.settings);
  const value = Buffer.alloc(workload.recordBytes, 'x');
  const record = { topic: workload.topic, value };
  let failure: Error | undefined;
  const settled = (error: Error | null): void => {
    failure ??= error ?? undefined;
  };
  await producer.send(record);
  const startedAtMs = performance.now();
  for (let i = 1; i < workload.records; i++) {
    if (!producer.send(record, settled)) await producer.ready();
  }
  await producer.flush();
  const seconds = (performance.now() - startedAtMs) / 1000;
  await producer.close();
  if (failure !== undefined) throw failure;
  return { records: workload.records, bytes: workload.records * workload.recordBytes, seconds };
}

async function consume(client: Client, workload: Extract<Workload, { kind: 'consume' }>): Promise<Throughput> {
  const consumer = client.consumer({ 'auto.offset.reset': 'earliest', ...workload.settings });
  const partitions = await partitionsOf(client, workload.topic);
  consumer.assign(partitions.map(({ partition }) => ({ topic: workload.topic, partition })));
  let records = 0;
  let bytes = 0;
  const startedAtMs = performance.now();
  while (records < workload.records) {
    const polled = await consumer.poll(10_000);
    if (polled.length === 0) throw new Error(`only ${records} of ${workload.records} records arrived`);
    records += polled.length;
    for (const record of polled) bytes += record.value?.length ?? 0;
  }
  const seconds = (performance.now() - startedAtMs) / 1000;
  await consumer.close();
  return { records, bytes, seconds };
}

/**
 * Measures the time from `send` to the acknowledgement at a fixed rate. The first tenth is the warm-up and is ignored.
 */
async function produceLatency(
  client: Client,
  workload: Extract<Workload, { kind: 'produce-latency' }>,
): Promise<Latency> {
  const producer = client.producer(workload.settings);
  const value = Buffer.alloc(workload.recordBytes, 'x');
  const latencies: number[] = [];
  await producer.send({ topic: workload.topic, value });
  await atRate(workload.records, workload.perSecond, (dueMs) => {
    producer.send({ topic: workload.topic, value }, (error) => {
      if (error !== null) throw error;
      latencies.push(performance.now() - dueMs);
    });
  });
  await producer.flush();
  await producer.close();
  return summary(latencies);
}

function summary(latencies: readonly number[]): Latency {
  const sorted = Float64Array.from(latencies.slice(Math.floor(latencies.length / 10))).sort();
  return {
    p50: quantile(sorted, 0.5),
    p99: quantile(sorted, 0.99),
    p999: quantile(sorted, 0.999),
    max: sorted[sorted.length - 1] ?? Number.NaN,
  };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const { bootstrapServers, workload } = JSON.parse(process.argv[2] as string) as {
    bootstrapServers: string;
    workload: Workload;
  };
  const settings = 'settings' in workload ? workload.settings : {};
  const secure = Object.entries(settings).filter(([key]) => /^(security|ssl)\./.test(key));
  const client = new Client({ 'bootstrap.servers': bootstrapServers, ...Object.fromEntries(secure) });
  const runs = {
    produce,
    offer,
    consume,
    'produce-latency': produceLatency,
    'send-awaited': sendAwaited,
    'send-each': sendEach,
    'for-await': forAwait,
    memory,
    commits,
    'commit-every': commitEvery,
    'commit-to-reader': commitToReader,
    'paced-turns': pacedTurns,
    'latency-in-turns': latencyInTurns,
  };
  const run = runs[workload.kind] as (client: Client, workload: Workload) => Promise<unknown>;
  const result = await run(client, workload);
  await client.close();
  // A long result is written in parts, and disconnecting would cut it off.
  process.send?.(result, () => process.disconnect?.());
}
