/**
 * Compares the restore of one broker with plain downloads of the same objects, at 50 ms a request, and repeats both
 * with ten times the data: `node bench/limits/restore.ts [MEBIBYTES]`. The restore lasts from its command until the
 * cluster is ready. It needs Linux, and twenty times the given size on disk.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bootstrapServers, type ClusterLayout, Supervisor } from '@naru/cli';
import { Client } from '@naru/client';
import { wholeNumber } from '../../tests/harness/command-line.ts';
import { guardRun } from '../../tests/harness/guardian/run.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { freePortOffset } from '../../tests/harness/ports.ts';
import { launcher, run } from '../../tests/harness/processes.ts';
import { serveSlowly } from './slow-bucket.ts';

guardRun();

const latencyMs = 50;
const size = { brokers: 1, coordinators: 1 };
const partitions = [0, 1, 2, 3].map((partition) => ({ topic: 'records', partition }));
const value = randomBytes(1_024);
const scratch = () => mkdtempDisposableSync(join(tmpdir(), 'naru-restore-'));

Object.assign(process.env, {
  AWS_ACCESS_KEY_ID: 'local',
  AWS_SECRET_ACCESS_KEY: 'local',
  AWS_EC2_METADATA_DISABLED: 'true',
});
delete process.env.AWS_PROFILE;

async function succeed(program: string, ...argv: string[]): Promise<void> {
  const { status, stderr } = await run(program, argv, { timeoutMs: 600_000 });
  if (status !== 0) throw new Error(stderr);
}

async function backUp(store: string, mebibytes: number): Promise<void> {
  await using cluster = await startLocalCluster(size);
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
  await client
    .admin()
    .createTopics([{ name: 'records', partitions: partitions.length }])
    .orThrow();
  const producer = client.producer();
  const mebibyte = partitions.flatMap((place) => Array(1_024 / partitions.length).fill({ ...place, value }));
  for (let i = 0; i < mebibytes; i++) await producer.sendMany(mebibyte);
  await succeed(launcher('naru'), 'backup', 'enable', store, '--bootstrap-server', cluster.bootstrapServers);
  await succeed(launcher('naru'), 'backup', 'now', '--bootstrap-server', cluster.bootstrapServers);
}

async function downloadSeconds(url: string): Promise<number> {
  using target = scratch();
  const startMs = performance.now();
  await succeed(process.execPath, join(import.meta.dirname, 'plain-downloads.ts'), url, target.path);
  return (performance.now() - startMs) / 1_000;
}

async function restore(url: string, mebibytes: number): Promise<{ seconds: number; peakMebibytes: number }> {
  using target = scratch();
  const layout: ClusterLayout = { version: 1, ...size, portOffset: await freePortOffset(1, 1) };
  const flags = [`--data-dir=${target.path}`, '--coordinators=1', `--port-offset=${layout.portOffset}`];
  const startMs = performance.now();
  await succeed(launcher('naru'), 'backup', 'restore', url, ...flags);
  const supervisor = await Supervisor.start({ dataDirectory: target.path, layout });
  try {
    await using client = new Client({ bootstrapServers: bootstrapServers(layout) });
    const ends = await client.admin().listOffsets(partitions.map((place) => ({ ...place, spec: 'latest' })));
    const seconds = (performance.now() - startMs) / 1_000;
    const records = ends.reduce((sum, { offset }) => sum + Number(offset), 0);
    if (records !== mebibytes * 1_024) throw new Error(`the restored topic has ${records} records`);
    const broker = supervisor.statuses.find(({ name }) => name === 'broker-1');
    const peak = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${broker?.pid}/status`, 'utf8'))?.[1];
    return { seconds, peakMebibytes: Math.round(Number(peak) / 1_024) };
  } finally {
    await supervisor.stop();
  }
}

async function measure(mebibytes: number): Promise<{ plain: number; seconds: number; peakMebibytes: number }> {
  using store = scratch();
  await backUp(store.path, mebibytes);
  using bucket = await serveSlowly(store.path, latencyMs);
  const plain = await downloadSeconds(bucket.url);
  const { seconds, peakMebibytes } = await restore(bucket.url, mebibytes);
  const times = `restore ${seconds.toFixed(1)} s, plain downloads ${plain.toFixed(1)} s (${(seconds / plain).toFixed(2)} ×)`;
  console.log(`${mebibytes} MiB: ${times}, peak memory of the broker ${peakMebibytes} MiB`);
  return { plain, seconds, peakMebibytes };
}

const mebibytes = wholeNumber('mebibytes', process.argv[2] ?? '300');
const small = await measure(mebibytes);
const large = await measure(10 * mebibytes);
const addedTime = (large.seconds - small.seconds) / (large.plain - small.plain);
console.log(`Time for the added data: ${addedTime.toFixed(2)} × that of plain downloads`);
console.log(`Memory with ten times the data: ${(large.peakMebibytes / small.peakMebibytes).toFixed(2)} ×`);
