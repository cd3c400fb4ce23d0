// Workloads that write in transactions. `worker.ts` runs each in its own process.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Producer } from '@naru/client';
import { quantile } from './report.ts';
import { partitionsOf } from './topics.ts';

export interface Commits {
  readonly kind: 'commits';
  readonly topic: string;
  /** Each has a transactional id and commits a transaction of one record after the other. */
  readonly producers: number;
  /** The same records without transactions: one replicated write each. */
  readonly isPlain: boolean;
  /** Each producer writes once in this time. Default: without a pause. */
  readonly everyMs?: number;
  readonly ignoredSeconds: number;
  readonly seconds: number;
}

/** How long transactions took, in milliseconds, and how many were committed per second. */
export interface CommitRate {
  readonly perSecond: number;
  readonly latencies: readonly number[];
}

export async function commits(client: Client, workload: Commits): Promise<CommitRate> {
  const { topic, producers, isPlain, everyMs, ignoredSeconds, seconds } = workload;
  const latencies: number[] = [];
  const fromMs = performance.now() + ignoredSeconds * 1_000;
  const untilMs = fromMs + seconds * 1_000;
  const run = async (_: unknown, i: number): Promise<void> => {
    const producer = client.producer({ ...(isPlain ? {} : { transactionalId: `${topic}-${i}` }), 'linger.ms': 0 });
    const record = { topic, value: 'x' };
    for (let nowMs = performance.now(); nowMs < untilMs; ) {
      // Each producer has its own moment in the interval.
      if (everyMs !== undefined) await sleep(everyMs - ((nowMs + (i * everyMs) / producers) % everyMs));
      const startedMs = performance.now();
      await (isPlain ? producer.send(record) : producer.transaction((transaction) => void transaction.send(record)));
      nowMs = performance.now();
      if (startedMs >= fromMs && nowMs < untilMs) latencies.push(nowMs - startedMs);
    }
    await producer.close();
  };
  await Promise.all(Array.from({ length: producers }, run));
  return { perSecond: latencies.length / seconds, latencies };
}

export interface CommitEvery {
  readonly kind: 'commit-every';
  readonly topic: string;
  readonly recordBytes: number;
  readonly rounds: number;
  /** Of each way to write in a round. */
  readonly seconds: number;
  readonly everyMs: number;
  readonly settings: Readonly<Record<string, string | number>>;
}

/**
 * Returns the throughput with transactions as a share of that without, the median of all rounds. The two ways to write
 * take turns, because other programs on the machine slow both down.
 */
export async function commitEvery(client: Client, workload: CommitEvery): Promise<number> {
  const { topic, rounds, settings } = workload;
  await using plain = client.producer(settings);
  await using transactional = client.producer({ ...settings, transactionalId: topic });
  const shares: number[] = [];
  for (let round = 0; round <= rounds; round++) {
    const without = await writeRate(plain, { ...workload, everyMs: 0 });
    shares.push((await writeRate(transactional, workload)) / without);
  }
  // The first round warms up.
  return quantile(Float64Array.from(shares.slice(1)).sort(), 0.5);
}

/** Writes as fast as the brokers take it; with `everyMs` 0 without transactions. Returns records per second. */
async function writeRate(producer: Producer, { topic, recordBytes, seconds, everyMs }: CommitEvery): Promise<number> {
  const record = { topic, value: Buffer.alloc(recordBytes, 'x') };
  let failure: Error | undefined;
  const settled = (error: Error | null): void => {
    failure ??= error ?? undefined;
  };
  const writeFor = async (ms: number, send: (one: typeof record, callback: typeof settled) => boolean) => {
    let sent = 0;
    for (const untilMs = performance.now() + ms; performance.now() < untilMs; sent++) {
      if (!send(record, settled)) await producer.ready();
    }
    return sent;
  };
  let records = 0;
  const startedAtMs = performance.now();
  if (everyMs === 0) records = await writeFor(seconds * 1_000, (one, callback) => producer.send(one, callback));
  while (performance.now() < startedAtMs + seconds * 1_000) {
    records += await producer.transaction((transaction) =>
      writeFor(everyMs, (one, callback) => transaction.send(one, callback)),
    );
  }
  await producer.flush();
  const perSecond = (records * 1_000) / (performance.now() - startedAtMs);
  if (failure !== undefined) throw failure;
  return perSecond;
}

export interface CommitToReader {
  readonly kind: 'commit-to-reader';
  readonly topic: string;
  readonly transactions: number;
}

/** Milliseconds from the answer to a commit until a consumer with `read_committed` has its record. */
export async function commitToReader(client: Client, workload: CommitToReader): Promise<readonly number[]> {
  const { topic, transactions } = workload;
  const producer = client.producer({ transactionalId: topic });
  const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  const partitions = await partitionsOf(client, topic);
  consumer.assign(partitions.map(({ partition }) => ({ topic, partition })));
  const latencies: number[] = [];
  for (let i = 0; i < transactions; i++) {
    let received = consumer.poll(5_000);
    await producer.transaction((transaction) => {
      void transaction.send({ topic, value: 'x' });
    });
    const committedMs = performance.now();
    while ((await received).length === 0) received = consumer.poll(5_000);
    // The record can arrive before the answer.
    latencies.push(Math.max(0, performance.now() - committedMs));
  }
  await Promise.all([producer.close(), consumer.close()]);
  // The first tenth connects and warms up, as in the other benchmarks of latency.
  return latencies.slice(Math.floor(transactions / 10));
}
