import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { apis } from '@naru/kafka-protocol';
import { createNodeRuntime } from '@naru/runtime/node';
import { type LocalCluster, startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic, partitionsOf } from '../../tests/harness/topics.ts';
import { type Latency, type Load, type Rate, runLoad, type Target } from '../kafka/load.ts';
import { shareOf } from '../kafka/profile.ts';
import { frameOf, RawClient } from '../kafka/raw-client.ts';
import { thirdPartyConsumers, thirdPartyProducers } from '../kafka/third-party-clients.ts';
import type { MachineLimits } from '../limits/machine.ts';
import { withDiskBaseline } from '../limits/synced-appends.ts';
import type { Figure } from '../report.ts';

const { network } = createNodeRuntime();
const seconds = 5;
/** Rate at which latencies are measured. */
const perSecond = 2_000;
const kibibyte = 1_024;
const mebibyte = kibibyte * kibibyte;
/**
 * Retention is short, so that the kernel writes back little data during a run. This benchmark does not measure the
 * disk.
 */
const retention = { 'segment.bytes': String(256 * mebibyte), 'retention.bytes': String(512 * mebibyte) };
const idleConnections = 5_000;

/**
 * Benchmarks Kafka's protocol with a cheap load generator that sends raw frames, and with third-party clients if they
 * are installed.
 */
export async function benchKafka(limits: MachineLimits): Promise<Figure[]> {
  return [...(await oneBroker(limits)), ...(await threeBrokers(limits)), ...(await profiled())];
}

async function oneBroker(limits: MachineLimits): Promise<Figure[]> {
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  const targets = await topicOn(client, 'load', 16, 1);
  const produce = { kind: 'produce', targets, acks: 1, seconds } as const;
  const small = { connections: 16, pipelined: 64, recordsPerBatch: 1, recordBytes: 100 };
  const appended = { name: 'file append', value: limits.append / 1e6 };
  const tcp = { name: 'loopback TCP', value: limits.tcp / 1e6 };
  const [idle, idleNote] = await idleMemory(cluster, targets[0] as Target);
  const large = { connections: 4, pipelined: 4, recordsPerBatch: 900, recordBytes: kibibyte };
  const figures = [
    idleFigure(idle, idleNote),
    ...(await latencies(targets[0] as Target, 1, 'RF 1, acks=1')),
    throughput('produce 1 KiB, acks=1', await measured(cluster, { ...produce, ...large }), appended, 300),
    throughput(
      'fetch 1 KiB, responses of 1 MiB',
      await measured(cluster, { kind: 'fetch', targets, connections: 4, partitionMaxBytes: mebibyte, seconds }),
      tcp,
      600,
    ),
    requests(await measured(cluster, { ...produce, ...small })),
  ];
  const { bootstrapServers: servers } = cluster;
  await topicOn(client, 'third-party', 4, 1);
  const run = { servers, topic: 'third-party', acks: '1', records: 300_000, name: 'RF 1, acks=1' };
  return [...figures, ...(await thirdPartyProducers(run)), ...(await thirdPartyConsumers(run))];
}

async function threeBrokers(limits: MachineLimits): Promise<Figure[]> {
  await using cluster = await startLocalCluster();
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  const all = 'RF 3, acks=all';
  const cached = await topicOn(client, 'cached', 6, 3, { 'flush.before.ack': 'false' });
  const flushed = await topicOn(client, 'flushed', 6, 3, { 'flush.before.ack': 'true' });
  // Latencies are measured first. The load leaves gigabytes in the page cache, and syncs are slow during the
  // write-back.
  return [
    ...(await latencies(cached[0] as Target, -1, all)),
    ...(await syncedLatencies(flushed[0] as Target, `${all}, flush`)),
    ...(await replicated(cluster, all, cached, { name: 'file append', value: limits.append / 1e6 })),
    ...(await replicated(cluster, `${all}, flush`, flushed, {
      name: 'append+sync',
      value: limits.appendAndSync / 1e6,
    })),
  ];
}

async function replicated(
  cluster: LocalCluster,
  name: string,
  targets: readonly Target[],
  limit: NonNullable<Figure['limit']>,
): Promise<Figure[]> {
  const load = { kind: 'produce', targets, acks: -1, connections: 6, pipelined: 5, seconds } as const;
  const produced = await measured(cluster, { ...load, recordsPerBatch: 126, recordBytes: kibibyte });
  const { topic } = targets[0] as Target;
  return [
    throughput(`produce 1 KiB, ${name}`, produced, limit, 100),
    ...(await thirdPartyProducers({ servers: cluster.bootstrapServers, topic, acks: 'all', records: 200_000, name })),
  ];
}

