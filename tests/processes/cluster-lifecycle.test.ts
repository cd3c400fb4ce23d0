// Grows, shrinks and damages a cluster with the commands of an operator, under the verifiable producer and consumer.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Admin, Client, type PartitionDescription, type TopicDescription } from '@naru/client';
import { afterAll, expect, test } from 'vitest';
import { keepLogs } from '../harness/logs.ts';
import { freePortOffset } from '../harness/ports.ts';
import { launcher, type Output, Program, run, runTool } from '../harness/processes.ts';

const topic = 'orders';
const root = mkdtempSync(join(tmpdir(), 'naru-lifecycle-'));
const [intact, filled, unmounted] = ['data', 'data-2', 'data-3'].map((name) => join(root, 'broker-1', name));
const portOffset = await freePortOffset(4, 3);
const bootstrapServers = `localhost:${9092 + portOffset},localhost:${9112 + portOffset}`;
const patiently = { timeout: 120_000, interval: 200 };

/** The cluster runs in its own mount namespace, in which two directories of broker 1 are small file systems. */
const unshare = ['--user', '--map-root-user', '--mount'];
const mount = 'for path in "$0" "$1"; do mkdir -p "$path"; mount -t tmpfs -o size=256m tmpfs "$path"; done';
const mayMount = (await run('unshare', [...unshare, 'mount', '-t', 'tmpfs', 'tmpfs', root])).status === 0;

afterAll(() => {
  keepLogs(root, 'cluster-lifecycle');
  rmSync(root, { recursive: true, force: true });
});

function argvOf(line: string): string[] {
  const place = line.startsWith('cluster') ? ['--data-dir', root] : ['--bootstrap-server', bootstrapServers];
  return [...line.split(' '), ...place];
}

const start = (line: string): Program => new Program(launcher('naru'), argvOf(line));
const attempt = (line: string): Promise<Output> => runTool('naru', argvOf(line), { timeoutMs: patiently.timeout });

async function naru(line: string): Promise<string> {
  const { status, stdout, stderr } = await attempt(line);
  expect(status, `naru ${line}\n${stdout}${stderr}`).toBe(0);
  return stdout;
}

async function partitionsOf(admin: Admin): Promise<readonly PartitionDescription[]> {
  return ((await admin.describeTopics([topic]).orThrow())[0] as TopicDescription).partitions;
}

/** The partitions of the topic in a directory of broker 1. */
async function storedIn(admin: Admin, path: string | undefined): Promise<number[]> {
  const directory = (await admin.describeLogDirs([1])).get(1)?.find((each) => each.path === path);
  return (directory?.replicas ?? []).flatMap((each) => (each.topic === topic && !each.isFuture ? each.partition : []));
}

/** Lists `partition@offset=value` for the complete lines with this event. */
function recordsOf({ stdout }: Program, event: string): string[] {
  const lines = stdout.split('\n').slice(0, -1);
  const events = lines.filter((line) => line.includes(`"name":"${event}"`)).map((line) => JSON.parse(line));
  return events.map(({ partition, offset, value }) => `${partition}@${offset}=${value}`);
}

