import { existsSync, mkdtempDisposableSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client } from '@naru/client';
import { createTopic } from '../../tests/harness/topics.ts';
import { type System, startNaru, until } from '../systems.ts';
import { AwaitedLoad, preparedWriters } from './awaited-load.ts';
import type { Workload } from './workloads.ts';

/** Periodic work is left out: a function counts if at least this share of the records calls it. */
const shareMin = 0.1;

/**
 * The calls of JavaScript functions in the three brokers for one awaited record, by the name of the workload. The count
 * varies less than any time, so it shows small gains. It includes calls that the compiler would inline.
 */
export async function countCalls(
  workloads: readonly Workload[],
  scale: number,
  checkout: string | undefined,
): Promise<Map<string, number>> {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-calls-'));
  await using system = await startCounting(directory.path, checkout);
  await using client = new Client({ ...system.clientSettings, logger: false });
  const load = new AwaitedLoad(preparedWriters);
  const counts = new Map<string, number>();
  for (const workload of workloads) {
    const { name, partitions } = workload;
    await createTopic(client, { name, partitions, replicationFactor: 3 });
    await delay(3_000 * scale);
    // The brokers stand still while they report, so they do that between two runs.
    await takeCounts(system, directory.path);
    await load.start(system, name, workload);
    await delay(4_000 * scale);
    const records = await load.stop();
    const calls = (await takeCounts(system, directory.path)).filter((count) => count >= shareMin * records);
    counts.set(name, calls.reduce((sum, count) => sum + count, 0) / records);
  }
  return counts;
}

/** The nodes inherit the environment of this process. */
async function startCounting(directory: string, checkout: string | undefined): Promise<System> {
  const { NODE_OPTIONS = '' } = process.env;
  process.env.NARU_CALL_COUNTS = directory;
  process.env.NODE_OPTIONS = `${NODE_OPTIONS} --import=${import.meta.resolve('./call-counter.ts')}`;
  try {
    return await startNaru({ checkout });
  } finally {
    process.env.NODE_OPTIONS = NODE_OPTIONS;
  }
}

/** The calls of each function since the last report, summed over the brokers. */
async function takeCounts({ brokerPids }: System, directory: string): Promise<number[]> {
  const totals = new Map<string, number>();
  for (const pid of brokerPids) process.kill(pid, 'SIGUSR2');
  for (const pid of brokerPids) {
    const file = join(directory, `${pid}`);
    await until('a broker has reported its calls', async () => existsSync(file));
    const counts: [string, number][] = JSON.parse(readFileSync(file, 'utf8'));
    for (const [name, count] of counts) totals.set(name, count + (totals.get(name) ?? 0));
    rmSync(file);
  }
  return [...totals.values()];
}
