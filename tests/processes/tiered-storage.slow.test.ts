import { execFileSync } from 'node:child_process';
import { globSync, mkdirSync, mkdtempDisposableSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Client } from '@naru/client';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { probeHost } from '../chaos/run/host.ts';
import { checkOutRelease, isInHistory } from '../compatibility/release-code.ts';
import { base } from '../compatibility/releases.ts';
import { ifAvailable, Unavailable } from '../harness/installed.ts';
import { KafkaRelease } from '../harness/kafka-release.ts';
import { freePortOffset } from '../harness/ports.ts';
import { isInstalled, run, runTool } from '../harness/processes.ts';
import { createTopic, partitionsOf } from '../harness/topics.ts';
import { RollingNodes } from './rolling-nodes.ts';

const topic = 'history';
const tiered = { 'remote.storage.enable': 'true' };
const consoleConsumer = 'org.apache.kafka.tools.consumer.ConsoleConsumer';
const diskBytes = 48 * 1_048_576;
const recordBytes = 16_384;
const patience = { timeout: 120_000, interval: 250 };
const host = probeHost('proxies');
afterAll(() => host.close());

async function startCluster(ids: readonly number[], directoryOf?: (id: number) => string) {
  const nodes = new RollingNodes();
  onTestFinished(() => nodes.close());
  const offset = await freePortOffset(3, 1);
  const port = (base: number, id = 1): number => base + 10 * (id - 1) + offset;
  await nodes.restart('coordinator', 1, {
    'node.id': 1,
    'data.dir': join(nodes.folder, 'coordinator'),
    'client.port': port(2181),
    'peer.port': port(2888),
    'metrics.port': port(9434),
    members: `1@localhost:${port(2888)}:${port(2181)}`,
  });
  const start = async (id: number, command?: string): Promise<void> => {
    const settings = {
      'broker.id': id,
      'log.dirs': directoryOf?.(id) ?? join(nodes.folder, `data-${id}`),
      listeners: `PLAINTEXT://localhost:${port(9092, id)}`,
      'coordinator.connect': `localhost:${port(2181)}`,
      'metrics.port': port(9404, id),
    };
    await nodes.stop('broker', id);
    await nodes.restart('broker', id, settings, 'SIGTERM', command);
  };
  for (const id of ids) await start(id);
  const servers = ids.map((id) => `localhost:${port(9092, id)}`).join();
  const client = new Client({ bootstrapServers: servers, logger: false });
  onTestFinished(() => client.close());
  await client.admin().enableBackup({ url: pathToFileURL(join(nodes.folder, 'store')).href });
  return { nodes, start, servers, client, metrics: `http://127.0.0.1:${port(9404)}/metrics` };
}

function scratch(): string {
  const { path, remove } = mkdtempDisposableSync(join(tmpdir(), 'naru-tiered-'));
  onTestFinished(() => remove());
  return path;
}

