import { Client } from '@naru/client';
import type { SimulatedDisk } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { replicaBytes } from '../workload.ts';
import { storedState } from './stored-state.ts';

const topic = 'events';
const records = 5_200;
const deleted = 1_000;
const stateFile = `/data/${topic}-0/log-state`;
const logStartFile = '/data/log-start-offset-checkpoint';
const epochFile = `/data/${topic}-0/leader-epoch-checkpoint`;

/** Replaces digits in a file on the disk with the same number of other digits. */
function change(disk: SimulatedDisk, path: string, from: string, to: string): void {
  expect(to).toHaveLength(from.length);
  const at = Buffer.from(disk.contentOf(path)).indexOf(from);
  expect(at, `${path} contains ${from}`).toBeGreaterThanOrEqual(0);
  for (let i = 0; i < from.length; i++) {
    const bits = from.charCodeAt(i) ^ to.charCodeAt(i);
    for (let bit = 0; bit < 8; bit++) if (bits & (1 << bit)) disk.flipBit(path, 8 * (at + i) + bit);
  }
}

/**
 * Several segments of 1 KB records. The first thousand were deleted, so the log starts inside the first remaining
 * segment.
 */
async function written(seed: string, brokers: number, configs = {}) {
  const cluster = await SimulatedCluster.start({ seed, brokers });
  const { sim } = cluster;
  await cluster.createTopic(topic, 1, brokers, { 'segment.bytes': String(1_048_576), ...configs });
  const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`).join(',');
  const client = new Client({ bootstrapServers, runtime: cluster.client.runtime });
  const producer = client.producer();
  const value = Buffer.alloc(1_000, 'v');
  const sent = Array.from({ length: records }, () => producer.send({ topic, partition: 0, value }));
  await sim.complete(Promise.all(sent));
  await sim.complete(producer.close());
  const admin = client.admin();
  const [outcome] = await sim.complete(admin.deleteRecords([{ topic, partition: 0, beforeOffset: deleted }]).settled());
  expect(outcome?.error).toBeUndefined();
  const earliest = async (): Promise<bigint | undefined> => {
    const [found] = await sim.complete(admin.listOffsets([{ topic, partition: 0, spec: 'earliest' }]));
    return found?.offset;
  };
  /** Waits until this broker, the preferred leader, leads again. */
  const lead = async (id: number): Promise<void> => {
    while (cluster.leaderOf(topic, 0) !== id) {
      await sim.runFor(1_000);
      await sim.complete(admin.electLeaders('preferred', [{ topic, partition: 0 }]).settled());
    }
  };
  return { cluster, admin, earliest, lead };
}

async function stop(cluster: SimulatedCluster, id: number, how = 'stop'): Promise<void> {
  if (how === 'stop') await cluster.sim.complete(cluster.closeBroker(id));
  cluster.crashBroker(id);
}

type Written = Awaited<ReturnType<typeof written>>;

/**
 * Checks on all replicas, for longer than delayed deletions take, that the log starts and ends at the right offsets.
 */
async function expectWhole({ cluster, earliest }: Written, from = deleted): Promise<void> {
  expect(await earliest()).toBe(BigInt(from));
  await cluster.sim.runFor(90_000);
  expect(await earliest()).toBe(BigInt(from));
  for (const { replicas } of cluster.brokers) {
    const found = replicas.find(topic, '', 0);
    const log = found.kind === 'partition' ? found.partition.log : undefined;
    expect([log?.logStartOffset, log?.logEndOffset, log?.state.kind]).toEqual([from, records, 'open']);
  }
  expect(new Set((await cluster.sim.complete(replicaBytes(cluster, topic, 0))).values()).size, 'L7').toBe(1);
}

describe('row 64: a wrong number in a small file deletes nothing', () => {
  const preferred = async (run: Written): Promise<number> => {
    const image = run.cluster.broker(1).publisher.image;
    return image.topics.get(topic)?.partitions[0]?.replicas[0] as number;
  };

  test.each([
    ['1000', 'stop'],
    ['3000', 'stop'],
    ['0000', 'stop'],
    ['3000', 'kill'],
    ['9000', 'kill'],
  ])('log start %s in the state of one broker after a %s, which follows first and leads later', async (wrong, how) => {
    const run = await written(`log start ${wrong} ${how}`, 3);
    const { cluster } = run;
    const id = await preferred(run);
    await stop(cluster, id, how);
    await cluster.sim.runUntil(() => cluster.leaderOf(topic, 0) !== undefined);
    change(cluster.node(`b${id}`).disk, stateFile, '"startOffset":1000', `"startOffset":${wrong}`);
    await cluster.restartBroker(id);
    await run.lead(id);
    await expectWhole(run);
  });

  test.each([1, 3])('a wrong log start on all of %i brokers waits for an unclean election', async (brokers) => {
    const run = await written(`all of ${brokers}`, brokers);
    const { cluster, admin } = run;
    for (const id of cluster.brokerIds) await stop(cluster, id);
    for (const id of cluster.brokerIds)
      change(cluster.node(`b${id}`).disk, stateFile, '"startOffset":1000', '"startOffset":3000');
    for (const id of cluster.brokerIds) await cluster.restartBroker(id);
    await cluster.sim.runFor(90_000);
    expect(cluster.leaderOf(topic, 0)).toBeUndefined();
    await cluster.sim.complete(admin.electLeaders('unclean', [{ topic, partition: 0 }]).orThrow());
    await cluster.sim.runUntil(() => cluster.isrOf(topic, 0).length === brokers);
    const start = Number(await run.earliest());
    expect(start).toBeLessThanOrEqual(deleted);
    await expectWhole(run, start);
  });

  const lastDigit = (text: string): number => text.search(/\d\D*$/);
  const brokenLater = (text: string): number => text.length - 3;

  test.each([
    ['/data/replication-offset-checkpoint', 'a wrong digit', lastDigit],
    ['/data/log-manifest', 'a wrong digit', lastDigit],
    ['/data/.kafka_cleanshutdown', 'a wrong digit', lastDigit],
    ['/data/meta.properties', 'a wrong character', brokenLater],
    ['/data/replication-offset-checkpoint', 'no end', undefined],
    ['/data/log-manifest', 'no end', undefined],
    ['/data/.kafka_cleanshutdown', 'no end', undefined],
  ])('%s has %s on all brokers after an orderly stop', async (path, _, wrongAt) => {
    const run = await written(`${path} ${wrongAt?.name}`, 3);
    const { cluster } = run;
    for (const id of cluster.brokerIds) await stop(cluster, id);
    for (const id of cluster.brokerIds) {
      const { disk } = cluster.node(`b${id}`);
      const text = Buffer.from(disk.contentOf(path)).toString();
      if (wrongAt === undefined) disk.truncateFile(path, text.length - 4);
      else disk.flipBit(path, 8 * wrongAt(text) + 1);
    }
    for (const id of cluster.brokerIds) cluster.restartLater(id);
    await cluster.sim.runUntil(() => cluster.brokers.length === 3 && cluster.isrOf(topic, 0).length === 3);
    await expectWhole(run);
  });
});

/** Converts a data directory that was closed cleanly to the format of release 0.1.0. */
function toFormat1(disk: SimulatedDisk): void {
  const directories = [...disk.files().keys()].flatMap((path) => /^(.*)\/log-state$/.exec(path)?.[1] ?? []);
  const logs = directories.map((directory) => storedState(disk, directory).facts);
  const isLater = /\/log-state$|\.directoryid$|\/log-manifest|journal/;
  disk.restore(new Map([...disk.image()].filter(([path]) => !isLater.test(path))));
  const write = (path: string, lines: readonly string[]): void =>
    disk.writeAtRest(path, Buffer.from(['0', lines.length, ...lines, ''].join('\n')));
  for (const { topic, partition, topicId, epochs, startOffset } of logs) {
    const directory = `/data/${topic}-${partition}`;
    disk.writeAtRest(`${directory}/partition.metadata`, Buffer.from(`version: 0\ntopic_id: ${topicId}\n`));
    const lines = Object.entries(epochs).map(([epoch, offset]) => `${epoch} ${Math.max(offset, startOffset)}`);
    write(`${directory}/leader-epoch-checkpoint`, lines);
  }
  const linesOf = (field: 'startOffset' | 'recoveryPoint'): string[] =>
    logs.map((log) => `${log.topic} ${log.partition} ${log[field]}`);
  write(logStartFile, linesOf('startOffset'));
  write('/data/recovery-point-offset-checkpoint', linesOf('recoveryPoint'));
  write('/data/replication-offset-checkpoint', linesOf('recoveryPoint'));
}

describe('row 64: a data directory of format 1, which has no checksums', () => {
  test.each([
    ['right', [], 'kept', 1],
    ['right', [], 'kept', 3],
    ['wrong in the checkpoint', [logStartFile], 'kept', 1],
    ['wrong in the checkpoint', [logStartFile], 'kept', 3],
    ['wrong in both files', [logStartFile, epochFile], 'first segment', 1],
    ['wrong in both files', [logStartFile, epochFile], 'first segment', 3],
  ])('opens whole when its log start is %s', async (_, wrong, begins, brokers) => {
    const run = await written(`format 1 ${wrong.length} ${brokers}`, brokers);
    const { cluster } = run;
    for (const id of cluster.brokerIds) await stop(cluster, id);
    let first = 0;
    for (const id of cluster.brokerIds) {
      const { disk } = cluster.node(`b${id}`);
      toFormat1(disk);
      for (const path of wrong) change(disk, path, ' 1000', ' 3000');
      const segments = [...disk.files().keys()].filter(
        (path) => path.endsWith('.log') && path.includes(`/${topic}-0/`),
      );
      first = Math.max(first, Number(segments[0]?.match(/(\d{20})\.log$/)?.[1]));
    }
    for (const id of cluster.brokerIds) cluster.restartLater(id);
    await cluster.sim.runUntil(() => cluster.brokers.length === brokers && cluster.isrOf(topic, 0).length === brokers);
    await cluster.sim.runUntil(() => cluster.leaderOf(topic, 0) !== undefined);
    expect(first).toBeLessThan(deleted);
    await expectWhole(run, begins === 'kept' ? deleted : first);
  });

  // With two in-sync replicas required, the broker that stopped before the last one remains eligible.
  test.each([
    { minIsr: 1, leader: undefined },
    { minIsr: 2, leader: 2 },
  ])('if the last in-sync broker has lost a topic id, nothing is deleted on the others: %j', async (expected) => {
    const run = await written('format 1 without a topic id', 3, { 'min.insync.replicas': `${expected.minIsr}` });
    const { cluster } = run;
    const last = cluster.brokerIds.at(-1) as number;
    for (const id of cluster.brokerIds) await stop(cluster, id);
    const { disk } = cluster.node(`b${last}`);
    toFormat1(disk);
    disk.truncateFile(`/data/${topic}-0/partition.metadata`, 9);
    for (const id of cluster.brokerIds) cluster.restartLater(id);
    await cluster.sim.runUntil(() => cluster.brokers.length === 3);
    await cluster.sim.runFor(90_000);
    for (const id of cluster.brokerIds.slice(0, -1)) {
      const found = cluster.broker(id).replicas.find(topic, '', 0);
      const log = found.kind === 'partition' ? found.partition.log : undefined;
      expect([log?.logStartOffset, log?.logEndOffset]).toEqual([deleted, records]);
    }
    expect(cluster.leaderOf(topic, 0), 'no leader is better than an empty one').toBe(expected.leader);
  });
});
