import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '@naru/client';
import { RequestMetrics } from '../../services/broker/src/traffic/request-metrics.ts';
import { ReplicaTraffic } from '../../services/broker/src/traffic/topic-traffic.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import type { Figure } from '../report.ts';
import { runWorkload } from '../worker.ts';

const topics = 100;
const partitionsPerTopic = 10;
const scrapes = 50;
const topic = 'observed';

/** Measures a scrape of a broker that leads 1,000 partitions, and the overhead of collecting metrics under load. */
export async function benchMetrics(): Promise<Figure[]> {
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  for (let i = 1; i <= topics; i++)
    await createTopic(client, {
      name: `topic-${i}`,
      partitions: partitionsPerTopic,
      replicationFactor: 1,
      configs: {},
    });
  await sleep(2_000);
  const url = `http://127.0.0.1:${9404 + cluster.layout.portOffset}/metrics`;
  const figures = [...(await benchScrape(url, '')), ...(await benchScrape(url, '?names=jmx'))];
  await createTopic(client, { name: topic, partitions: 3, replicationFactor: 1, configs: {} });
  const before = await usageOf(url);
  const load = { records: 10_000, recordBytes: 100, perSecond: 2_000, settings: { acks: 1, 'linger.ms': 0 } };
  await runWorkload(cluster.bootstrapServers, { kind: 'produce-latency', topic, ...load });
  const after = await usageOf(url);
  const perRequestMicros = ((after.cpuMs - before.cpuMs) / (after.requests - before.requests)) * 1_000;
  const observedMicros = observingMicros();
  const note = `${observedMicros.toFixed(2)} of ${perRequestMicros.toFixed(0)} µs for a produce request of one record`;
  const aim = { value: 2, bound: 'at most' } as const;
  figures.push({
    name: 'observing, of the CPU time of a broker',
    value: (observedMicros / perRequestMicros) * 100,
    unit: '%',
    aim,
    note,
  });
  return figures;
}

/** Measures the broker's CPU time, because a busy machine delays the response. */
async function benchScrape(url: string, query: string): Promise<Figure[]> {
  let bytes = 0;
  const { cpuMs } = await usageOf(url);
  for (let i = 0; i < scrapes; i++) {
    const page = await fetch(url + query, { headers: { 'accept-encoding': 'identity' } });
    bytes = (await page.arrayBuffer()).byteLength;
  }
  const perScrapeMs = ((await usageOf(url)).cpuMs - cpuMs) / scrapes;
  const name = `scrape of ${topics * partitionsPerTopic} partitions${query}`;
  return [
    { name, value: perScrapeMs, unit: 'ms of CPU', aim: { value: 50, bound: 'at most' } },
    { name, value: bytes / 1e6, unit: 'MB', aim: { value: 1, bound: 'at most' } },
  ];
}

/** Returns the broker's CPU time and the number of produce requests that it has served. */
async function usageOf(url: string): Promise<{ readonly cpuMs: number; readonly requests: number }> {
  const text = await (await fetch(url)).text();
  const read = (series: RegExp): number => Number(series.exec(text)?.[1] ?? 0);
  return {
    cpuMs: read(/^process_cpu_seconds_total (.*)$/m) * 1_000,
    requests: read(/^kafka_network_requestmetrics_requests_total\{request="Produce".*\} (.*)$/m),
  };
}

/** Returns the CPU time of all counter and histogram updates for one produce request. */
function observingMicros(): number {
  const requests = new RequestMetrics({ monotonicMs: () => performance.now() });
  const traffic = new ReplicaTraffic().ofTopic({ topic, topicId: '' });
  const response = { partitions: [{ topic, partition: 0, errorCode: 0 }] };
  const observe = (): void => {
    const timer = requests.started('Produce');
    traffic.produceRequests.add();
    traffic.messagesIn.add(40);
    traffic.bytesIn.add(4_096);
    timer.handled();
    timer.answered(response);
    timer.sent();
  };
  const count = 200_000;
  for (let i = 0; i < count; i++) observe();
  const before = process.cpuUsage();
  for (let i = 0; i < count; i++) observe();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / count;
}
