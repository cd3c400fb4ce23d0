// Workloads that write in transactions. `worker.ts` runs each in its own process.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client, Producer } from '@naru/client';
import { partitionsOf } from '../tests/harness/topics.ts';

export interface Commits {
  readonly kind: 'commits';
  readonly topic: string;
  /** Each producer has its own transactional id and commits single-record transactions in sequence. */
  readonly producers: number;
  /** Sends the same records without transactions, so that each record costs one replicated write. */
  readonly isPlain: boolean;
  readonly ignoredSeconds: number;
  readonly seconds: number;
}

/** The latency of transactions in milliseconds, and the number of commits per second. */
export interface CommitRate {
  readonly perSecond: number;
  readonly latencies: readonly number[];
}

export async function commits(client: Client, workload: Commits): Promise<CommitRate> {
  const { topic, producers, isPlain, ignoredSeconds, seconds } = workload;
  const latencies: number[] = [];
  const fromMs = performance.now() + ignoredSeconds * 1_000;
  const untilMs = fromMs + seconds * 1_000;
  const run = async (_: unknown, i: number): Promise<void> => {
    const producer = client.producer({ ...(isPlain ? {} : { transactionalId: `${topic}-${i}` }), 'linger.ms': 0 });
    const record = { topic, value: 'x' };
    for (let nowMs = performance.now(); nowMs < untilMs; ) {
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

/**
 * Periods of plain writes alternate with periods of transactions. The processes synchronize these turns by the wall
 * clock.
 */
export interface Turns {
  readonly topic: string;
  readonly startMs: number;
  readonly turnMs: number;
  readonly turns: number;
}

export interface PacedTurns extends Turns {
  readonly kind: 'paced-turns';
  readonly producers: number;
  /** Each producer writes one record per interval. */
  readonly everyMs: number;
}

/** Returns the number of committed transactions. */
export async function pacedTurns(client: Client, workload: PacedTurns): Promise<number> {
  const { topic, producers, everyMs, startMs, turnMs, turns } = workload;
  const record = { topic, value: 'x' };
  let committed = 0;
  const run = async (_: unknown, i: number): Promise<void> => {
    await using plain = client.producer({ 'linger.ms': 0 });
    await using transactional = client.producer({ transactionalId: `${topic}-${i}`, 'linger.ms': 0 });
    // The producers are spread evenly over the interval.
    for (let atMs = (i * everyMs) / producers; atMs < turns * turnMs; atMs += everyMs) {
      const leftMs = startMs + atMs - Date.now();
      if (leftMs < 0) continue;
      await sleep(leftMs);
      if (!hasTransactions(atMs, workload)) await plain.send(record);
      else await transactional.transaction((transaction) => void transaction.send(record)).then(() => committed++);
    }
  };
  await Promise.all(Array.from({ length: producers }, run));
  return committed;
}

export interface LatencyInTurns extends Turns {
  readonly kind: 'latency-in-turns';
  readonly perSecond: number;
  readonly ignoredTurns: number;
}

export type LatenciesInTurns = Readonly<Record<'plain' | 'transactional', readonly number[]>>;

/** The last transactions of a turn are completed at the start of the next one. */
const ignoredMsOfTurn = 300;

/**
 * Measures the milliseconds from the scheduled send time of a plain record to its acknowledgement, separately for each
 * kind of turn.
 */
export async function latencyInTurns(client: Client, workload: LatencyInTurns): Promise<LatenciesInTurns> {
  const { topic, perSecond, ignoredTurns, turnMs, turns } = workload;
  await using producer = client.producer({ 'linger.ms': 0 });
  const record = { topic, value: Buffer.alloc(100, 'x') };
  const latencies = { plain: [] as number[], transactional: [] as number[] };
  const startMs = workload.startMs - performance.timeOrigin;
  for (let atMs = 0; atMs < turns * turnMs; atMs += 1_000 / perSecond) {
    const dueMs = startMs + atMs;
    while (performance.now() < dueMs) await sleep(Math.max(1, dueMs - performance.now()));
    const counts = atMs >= ignoredTurns * turnMs && atMs % turnMs >= ignoredMsOfTurn;
    const ofTurn = hasTransactions(atMs, workload) ? latencies.transactional : latencies.plain;
    producer.send(record, (error) => {
      if (error !== null) throw error;
      if (counts) ofTurn.push(performance.now() - dueMs);
    });
  }
  await producer.flush();
  return latencies;
}

function hasTransactions(atMs: number, { turnMs }: Turns): boolean {
  return Math.floor(atMs / turnMs) % 2 === 1;
}

export interface CommitEvery {
  readonly kind: 'commit-every';
  readonly topic: string;
  readonly recordBytes: number;
  readonly rounds: number;
  /** The duration of each write mode in a round. */
  readonly seconds: number;
  readonly everyMs: number;
  readonly settings: Readonly<Record<string, string | number>>;
}

/**
 * Returns, for each round, the throughput with transactions as a fraction of the throughput without them. The two modes
 * alternate, so that other load on the machine affects both equally.
 */
export async function commitEvery(client: Client, workload: CommitEvery): Promise<readonly number[]> {
  const { topic, rounds, settings } = workload;
  await using plain = client.producer(settings);
  await using transactional = client.producer({ ...settings, transactionalId: topic });
  const shares: number[] = [];
  for (let round = 0; round <= rounds; round++) {
    const without = await writeRate(plain, { ...workload, everyMs: 0 });
    shares.push((await writeRate(transactional, workload)) / without);
  }
  // The first round warms up.
  return shares.slice(1);
}

/** Writes as fast as the brokers accept records, without transactions if `everyMs` is 0. Returns records per second. */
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

/** Measures the milliseconds from the commit response until a `read_committed` consumer receives the record. */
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
    // The record can arrive before the commit response.
    latencies.push(Math.max(0, performance.now() - committedMs));
  }
  await Promise.all([producer.close(), consumer.close()]);
  // The first tenth is the warm-up, as in the other latency benchmarks.
  return latencies.slice(Math.floor(transactions / 10));
}