/** Runs on a separate cluster, because profiling slows the broker down. */
async function profiled(): Promise<Figure[]> {
  const directory = mkdtempSync(join(tmpdir(), 'naru-profile-'));
  const { NODE_OPTIONS: before = '' } = process.env;
  process.env.NODE_OPTIONS = `${before} --cpu-prof --cpu-prof-dir=${directory}`;
  const cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  process.env.NODE_OPTIONS = before;
  {
    await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
    const targets = await topicOn(client, 'profiled', 4, 1);
    const batches = { connections: 4, pipelined: 5, recordsPerBatch: 15, recordBytes: kibibyte };
    await runLoad({ kind: 'produce', targets, acks: 1, seconds, ...batches });
  }
  await cluster[Symbol.asyncDispose]();
  const share = shareOf(directory, /kafka-protocol\/src\//, /kafka-connection\.ts/);
  rmSync(directory, { recursive: true });
  const name = 'encode and decode, share of the produce path, batches of 16 KiB';
  return [{ name, value: 100 * share, unit: '%', aim: { value: 10, bound: 'at most' } }];
}

async function topicOn(
  client: Client,
  name: string,
  partitions: number,
  replicationFactor: number,
  configs: Readonly<Record<string, string>> = {},
): Promise<readonly Target[]> {
  const minInSync = { 'min.insync.replicas': String(Math.min(2, replicationFactor)) };
  await createTopic(client, {
    name,
    partitions,
    replicationFactor,
    configs: { ...minInSync, ...retention, ...configs },
  });
  // A new partition gets its leader shortly after the topic is created. The producer waits for it.
  await using producer = client.producer({ acks: 'all' });
  await producer.sendMany(
    Array.from({ length: partitions }, (_, partition) => ({ topic: name, partition, value: 'x' })),
  );
  const { brokers } = await client.admin().describeCluster();
  return (await partitionsOf(client, name)).map(({ partition, leader }) => {
    const broker = brokers.find(({ id }) => id === leader);
    if (broker === undefined) throw new Error(`${name}-${partition} has no leader`);
    return { topic: name, partition, address: { host: broker.host, port: broker.port } };
  });
}

interface Measured extends Rate {
  /** CPU time of all brokers per second of the measured interval. */
  readonly processors: number;
}

async function measured(cluster: LocalCluster, load: Load & { readonly seconds: number }): Promise<Measured> {
  const moments: { readonly atMs: number; readonly used: number }[] = [];
  const rate = await runLoad(load, () => moments.push({ atMs: performance.now(), used: processorSeconds(cluster) }));
  const [start, end] = moments;
  if (start === undefined || end === undefined) throw new Error('the load did not report its measured interval');
  return { ...rate, processors: ((end.used - start.used) * 1_000) / (end.atMs - start.atMs) };
}

/** CPU seconds that the brokers have used so far; 0 on systems without /proc. */
function processorSeconds({ supervisor }: LocalCluster): number {
  const ticks = brokerPids(supervisor).map((pid) => {
    const fields = readProc(pid, 'stat').split(') ')[1]?.split(' ') ?? [];
    return Number(fields[11] ?? 0) + Number(fields[12] ?? 0);
  });
  return ticks.reduce((sum, one) => sum + one, 0) / 100;
}

function brokerPids(supervisor: LocalCluster['supervisor']): readonly number[] {
  return supervisor.statuses.flatMap(({ name, pid }) => (name.startsWith('broker') && pid !== undefined ? [pid] : []));
}

function readProc(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}

function throughput(
  name: string,
  { bytesPerSecond, processors }: Measured,
  limit: Figure['limit'],
  aim: number,
): Figure {
  return {
    name: `Kafka protocol: ${name}`,
    value: bytesPerSecond / 1e6,
    unit: 'MB/s',
    ...(limit === undefined ? {} : { limit }),
    aim: { value: aim, bound: 'at least' },
    note: `brokers used ${processors.toFixed(2)} processors`,
  };
}

function requests({ requestsPerSecond, processors }: Measured): Figure {
  return {
    name: 'Kafka protocol: produce 100 B, a record per request, 16 connections',
    value: requestsPerSecond,
    unit: 'requests/s',
    aim: { value: 100_000, bound: 'at least' },
    note: `the broker used ${processors.toFixed(2)} processors`,
  };
}

async function latencies(target: Target, acks: number, name: string): Promise<Figure[]> {
  const { p50, p99 } = await latencyOf(target, acks);
  return [
    { ...latencyFigure(name, 'p99', p99), note: `p50 ${p50.toFixed(2)} ms`, aim: { value: 5, bound: 'at most' } },
  ];
}

/** For topics whose acknowledgements wait for a sync on three brokers. */
async function syncedLatencies(target: Target, name: string): Promise<Figure[]> {
  const [{ p50, p99 }, disk] = await withDiskBaseline(perSecond, () => latencyOf(target, -1));
  const limit = 'three synced appends';
  return [
    { ...latencyFigure(name, 'p50', p50), limit: { name: limit, value: disk.p50 } },
    { ...latencyFigure(name, 'p99', p99), limit: { name: limit, value: disk.p99 } },
  ];
}

function latencyOf(target: Target, acks: number): Promise<Latency> {
  return runLoad({ kind: 'latency', target, acks, recordBytes: 100, perSecond, records: 20_000 });
}

function latencyFigure(name: string, quantile: string, value: number): Figure {
  return { name: `Kafka protocol: ${name}, ${perSecond} records/s: ${quantile}`, value, unit: 'ms' };
}

async function idleMemory(
  { supervisor }: LocalCluster,
  { address }: Target,
): Promise<[mebibytes: number, note: string]> {
  const [pid = 0] = brokerPids(supervisor);
  const resident = (): number => Number(/VmRSS:\s+(\d+)/.exec(readProc(pid, 'status'))?.[1] ?? 0) / kibibyte;
  const before = resident();
  const request = frameOf(apis.apiVersions, 0, {});
  const clients: RawClient[] = [];
  for (let i = 0; i < idleConnections; i++) {
    const client = await RawClient.connect(network, address);
    const answered = new Promise<unknown>((resolve) => {
      client.onResponse = resolve;
    });
    client.sendNow(request);
    await answered;
    clients.push(client);
  }
  const mebibytes = resident() - before;
  for (const client of clients) client.close();
  return [mebibytes, `${before.toFixed(0)} MiB before them`];
}

function idleFigure(mebibytes: number, note: string): Figure {
  const name = `Kafka protocol: ${idleConnections} idle connections`;
  return { name, value: mebibytes, unit: 'MiB', aim: { value: 200, bound: 'at most' }, note };
}