test('a topic holds ten times its disks, and kcat and Java read it while a broker is replaced', {
  timeout: 600_000,
}, async ({ skip }) => {
  const kafka = new KafkaRelease('4.4.0');
  skip(!host.canMount || !(await isInstalled('kcat')), 'needs kcat and the permission to mount');
  skip((await ifAvailable(() => kafka.classPath())) instanceof Unavailable, 'needs Java');
  const disks = scratch();
  const diskOf = (id: number): string => join(disks, String(id));
  for (const disk of [1, 2, 3].map(diskOf)) {
    mkdirSync(disk);
    execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${diskBytes}`, 'naru-tiered', disk]);
    onTestFinished(() => void execFileSync('umount', [disk]));
  }
  const { nodes, start, servers, client } = await startCluster([1, 2, 3], diskOf);
  await createTopic(client, {
    name: topic,
    partitions: 3,
    replicationFactor: 3,
    configs: { ...tiered, 'min.insync.replicas': '2' },
  });
  const keys = Array.from({ length: (10 * diskBytes) / recordBytes }, (_, key) => key);
  const producer = client.producer();
  const value = Buffer.alloc(recordBytes, 'x');
  for (let first = 0; first < keys.length; first += 60)
    await producer.sendMany(
      keys.slice(first, first + 60).map((key) => ({ topic, partition: key % 3, key: String(key), value })),
    );

  // The limit keeps the readers busy until the broker is gone.
  const rate = { 'remote.log.manager.fetch.max.bytes.per.second': diskBytes / 4 };
  await client
    .admin()
    .incrementalAlterConfigs([{ resource: { type: 'broker', name: '' }, set: rate }])
    .orThrow();
  const limit = { timeoutMs: 300_000 };
  const kcat = `-C -b ${servers} -t ${topic} -o beginning -e -q -X check.crcs=true -X auto.offset.reset=error -f %k\\n`;
  const java = `--bootstrap-server ${servers} --topic ${topic} --group java --from-beginning --max-messages ${keys.length}`;
  const format = ['print.key=true', 'print.value=false'].flatMap((property) => ['--formatter-property', property]);
  const readers = [kafka.java(consoleConsumer, [...java.split(' '), ...format], limit)];
  const admin = client.admin();
  await expect.poll(async () => (await admin.listConsumerGroupOffsets('java')).length, patience).toBeGreaterThan(0);
  readers.push(run('kcat', kcat.split(' '), limit));
  await nodes.kill('broker', 2);
  for (const name of readdirSync(diskOf(2))) rmSync(join(diskOf(2), name), { recursive: true });
  await expect.poll(async () => (await admin.describeCluster()).brokers.length, patience).toBe(2);
  await start(2);
  await expect
    .poll(async () => (await partitionsOf(client, topic)).map(({ isr }) => isr.length), patience)
    .toEqual([3, 3, 3]);

  const byPartition = (a: number, b: number): number => (a % 3) - (b % 3);
  for (const { status, stdout, stderr } of await Promise.all(readers)) {
    expect(status, stderr).toBe(0);
    expect(stdout.match(/^\d+$/gm)?.map(Number).sort(byPartition)).toEqual(keys.toSorted(byPartition));
  }
});

test('two instances of kcat read 100 remote partitions', { timeout: 300_000 }, async ({ skip }) => {
  skip(!(await isInstalled('kcat')), 'needs kcat');
  const { servers, client } = await startCluster([1, 2, 3]);
  const partitions = Array.from({ length: 100 }, (_, partition) => ({ topic, partition }));
  const offsets = Array.from({ length: 160 }, (_, offset) => offset);
  const configs = { ...tiered, 'local.retention.ms': '0' };
  await createTopic(client, { name: topic, partitions: partitions.length, replicationFactor: 3, configs });
  const [producer, admin] = [client.producer(), client.admin()];
  const value = Buffer.alloc(recordBytes, 'x');
  for (const place of partitions) await producer.sendMany(offsets.map(() => ({ ...place, value })));
  await admin.requestBackupPoint();
  await expect
    .poll(() => admin.listOffsets(partitions.map((place) => ({ ...place, spec: 'earliest-local' }))), patience)
    .toMatchObject(partitions.map(() => ({ offset: BigInt(offsets.length) })));

  const readers = ['', ' -X fetch.message.max.bytes=262144'].map((limit) =>
    run('kcat', `-C -b ${servers} -t ${topic} -e -q -f %p:%o\\n${limit}`.split(' '), { timeoutMs: 120_000 }),
  );
  const expected = partitions.flatMap(({ partition }) => offsets.map((offset) => `${partition}:${offset}`)).sort();
  for (const { status, stdout, stderr } of await Promise.all(readers)) {
    expect(status, stderr).toBe(0);
    expect(stdout.trim().split('\n').sort()).toEqual(expected);
  }
});

test('kcat and Java wait for a store that is unreachable', { timeout: 300_000 }, async ({ skip }) => {
  const kafka = new KafkaRelease('4.4.0');
  skip(!(await isInstalled('kcat')), 'needs kcat');
  skip((await ifAvailable(() => kafka.classPath())) instanceof Unavailable, 'needs Java');
  const { nodes, servers, client, metrics } = await startCluster([1]);
  const admin = client.admin();
  const store = join(nodes.folder, 'store');
  const failures = async (): Promise<number> =>
    Number(/^naru_remote_fetch_errors_total (\d+)/m.exec(await (await fetch(metrics)).text())?.[1]);
  const readers = {
    kcat: () => run('kcat', `-C -b ${servers} -t kcat -o 0 -e -q`.split(' ')),
    java: () =>
      kafka.java(
        consoleConsumer,
        `--bootstrap-server ${servers} --topic java --partition 0 --offset 0 --max-messages 1`.split(' '),
      ),
  };
  for (const [name, read] of Object.entries(readers)) {
    await createTopic(client, { name, partitions: 1, configs: { ...tiered, 'local.retention.ms': '0' } });
    await client.producer().send({ topic: name, value: 'remote' });
    await admin.requestBackupPoint();
    const localStart = { topic: name, partition: 0, spec: 'earliest-local' } as const;
    await expect.poll(() => admin.listOffsets([localStart]), patience).toMatchObject([{ offset: 1n }]);
    const before = await failures();
    renameSync(store, `${store}-away`);
    const output = read();
    await expect.poll(failures, patience).toBeGreaterThan(before + 2);
    renameSync(`${store}-away`, store);
    expect(await output).toMatchObject({ status: 0, stdout: expect.stringMatching(/^remote$/m) });
  }
});

test.skipIf(!isInHistory(base))(
  'a lost point of the base release is replaced after a restart, and that release continues from the new one',
  { timeout: 300_000 },
  async () => {
    const earlier = join(checkOutRelease(base), 'bin/naru');
    const { nodes, start, servers, client } = await startCluster([1]);
    const store = join(nodes.folder, 'store');
    const naru = (...argv: string[]) => runTool('naru', [...argv, '--bootstrap-server', servers]);
    await start(1, earlier);
    await createTopic(client, { name: topic, partitions: 1, configs: { ...tiered, 'local.retention.ms': '0' } });
    for (const offset of [1n, 2n, 3n]) {
      await client.producer().send({ topic, value: `${offset}` });
      await client.admin().requestBackupPoint();
      const localStart = { topic, partition: 0, spec: 'earliest-local' } as const;
      await expect.poll(() => client.admin().listOffsets([localStart]), patience).toMatchObject([{ offset }]);
    }
    await nodes.stop('broker', 1);
    rmSync(globSync(`${store}/*/points/*`).sort().at(-1) ?? '');
    for (const command of [undefined, earlier]) {
      await start(1, command);
      await using consumer = client.consumer({ autoOffsetReset: 'earliest' });
      consumer.assign([{ topic, partition: 0 }]);
      const values: string[] = [];
      while (values.length < 3) for (const { value } of await consumer.poll(500)) values.push(`${value}`);
      expect(values).toEqual(['1', '2', '3']);
      expect(await naru('backup', 'now')).toMatchObject({ status: 0 });
      expect(await runTool('naru', ['backup', 'verify', store])).toMatchObject({ status: 0 });
      expect((await naru('doctor')).stdout).toMatch(/^backup: active, .* old$/m);
    }
  },
);
