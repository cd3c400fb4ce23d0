import { Client } from '@naru/client';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import type { MachineLimits } from '../limits/machine.ts';
import { type DiskDelay, withDiskBaseline } from '../limits/synced-appends.ts';
import { type Figure, quantile } from '../report.ts';
import { type Latency, runWorkload } from '../worker.ts';

const perSecond = 1_000;
const records = 15_000;
const lookups = 3_000;
const settings = { acks: 'all', 'linger.ms': 0 };

/** Measures latencies at a fixed, low rate: RF 3, acks=all, records of 100 B. */
export async function benchLatency(limits: MachineLimits): Promise<Figure[]> {
  await using cluster = await startLocalCluster();
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  const topic = (name: string, flush: boolean) => ({
    name,
    partitions: 3,
    replicationFactor: 3,
    configs: { 'min.insync.replicas': '2', 'flush.before.ack': String(flush) },
  });
  await createTopic(client, topic('flush', true));
  await createTopic(client, topic('cache', false));
  await createTopic(client, topic('read', true));
  const common = { records, recordBytes: 100, perSecond, settings } as const;
  const run = (kind: 'produce-latency' | 'end-to-end', name: string) =>
    runWorkload(cluster.bootstrapServers, { kind, topic: name, ...common });
  const oneSync = { name: 'one fdatasync', p50: limits.sync50, p99: limits.sync99 };
  const [flushed, disk] = await withDiskBaseline(perSecond, () => run('produce-latency', 'flush'));
  const threeSyncs = { name: 'three synced appends', ...disk };
  return [
    ...figures('produce, acks=all, flush', flushed, threeSyncs, 8),
    ...figures('produce, acks=all', await run('produce-latency', 'cache'), oneSync),
    ...figures('end to end, acks=all, flush', await run('end-to-end', 'read'), threeSyncs),
    await lookUpEnd(client, 'read'),
  ];
}

/**
 * The leader confirms its leadership before it returns the log end offset, but not before it returns the log start
 * offset.
 */
async function lookUpEnd(client: Client, topic: string): Promise<Figure> {
  await using consumer = client.consumer();
  const partitions = [{ topic, partition: 0 }];
  const [ends, starts] = [new Float64Array(lookups), new Float64Array(lookups)];
  for (let i = 0; i < lookups; i++) {
    ends[i] = await timeOf(() => consumer.endOffsets(partitions));
    starts[i] = await timeOf(() => consumer.beginningOffsets(partitions));
  }
  return {
    name: 'look up the end of a log: p50',
    value: quantile(ends.sort(), 0.5),
    unit: 'ms',
    limit: { name: 'a lookup of its start', value: quantile(starts.sort(), 0.5) },
    note: `p99 ${quantile(ends, 0.99).toFixed(1)} ms`,
  };
}

async function timeOf(call: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await call();
  return performance.now() - startedMs;
}

function figures(
  name: string,
  latency: Latency,
  limit: DiskDelay & { readonly name: string },
  p99Aim?: number,
): Figure[] {
  const full = `${name}, ${perSecond}/s`;
  return [
    { name: `${full}: p50`, value: latency.p50, unit: 'ms', limit: { name: limit.name, value: limit.p50 } },
    {
      name: `${full}: p99`,
      value: latency.p99,
      unit: 'ms',
      limit: { name: limit.name, value: limit.p99 },
      ...(p99Aim === undefined ? {} : { aim: { value: p99Aim, bound: 'at most' as const } }),
    },
    { name: `${full}: p99.9`, value: latency.p999, unit: 'ms', note: `max ${latency.max.toFixed(1)} ms` },
  ];
}
