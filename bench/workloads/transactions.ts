import { Client } from '@naru/client';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { type Figure, quantile } from '../report.ts';
import type { Commits } from '../transactional-workloads.ts';
import { runWorkload } from '../worker.ts';

const everyMs = 100;

/** Measures transactions on three brokers, with replication factor 3 and a sync before each acknowledgement. */
export async function benchTransactions(): Promise<Figure[]> {
  await using cluster = await startLocalCluster();
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  const { bootstrapServers: servers } = cluster;
  for (const name of ['single', 'many', 'read', 'others', 'paced', 'bulk']) {
    const configs = { 'min.insync.replicas': '2', 'retention.bytes': '200000000', 'segment.bytes': '100000000' };
    await createTopic(client, { name, partitions: 3, replicationFactor: 3, configs });
  }
  // The run with many producers is first and longer, so that it warms up the brokers' JIT compiler.
  const many = await commitRate(servers, { topic: 'many', producers: 100, ignoredSeconds: 14 }, 5_000);
  const single = await commitRate(servers, { topic: 'single', producers: 1, ignoredSeconds: 2 }, 300);
  return [single, many, await untilVisible(servers), await latencyOfOthers(servers), await shareOfThroughput(servers)];
}

async function commitRate(
  servers: string,
  load: Pick<Commits, 'topic' | 'producers' | 'ignoredSeconds'>,
  aim: number,
): Promise<Figure> {
  const workload = { kind: 'commits', ...load } as const;
  const { perSecond, latencies } = await runWorkload(servers, { ...workload, isPlain: false, seconds: 5 });
  const plain = await runWorkload(servers, { ...workload, isPlain: true, ignoredSeconds: 2, seconds: 2 });
  return {
    name: `transactions of one record, ${load.producers === 1 ? 'one producer' : `${load.producers} producers`}`,
    value: perSecond,
    unit: '/s',
    aim: { value: aim, bound: 'at least' },
    limit: { name: 'plain replicated writes', value: plain.perSecond },
    note: `p50 ${at(latencies, 0.5).toFixed(1)} ms, p99 ${at(latencies, 0.99).toFixed(1)} ms`,
  };
}

async function untilVisible(servers: string): Promise<Figure> {
  const delays = await runWorkload(servers, { kind: 'commit-to-reader', topic: 'read', transactions: 1_000 });
  return {
    name: 'from the commit response to a consumer with read_committed, p99',
    value: at(delays, 0.99),
    unit: 'ms',
    aim: { value: 10, bound: 'at most' },
    note: `p50 ${at(delays, 0.5).toFixed(1)} ms`,
  };
}

/**
 * The load does not saturate the cores, because on a saturated machine any load delays other clients. Plain writes and
 * transactions alternate in the same two processes, so that slow syncs and JIT compilation affect both equally.
 */
async function latencyOfOthers(servers: string): Promise<Figure> {
  const producers = 5;
  const turns = { startMs: Date.now() + 2_000, turnMs: 2_000, turns: 20 };
  const [{ plain, transactional }, committed] = await Promise.all([
    runWorkload(servers, { kind: 'latency-in-turns', topic: 'others', ...turns, perSecond: 200, ignoredTurns: 6 }),
    runWorkload(servers, { kind: 'paced-turns', topic: 'paced', ...turns, producers, everyMs }),
  ]);
  const p50 = (latencies: readonly number[]): string => `${at(latencies, 0.5).toFixed(1)} ms`;
  return {
    name: `produce beside ${producers} producers that commit every ${everyMs} ms, p99`,
    value: at(transactional, 0.99),
    unit: 'ms',
    limit: { name: 'the p99 beside their plain writes', value: at(plain, 0.99) },
    note: `p50 ${p50(transactional)}, beside plain writes ${p50(plain)}; ${committed} transactions`,
  };
}

/** The variation between rounds exceeds the cost of transactions, so the figure is the median of many rounds. */
async function shareOfThroughput(servers: string): Promise<Figure> {
  const workload = {
    kind: 'commit-every',
    topic: 'bulk',
    recordBytes: 1_024,
    rounds: 21,
    seconds: 2,
    everyMs,
  } as const;
  const shares = await runWorkload(servers, { ...workload, settings: { 'batch.size': 131_072, 'linger.ms': 5 } });
  const percent = (q: number): number => 100 * at(shares, q);
  return {
    name: `throughput with a commit every ${everyMs} ms, of that without transactions`,
    value: percent(0.5),
    unit: '%',
    aim: { value: 95, bound: 'at least' },
    note: `half of ${shares.length} rounds from ${percent(0.25).toFixed(0)} to ${percent(0.75).toFixed(0)} %`,
  };
}

function at(values: readonly number[], q: number): number {
  return quantile(Float64Array.from(values).sort(), q);
}
