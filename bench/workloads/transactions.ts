import { Client } from '@naru/client';
import { startLocalCluster } from '../local-cluster.ts';
import { type Figure, quantile } from '../report.ts';
import { createTopic } from '../topics.ts';
import type { Commits } from '../transactional-workloads.ts';
import { runWorkload } from '../worker.ts';

const everyMs = 100;

interface Latency {
  readonly p50: number;
  readonly p99: number;
}

/** Transactions on three brokers: replication factor 3, all on the disks. */
export async function benchTransactions(): Promise<Figure[]> {
  await using cluster = await startLocalCluster();
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  const { bootstrapServers: servers } = cluster;
  for (const name of ['single', 'many', 'read', 'others', 'paced', 'bulk']) {
    const configs = { 'min.insync.replicas': '2', 'retention.bytes': '200000000', 'segment.bytes': '100000000' };
    await createTopic(client, { name, partitions: 3, replicationFactor: 3, configs });
  }
  // Many producers come first and take longer, until the brokers run compiled code.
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
    name: 'from the answer to a commit to a consumer with read_committed, p99',
    value: at(delays, 0.99),
    unit: 'ms',
    aim: { value: 10, bound: 'at most' },
    note: `p50 ${at(delays, 0.5).toFixed(1)} ms`,
  };
}

/**
 * The load leaves the cores room: on a full machine every load delays the others. One slow sync moves the p99 of a run,
 * so the two loads take turns, and the medians count.
 */
async function latencyOfOthers(servers: string): Promise<Figure> {
  const producers = 5;
  const load = { kind: 'commits', topic: 'paced', producers, everyMs, ignoredSeconds: 0, seconds: 6.5 } as const;
  const others = {
    kind: 'produce-latency',
    topic: 'others',
    records: 1_200,
    recordBytes: 100,
    perSecond: 200,
  } as const;
  const beside = (isPlain: boolean) =>
    Promise.all([
      runWorkload(servers, { ...others, settings: { 'linger.ms': 0 } }),
      runWorkload(servers, { ...load, isPlain }),
    ]);
  const plain: Latency[] = [];
  const transactional: Latency[] = [];
  for (let round = 0; round < 5; round++) {
    plain.push((await beside(true))[0]);
    transactional.push((await beside(false))[0]);
  }
  const [without, { p50, p99 }] = [medianOf(plain), medianOf(transactional)];
  return {
    name: `produce beside ${producers} producers that commit every ${everyMs} ms, p99`,
    value: p99,
    unit: 'ms',
    limit: { name: 'the p99 beside their plain writes', value: without.p99 },
    note: `p50 ${p50.toFixed(1)} ms, beside plain writes ${without.p50.toFixed(1)} ms`,
  };
}

async function shareOfThroughput(servers: string): Promise<Figure> {
  const workload = { kind: 'commit-every', topic: 'bulk', recordBytes: 1_024, rounds: 5, seconds: 2, everyMs } as const;
  const share = await runWorkload(servers, { ...workload, settings: { 'batch.size': 131_072, 'linger.ms': 5 } });
  return {
    name: `throughput with a commit every ${everyMs} ms, of that without transactions`,
    value: 100 * share,
    unit: '%',
    aim: { value: 95, bound: 'at least' },
  };
}

function medianOf(runs: readonly Latency[]): Latency {
  const all = (key: keyof Latency): number[] => runs.map((run) => run[key]);
  return { p50: at(all('p50'), 0.5), p99: at(all('p99'), 0.5) };
}

function at(values: readonly number[], q: number): number {
  return quantile(Float64Array.from(values).sort(), q);
}
