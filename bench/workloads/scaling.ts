import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@naru/client';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import type { Figure } from '../report.ts';
import { runWorkload } from '../worker.ts';

const records = 1_000_000;
const recordBytes = 100;
const settings = { 'batch.size': 131_072, 'linger.ms': 5, acks: 'all' };

/**
 * Estimates the throughput of several brokers on one host. A broker uses one core, so the total is the throughput per
 * CPU second times the number of cores, provided that this throughput does not fall as brokers are added. The CPU time
 * of the load generator and the coordinator is excluded.
 */
export async function benchScaling(): Promise<Figure[]> {
  const [one, two] = [await perCpuSecond(1), await perCpuSecond(2)];
  const unit = 'records for a second of CPU time';
  return [
    { name: 'one broker', value: one, unit },
    { name: 'two brokers', value: two, unit },
    {
      name: 'four brokers on four cores, computed',
      value: (4 * two) / one,
      unit: '× one broker',
      aim: { value: 3, bound: 'at least' },
    },
  ];
}

async function perCpuSecond(brokers: number): Promise<number> {
  await using cluster = await startLocalCluster({ brokers, coordinators: 1 });
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  const topic = 'shared';
  await createTopic(client, { name: topic, partitions: 4 * brokers, replicationFactor: 1, configs: {} });
  // Each broker receives the same load, regardless of the number of brokers.
  const load = { kind: 'produce', topic, records, recordBytes, settings } as const;
  const produce = (): Promise<unknown> =>
    Promise.all(Array.from({ length: brokers }, () => runWorkload(cluster.bootstrapServers, load)));
  await produce();
  const before = await cpuSeconds(brokers, cluster.layout.portOffset);
  await produce();
  // The brokers' final syncs are part of the load.
  await sleep(1_000);
  return (brokers * records) / ((await cpuSeconds(brokers, cluster.layout.portOffset)) - before);
}

/** Returns the CPU time of all brokers since they started. */
async function cpuSeconds(brokers: number, portOffset: number): Promise<number> {
  let sum = 0;
  for (let broker = 0; broker < brokers; broker++) {
    const page = await (await fetch(`http://127.0.0.1:${9404 + portOffset + 10 * broker}/metrics`)).text();
    sum += Number(/^process_cpu_seconds_total (.*)$/m.exec(page)?.[1]);
  }
  return sum;
}