async function grow(admin: Admin): Promise<void> {
  expect(await naru(`topics --alter --topic ${topic} --replication-factor 3`)).toContain('is complete: 12 of 12');
  await naru('configs --alter --entity-type brokers --entity-default --add-config min.insync.replicas=2');
  const refused = { status: 1, stderr: expect.stringContaining('cannot keep its replication factor of 3') };
  expect(await attempt('drain 2')).toMatchObject(refused);
  await naru('cluster add broker');
  expect(await naru('rebalance --dry-run')).toMatch(/^4 +- +0 -> \d\d +0 -> \d+ +0 B -> .*% -> \d+%/m);
  expect((await partitionsOf(admin)).flatMap(({ replicas }) => replicas)).not.toContain(4);
  await using killed = start('rebalance --throttle 1K');
  await expect.poll(() => killed.output, patiently).toMatch(/\[[#-]+\] \d+% .* left/);
  await killed.kill();
  expect(await attempt('drain 2')).toMatchObject({ status: 1, stderr: expect.stringContaining('is in progress') });
  expect(await naru('rebalance --throttle 20M')).toMatch(/^The rebalance of the cluster is in progress.*is complete/s);
  expect((await partitionsOf(admin)).map(({ leader }) => leader)).toContain(4);
}

async function shrink(admin: Admin): Promise<void> {
  await naru('drain 2 --throttle 1K --no-wait');
  expect(await naru('drain 2 --cancel')).toContain('The drain of broker 2 was cancelled');
  expect(await naru('drain 2')).toContain('The drain of broker 2 is complete');
  await naru('cluster remove broker-2');
  for (const { replicas } of await partitionsOf(admin)) expect(replicas.toSorted()).toEqual([1, 3, 4]);
}

/** Gives each directory of broker 1 a third of the topic, with Kafka's reassignment file. */
async function moveBetweenDirectories(admin: Admin): Promise<void> {
  const partitions = (await partitionsOf(admin)).map(({ partition, replicas }) => {
    const path = [intact, filled, unmounted][partition % 3];
    return { topic, partition, replicas, log_dirs: replicas.map((id) => (id === 1 ? path : 'any')) };
  });
  const file = join(root, 'directories.json');
  writeFileSync(file, JSON.stringify({ version: 1, partitions }));
  const reassign = (flags: string) => naru(`reassign-partitions --reassignment-json-file ${file} ${flags}`);
  await reassign('--execute --replica-alter-log-dirs-throttle 10000000');
  await expect.poll(() => reassign('--verify'), patiently).toContain('Clearing log directory throttles on brokers 1');
  expect(new Set(await storedIn(admin, filled))).toEqual(new Set([1, 4, 7, 10]));
}

async function damageDirectories(admin: Admin, cluster: Program): Promise<void> {
  const enter = ['--target', String(cluster.child.pid), '--user', '--mount', '--preserve-credentials'];
  const inSyncOnBroker1 = async (): Promise<number[]> =>
    (await partitionsOf(admin)).flatMap(({ partition, isr }) => (isr.includes(1) ? partition : []));
  const filling = await run('nsenter', [...enter, 'dd', 'if=/dev/zero', `of=${filled}/filler`, 'bs=1M', 'count=300']);
  expect(filling.status, 'the file system is full').toBe(1);
  await expect.poll(inSyncOnBroker1, patiently).toEqual([0, 2, 3, 5, 6, 8, 9, 11]);
  expect(await run('nsenter', [...enter, 'umount', '--lazy', `${unmounted}`])).toMatchObject({ status: 0 });
  await expect.poll(inSyncOnBroker1, patiently).toEqual([0, 3, 6, 9]);
}

async function operateUnderLoad(cluster: Program): Promise<void> {
  await using client = new Client({ bootstrapServers });
  const admin = client.admin();
  await naru(`topics --create --topic ${topic} --partitions 12 --replication-factor 2`);
  // The rebalance and the drain need enough bytes to be interrupted.
  await admin.createTopics([{ name: 'archive', partitions: 12, replicationFactor: 3 }]).orThrow();
  const archiver = client.producer();
  const value = 'x'.repeat(20_000);
  await Promise.all(
    Array.from({ length: 240 }, (_, i) => archiver.send({ topic: 'archive', partition: i % 12, value })),
  );
  await using producer = start(`verifiable-producer --topic ${topic} --throughput 200 --repeating-keys 200`);
  await using consumer = start(`verifiable-consumer --topic ${topic} --group-id readers --verbose`);
  const consumed = (): string[] => recordsOf(consumer, 'record_data');
  const continues = () => expect.poll(() => consumed().length, patiently).toBeGreaterThan(consumed().length + 100);
  const replaceCoordinator = () => naru('cluster replace coordinator-2');
  await continues();
  for (const step of [grow, shrink, replaceCoordinator, moveBetweenDirectories]) {
    await step(admin);
    await continues();
  }
  if (mayMount) await damageDirectories(admin, cluster);
  await continues();
  expect(await producer.stop('SIGTERM', patiently.timeout), 'no write failed').toBe(0);
  const acknowledged = new Set(recordsOf(producer, 'producer_send_success'));
  await expect.poll(() => new Set(consumed()).size, patiently).toBeGreaterThanOrEqual(acknowledged.size);
  expect(new Set(consumed())).toEqual(acknowledged);
  // The first consumer has read most records before they moved.
  await using reader = start(`verifiable-consumer --topic ${topic} --group-id afterwards --verbose`);
  await expect.poll(() => recordsOf(reader, 'record_data').length, patiently).toBe(acknowledged.size);
  expect(new Set(recordsOf(reader, 'record_data'))).toEqual(acknowledged);
}

const disks = mayMount ? 'fills a directory and loses another' : 'keeps its disks (this machine allows no mounts)';

test(`no write fails or is lost while a cluster grows, shrinks, replaces a coordinator, ${disks}`, async () => {
  const line = `cluster start --log-dirs 3 --port-offset ${portOffset}`;
  const mounted = ['sh', '-ec', `${mount}; shift; exec "$@"`, `${filled}`, `${unmounted}`, launcher('naru')];
  const cluster = mayMount ? new Program('unshare', [...unshare, ...mounted, ...argvOf(line)]) : start(line);
  try {
    await cluster.waitUntilReady('the cluster', () => /ready/i.test(cluster.stdout), patiently.timeout);
    await operateUnderLoad(cluster);
  } finally {
    await cluster.stop('SIGTERM', patiently.timeout);
  }
}, 600_000);
