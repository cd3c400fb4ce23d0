/**
 * Measures tiered storage: `node bench/limits/tiering.ts replay|replace|restore [MEBIBYTES]`. A replay and a restore
 * read from a bucket that takes 50 ms for each request. It needs Linux, and five times the given size on disk.
 */
import assert from 'node:assert/strict';
import { mkdtempDisposableSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { bootstrapServers, type ClusterLayout, Supervisor } from '@naru/cli';
import { Client } from '@naru/client';
import { objectStoreOf } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { wholeNumber } from '../../tests/harness/command-line.ts';
import { guardRun } from '../../tests/harness/guardian/run.ts';
import { type LocalCluster, startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { freePortOffset } from '../../tests/harness/ports.ts';
import { runTool } from '../../tests/harness/processes.ts';
import { createTopic, partitionsOf } from '../../tests/harness/topics.ts';
import { waitUntil } from '../../tests/harness/wait.ts';
import { atMost, type Figure, formatTable } from '../report.ts';
import { costOf, peakMebibytesOf } from '../usage.ts';
import { runWorkload } from '../worker.ts';
import { serveSlowly } from './slow-bucket.ts';

guardRun();

type Nodes = Pick<LocalCluster, 'supervisor' | 'bootstrapServers'>;

const benchmarks: Readonly<Record<string, () => Promise<Figure[]>>> = { replay, replace, restore };
const benchmark = benchmarks[process.argv[2] ?? ''];
if (benchmark === undefined) throw new Error('usage: tiering.ts replay|replace|restore [MEBIBYTES]');
const mebibytes = wholeNumber('mebibytes', process.argv[3] ?? '2000', 200);
const topic = 'history';
const latencyMs = 50;
const timeoutMs = 300_000;
const oneBroker = { brokers: 1, coordinators: 1 };

Object.assign(process.env, {
  AWS_ACCESS_KEY_ID: 'local',
  AWS_SECRET_ACCESS_KEY: 'local',
  AWS_EC2_METADATA_DISABLED: 'true',
});
delete process.env.AWS_PROFILE;
using scratch = mkdtempDisposableSync(join(tmpdir(), 'naru-tiering-'));
const store = join(scratch.path, 'store');
console.log(formatTable(await benchmark()));

/** The slow bucket is read-only, so a restored cluster does the remote replay. Both brokers have just started. */
async function replay(): Promise<Figure[]> {
  await using cluster = await startLocalCluster(oneBroker);
  await fill(cluster, mebibytes);
  await cluster.supervisor.restart('broker-1');
  const local = await consume(cluster);
  await offload(cluster, 0);
  await cluster.supervisor.stop();
  using bucket = await serveSlowly(store, latencyMs);
  const plain = { name: 'plain GETs', value: (await costOf([], () => download(bucket.url))).seconds };
  await using restored = await restoreFrom(bucket.url);
  const remote = await consume(restored);
  const compared = (key: keyof typeof local) => ({
    value: remote[key],
    limit: { name: 'a local replay', value: local[key] },
  });
  const note = `a local replay took ${local.seconds.toFixed(1)} s`;
  return [
    {
      name: `remote replay of ${mebibytes} MiB`,
      value: remote.seconds,
      unit: 's',
      limit: plain,
      aim: atMost(1.4, 'limit'),
      note,
    },
    { name: 'peak memory of the broker', ...compared('peakMebibytes'), unit: 'MiB', aim: atMost(1.6, 'limit') },
    { name: 'CPU time of the broker', ...compared('cpuSeconds'), unit: 's' },
  ];
}

/** The time runs from the moment at which the empty broker is ready until it is in sync. */
async function replace(): Promise<Figure[]> {
  await using cluster = await startLocalCluster({ coordinators: 1 });
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
  const untilInSync = (count: number): Promise<void> =>
    until(async () => (await partitionsOf(client, topic))[0]?.isr.length === count);
  const measure = async (): Promise<number> => {
    await untilInSync(3);
    process.kill(pidOf(cluster, 'broker-3'), 'SIGKILL');
    await until(async () => (await client.admin().describeCluster()).brokers.length === 2);
    await untilInSync(2);
    rmSync(join(cluster.dataDirectory, 'broker-3', 'data'), { recursive: true });
    await cluster.supervisor.restart('broker-3');
    return (await costOf([], () => untilInSync(3))).seconds;
  };
  await fill(cluster, mebibytes);
  const limit = { name: 'all records local', value: await measure() };
  await offload(cluster, mebibytes / 10);
  return [
    { name: 'replacing a broker, 90% remote', value: await measure(), unit: 's', limit, aim: atMost(0.2, 'limit') },
  ];
}

async function restore(): Promise<Figure[]> {
  const localMebibytes = mebibytes / 20;
  const measure = async (remoteMebibytes: number): Promise<number> => {
    rmSync(store, { recursive: true, force: true });
    await using cluster = await startLocalCluster(oneBroker);
    await fill(cluster, localMebibytes + remoteMebibytes);
    await offload(cluster, localMebibytes);
    await cluster.supervisor.stop();
    using bucket = await serveSlowly(store, latencyMs);
    const startMs = performance.now();
    await using _restored = await restoreFrom(bucket.url);
    return (performance.now() - startMs) / 1_000;
  };
  const limit = { name: 'a tenth of them', value: await measure(mebibytes / 10) };
  const name = `restore with ${mebibytes} MiB of remote records`;
  return [{ name, value: await measure(mebibytes), unit: 's', limit, aim: atMost(1.2, 'limit') }];
}

async function fill({ bootstrapServers, layout }: LocalCluster, size: number): Promise<void> {
  await using client = new Client({ bootstrapServers, logger: false });
  const configs = { 'segment.bytes': String(Math.round(mebibytes / 100) * 2 ** 20) };
  await createTopic(client, { name: topic, partitions: 1, replicationFactor: layout.brokers, configs });
  const settings = { 'batch.size': 65_536, 'linger.ms': 5, acks: 'all' };
  await runWorkload(bootstrapServers, {
    kind: 'produce',
    topic,
    records: Math.round(size * 1_024),
    recordBytes: 1_024,
    settings,
  });
}

/** Tiers the topic, and saves a point that knows its new local start. */
async function offload({ bootstrapServers }: Nodes, localMebibytes: number): Promise<void> {
  await using client = new Client({ bootstrapServers, logger: false });
  const admin = client.admin();
  await admin.enableBackup({ url: pathToFileURL(store).href });
  const set = { 'remote.storage.enable': true, 'local.retention.bytes': Math.round(localMebibytes * 2 ** 20) };
  await admin.incrementalAlterConfigs([{ resource: { type: 'topic', name: topic }, set }]).orThrow();
  await until(
    async () => ((await admin.listOffsets([{ topic, partition: 0, spec: 'earliest-local' }]))[0]?.offset ?? 0n) > 0n,
  );
  await naru('backup', 'now', '--bootstrap-server', bootstrapServers);
}

async function consume(nodes: Nodes): Promise<Record<'seconds' | 'cpuSeconds' | 'peakMebibytes', number>> {
  const pid = pidOf(nodes, 'broker-1');
  let seconds = 0;
  const { cpuSeconds } = await costOf([pid], async () => {
    ({ seconds } = await runWorkload(nodes.bootstrapServers, {
      kind: 'consume',
      topic,
      records: mebibytes * 1_024,
      settings: {},
    }));
  });
  return { seconds, cpuSeconds, peakMebibytes: peakMebibytesOf(pid) };
}

/** Two whole objects at a time are about as many bytes as a broker reads ahead. */
async function download(url: string): Promise<void> {
  const bucket = objectStoreOf(createNodeRuntime(), url);
  const objects = (await Array.fromAsync(bucket.list(''))).filter(({ key }) => key.endsWith('.data')).values();
  const getAll = async (): Promise<void> => {
    for (const { key } of objects) await bucket.get(key);
  };
  await Promise.all([getAll(), getAll()]);
  bucket.close();
}

async function restoreFrom(url: string): Promise<Nodes & AsyncDisposable> {
  const dataDirectory = join(scratch.path, 'restored');
  rmSync(dataDirectory, { recursive: true, force: true });
  const layout: ClusterLayout = { version: 1, ...oneBroker, portOffset: await freePortOffset(1, 1) };
  await naru(
    'backup',
    'restore',
    url,
    `--data-dir=${dataDirectory}`,
    '--coordinators=1',
    `--port-offset=${layout.portOffset}`,
  );
  const supervisor = await Supervisor.start({ dataDirectory, layout });
  return { supervisor, bootstrapServers: bootstrapServers(layout), [Symbol.asyncDispose]: () => supervisor.stop() };
}

async function naru(...argv: string[]): Promise<void> {
  const { status, stderr } = await runTool('naru', argv);
  assert.equal(status, 0, stderr);
}

async function until(condition: () => Promise<boolean>): Promise<void> {
  assert(await waitUntil(condition, timeoutMs, 25), `timed out waiting for ${condition}`);
}

function pidOf({ supervisor }: Nodes, node: string): number {
  return supervisor.statuses.find(({ name }) => name === node)?.pid ?? assert.fail(`${node} does not run`);
}
