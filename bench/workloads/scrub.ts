import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@naru/client';
import { type LocalCluster, startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { type Figure, quantile } from '../report.ts';
import { runWorkload } from '../worker.ts';

const recordBytes = 1_024;
const recordsPerRun = 150_000;
/** No further pair of runs is started after this time. */
const measuringMs = 55_000;
const settings = { 'batch.size': 131_072, 'linger.ms': 5, acks: 'all' };
/** The scrubber applies a changed setting within a second. */
const switchMs = 1_100;

/**
 * Produces with acks=all while all brokers scrub without a break at the default rate, and while none does. Runs of both
 * kinds alternate on one cluster, because throughput drifts by more than the difference that is measured.
 */
export async function benchScrub(): Promise<Figure[]> {
  await using cluster = await startLocalCluster({ brokerSettings: { 'log.scrub.interval.ms': '1' } });
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  const produce = async (topic: string, records: number): Promise<number> => {
    await createTopic(client, { name: topic, partitions: 3, replicationFactor: 3, configs: {} });
    const load = { kind: 'produce', topic, records, recordBytes, settings } as const;
    const { bytes, seconds } = await runWorkload(cluster.bootstrapServers, load);
    return bytes / seconds / 1e6;
  };
  let runs = 0;
  const run = async (isScrubbing: boolean): Promise<number> => {
    await setScrubbing(client, isScrubbing);
    const topic = `load-${runs++}`;
    const before = await scrubbedBytes(cluster);
    const rate = await produce(topic, recordsPerRun);
    if (isScrubbing && (await scrubbedBytes(cluster)) === before) throw new Error('nothing was scrubbed during a run');
    // Keeps the data of all runs within the page cache.
    await client.admin().deleteTopics([topic]).orThrow();
    return rate;
  };
  // This is the data that the scrubbers read. Writing it also warms up the processes.
  await produce('archive', 100_000);
  const pairs: { readonly on: number; readonly off: number }[] = [];
  const endMs = performance.now() + measuringMs;
  do {
    // Each kind goes first in every other pair.
    if (pairs.length % 2 === 0) pairs.push({ on: await run(true), off: await run(false) });
    else pairs.push({ off: await run(false), on: await run(true) });
  } while (performance.now() < endMs);
  const sorted = (read: (pair: (typeof pairs)[number]) => number) => Float64Array.from(pairs.map(read)).sort();
  const ratios = sorted(({ on, off }) => (100 * on) / off);
  const range = `${quantile(ratios, 0).toFixed(0)} to ${quantile(ratios, 1).toFixed(0)} %`;
  const median = (read: Parameters<typeof sorted>[0]): number => quantile(sorted(read), 0.5);
  return [
    { name: 'produce 1 KiB, RF 3, acks=all, without scrubbing', value: median(({ off }) => off), unit: 'MB/s' },
    { name: 'produce 1 KiB, RF 3, acks=all, with scrubbing', value: median(({ on }) => on), unit: 'MB/s' },
    {
      name: 'throughput with scrubbing, of that without',
      value: quantile(ratios, 0.5),
      unit: '%',
      aim: { value: 97, bound: 'at least' },
      note: `median of ${pairs.length} pairs of runs, ${range}`,
    },
  ];
}

async function setScrubbing(client: Client, isEnabled: boolean): Promise<void> {
  const change = { resource: { type: 'broker', name: '' }, set: { 'log.scrub.enable': String(isEnabled) } } as const;
  await client.admin().incrementalAlterConfigs([change]).orThrow();
  await sleep(switchMs);
}

/** Returns the number of bytes that the first broker has scrubbed. */
async function scrubbedBytes({ layout }: LocalCluster): Promise<number> {
  const page = await (await fetch(`http://127.0.0.1:${9404 + layout.portOffset}/metrics`)).text();
  const value = /^naru_scrub_read_bytes_total (.*)$/m.exec(page)?.[1];
  if (value === undefined) throw new Error('the broker has no metrics of the scrubber');
  return Number(value);
}
