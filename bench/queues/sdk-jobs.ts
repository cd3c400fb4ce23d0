import { randomUUID } from 'node:crypto';
import { Client, serdes } from '@naru/client';
import type { System } from '../systems.ts';
import { Meter, type Reading } from './meter.ts';

/** 100 bytes as JSON. */
export const payload = { text: 'x'.repeat(89) };

export type KeyOf = (index: number) => string;

/** Writes jobs in batches of 16 KiB, which is the default of Java's producer. */
export async function addJobs(
  client: Client,
  topic: string,
  count: number,
  partitions = 1,
  keyOf?: KeyOf,
): Promise<void> {
  await using producer = client.producer({ batchSize: 16_384 });
  const value = Buffer.from(JSON.stringify(payload));
  for (let left = count; left > 0; left -= 30_000) {
    const length = Math.min(left, 30_000);
    await producer.sendMany(
      Array.from({ length }, (_, i) => ({
        topic,
        partition: i % partitions,
        key: keyOf?.(count - left + i) ?? null,
        value,
      })),
    );
  }
}

export interface Work {
  readonly topic: string;
  /** The run ends when this many acceptances are confirmed. */
  readonly jobs: number;
  /** Each worker has its own client and connections. */
  readonly workers?: number;
  /** The SDK of another checkout. */
  readonly sdk?: { readonly Client: typeof Client; readonly serdes: typeof serdes };
  readonly concurrency: number;
  readonly orderBy?: 'key';
  readonly backoffMs?: number;
  readonly handle?: (offset: bigint, context: { attempt: number; signal: AbortSignal }) => unknown;
}

/** Runs the workers of a new group in this process. */
export async function work(
  { bootstrapServers, pids }: Pick<System, 'bootstrapServers' | 'pids'>,
  { topic, jobs, workers: length = 1, concurrency, orderBy, backoffMs = 0, handle, sdk = { Client, serdes } }: Work,
): Promise<Reading> {
  const meter = new Meter(pids);
  const { promise, resolve, reject } = Promise.withResolvers<Reading>();
  let accepted = 0;
  const onSettled = (_: unknown, outcome: string): void => {
    if (outcome === 'accepted' && ++accepted === jobs) resolve(meter.read(jobs));
    if (outcome === 'unconfirmed') reject(new Error('the result of a job was not confirmed'));
  };
  const options = {
    groupId: randomUUID(),
    topics: [topic],
    concurrency,
    ...(orderBy && { orderBy }),
    retry: { backoffMs },
    value: sdk.serdes.json(),
    onSettled,
  };
  await using clients = new AsyncDisposableStack();
  const workers = Array.from({ length }, () =>
    clients.use(new sdk.Client({ bootstrapServers, logger: false })).worker(options, async (record, context) => {
      meter.start();
      if (handle) await handle(record.offset, context);
    }),
  );
  for (const { done } of workers) done.catch(reject);
  clients.defer(async () => void (await Promise.all(workers.map((worker) => worker.close({ timeoutMs: 0 })))));
  return await promise;
}
