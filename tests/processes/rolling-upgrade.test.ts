import { hash } from 'node:crypto';
import { cpSync, globSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { createClientRuntime } from '@naru/runtime/node';
import { SeededRandom } from '@naru/runtime/simulated';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { checkOutRelease, isInHistory } from '../compatibility/release-code.ts';
import { base, isBefore, type Release, releases } from '../compatibility/releases.ts';
import type { Settings } from '../harness/node-process.ts';
import { freePortOffset } from '../harness/ports.ts';
import { run } from '../harness/processes.ts';
import { checkSchedules } from '../harness/schedules/checker.ts';
import { remindersTopic, ScheduleWorkload } from '../harness/schedules/workload.ts';
import { RollingNodes } from './rolling-nodes.ts';

const upgraded = Object.values(releases).filter(({ version }) => !isBefore(version, '0.9.0'));
const hasReleases = Object.values(releases).every(isInHistory);

let nodes: RollingNodes;
let offset: number;
const ids = [1, 2, 3];
const keysCount = 4;
beforeEach(async () => {
  nodes = new RollingNodes();
  offset = await freePortOffset(6, 3);
});
afterEach(() => nodes.close());

const port = (first: number, id: number): number => first + 10 * (id - 1) + offset;
const coordinator = (id: number): Settings => ({
  'node.id': id,
  'data.dir': `${nodes.folder}/coordinator-${id}`,
  'client.port': port(2181, id),
  'peer.port': port(2888, id),
  'metrics.port': port(9434, id),
  members: ids.map((each) => `${each}@localhost:${port(2888, each)}:${port(2181, each)}`).join(','),
});
const broker = (id: number): Settings => ({
  'broker.id': id,
  'log.dirs': `${nodes.folder}/broker-${id}/data`,
  listeners: `PLAINTEXT://localhost:${port(9092, id)}`,
  'coordinator.connect': ids.map((each) => `localhost:${port(2181, each)}`).join(','),
  'metrics.port': port(9404, id),
  'default.replication.factor': 3,
});

const commandOf = (release: Release): string => join(checkOutRelease(release), 'bin/naru');

/**
 * Runs the records of `t` as jobs, and delays one other job for an hour. The returned function verifies that the given
 * jobs have run, and that the delay has survived.
 */
async function startQueue(client: Client): Promise<(jobs: readonly string[]) => Promise<void>> {
  const admin = client.admin();
  await admin.createTopics([{ name: 'later', partitions: 1 }]).orThrow();
  await client.producer().send({ topic: 'later', value: 'delayed' });
  const done = new Set<string>();
  let failures = 0;
  client.worker({ groupId: 'q', topics: ['t', 'later'], retry: { backoffMs: 3_600_000 } }, async ({ topic, value }) => {
    if (topic === 'later') throw new Error(`failure ${++failures}`);
    done.add(`${value}`);
  });
  const counts = async () =>
    (await admin.listShareGroupOffsets('q').settled()).find(({ topic }) => topic === 'later')?.counts;
  await expect.poll(counts, { timeout: 60_000 }).toMatchObject({ delayed: 1 });
  return async (jobs) => {
    await expect.poll(() => jobs.filter((job) => !done.has(job)), { timeout: 60_000 }).toEqual([]);
    await expect.poll(counts).toMatchObject({ delayed: 1 });
    expect(failures).toBe(1);
  };
}

/** Runs the records of `t` as ordered jobs. The returned function verifies that the given jobs have run in order. */
function startOrderedQueue(client: Client): (jobs: readonly string[]) => Promise<void> {
  const done = new Set<string>();
  const faults: string[] = [];
  const options = { groupId: 'ordered', topics: ['t'], orderBy: 'key', concurrency: 20 } as const;
  client.worker(options, async ({ value }, { attempt }) => {
    const [round, partition] = `${value}`.split(':').map(Number) as [number, number];
    const isDone = (other: number): boolean => other < 0 || done.has(`${other}:${partition}`);
    if (!isDone(round - keysCount) || isDone(round + keysCount)) faults.push(`${value}`);
    // Jobs then wait behind the retry while the leaders change between the releases.
    if (round % 50 === 0 && attempt === 1) throw new Error('busy');
    done.add(`${value}`);
  });
  return async (jobs) => {
    await expect.poll(() => jobs.filter((job) => !done.has(job)), { timeout: 60_000 }).toEqual([]);
    expect(faults).toEqual([]);
  };
}

/** Keeps scheduling, replacing and cancelling records. The returned function verifies their deliveries. */
async function startSchedules(client: Client): Promise<() => Promise<void>> {
  await client.admin().createTopics([remindersTopic]).orThrow();
  const workload = new ScheduleWorkload(client, createClientRuntime());
  expect(await workload.schedule('throughout', { everyMs: 1_000 })).toBe(true);
  workload.start(new SeededRandom('upgrade'), 1);
  return async () => {
    await workload.finish();
    expect(checkSchedules(workload.calls, await workload.read())).toEqual([]);
  };
}

test.skipIf(!hasReleases).each(upgraded)(
  'a cluster of release $version is upgraded under load, and downgraded by emptying one broker at a time',
  async (release) => {
    const earlier = commandOf(release);
    // Otherwise six nodes would each build the bundle of the release.
    await run(earlier, ['--version'], { timeoutMs: 120_000 });
    // The default of the minimum changes during the upgrade from this release.
    const minInSync = release.version === '0.9.1' ? {} : { 'min.insync.replicas': 2 };
    const empty = (id: number) => rmSync(`${broker(id)['log.dirs']}`, { recursive: true });
    const restartHost = (id: number, signal: 'SIGTERM' | 'SIGKILL', command?: string) =>
      Promise.all([
        nodes.restart('coordinator', id, coordinator(id), signal, command),
        (async () => {
          // An earlier release refuses the converted directory, and fetches all records from the other brokers.
          if (command === earlier && (await nodes.stopSafely('broker', id, signal))) empty(id);
          await nodes.restart('broker', id, { ...broker(id), ...minInSync }, signal, command);
        })(),
      ]);
    await Promise.all(ids.map((id) => restartHost(id, 'SIGTERM', earlier)));
    await using client = new Client({ bootstrapServers: ids.map((id) => `localhost:${port(9092, id)}`).join(',') });
    await client
      .admin()
      .createTopics([{ name: 't', partitions: 6, replicationFactor: 3 }])
      .orThrow();
    const producer = client.producer();
    const expectJobs = await startQueue(client);
    const expectSchedules = await startSchedules(client);
    const expectOrder = startOrderedQueue(client);
    const acknowledged: string[] = [];
    let isWriting = true;
    const writing = (async () => {
      for (let round = 0; isWriting; round++) {
        const records = [0, 1, 2, 3, 4, 5].map((partition) => ({
          topic: 't',
          partition,
          key: `${round % keysCount}`,
          value: `${round}:${partition}`,
        }));
        await producer.sendMany(records);
        acknowledged.push(...records.map(({ value }) => value));
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    })();
    const steps = [
      [1, 'SIGTERM'],
      [2, 'SIGKILL'],
      [3, 'SIGTERM'],
      [1, 'SIGTERM', earlier],
      [2, 'SIGKILL', earlier],
      [3, 'SIGTERM', earlier],
      [1, 'SIGKILL'],
    ] as const;
    for (const [id, signal, command] of steps) {
      await Promise.race([writing, restartHost(id, signal, command)]);
      const countBefore = acknowledged.length;
      await expect.poll(() => acknowledged.length, { timeout: 60_000 }).toBeGreaterThan(countBefore + 12);
    }
    isWriting = false;
    await writing;

    const consumer = client.consumer({ groupId: 'g', autoOffsetReset: 'earliest' });
    consumer.subscribe(['t']);
    const read: string[] = [];
    for await (const { value } of consumer) if (read.push(`${value}`) === acknowledged.length) break;
    expect(read.toSorted()).toEqual(acknowledged.toSorted());
    await expectJobs(acknowledged);
    await expectOrder(acknowledged);
    await expectSchedules();
  },
  600_000,
);

test.skipIf(!hasReleases)(
  'earlier releases refuse a data directory from the start of its conversion on, and leave it as it is',
  async () => {
    const members = `1@localhost:${port(2888, 1)}:${port(2181, 1)}`;
    const settings = { ...broker(1), 'coordinator.connect': `localhost:${port(2181, 1)}`, 'min.insync.replicas': 1 };
    const data = `${broker(1)['log.dirs']}`;
    const expectRefusal = async (release: Release): Promise<void> => {
      const before = filesIn(data);
      const started = nodes.restart('broker', 1, settings, 'SIGKILL', commandOf(release));
      const outcome = await started.then(() => 'it has started', String);
      expect(outcome, release.version).toContain('this data directory has format 4');
      await nodes.kill('broker', 1);
      expect(filesIn(data), release.version).toEqual(before);
    };
    await nodes.restart('coordinator', 1, { ...coordinator(1), members }, 'SIGTERM', commandOf(base));
    await nodes.restart('broker', 1, settings, 'SIGTERM', commandOf(base));
    await using client = new Client({ bootstrapServers: `localhost:${port(9092, 1)}` });
    await client
      .admin()
      .createTopics([{ name: 't', partitions: 1, replicationFactor: 1 }])
      .orThrow();
    const producer = client.producer();
    for (const value of 'abc') await producer.send({ topic: 't', value });
    await nodes.kill('broker', 1);
    cpSync(data, `${data}.copy`, { recursive: true, filter: (path) => !path.endsWith('.lock') });
    await nodes.restart('broker', 1, settings);
    await nodes.kill('broker', 1);
    await expectRefusal(base);
    await nodes.restart('broker', 1, settings);
    expect((await producer.send({ topic: 't', value: 'd' })).offset).toBe(3n);
    await nodes.stop('broker', 1);
    for (const release of upgraded) await expectRefusal(release);
    await nodes.restart('broker', 1, settings);
    expect((await producer.send({ topic: 't', value: 'e' })).offset).toBe(4n);
    await nodes.kill('broker', 1);
    // The first step of the conversion has replaced the manifest.
    cpSync(`${data}.copy/log-manifest`, `${data}.copy/log-manifest.earlier`);
    cpSync(`${data}/log-manifest`, `${data}.copy/log-manifest`);
    rmSync(data, { recursive: true });
    renameSync(`${data}.copy`, data);
    await expectRefusal(base);
  },
  300_000,
);

/** The checksums of all files except for the lock and the node's own log. */
function filesIn(cwd: string): Record<string, string> {
  const names = globSync(['**', '.kafka_cleanshutdown'], { cwd, exclude: ['node.*'] }).filter((name) =>
    statSync(join(cwd, name)).isFile(),
  );
  return Object.fromEntries(names.map((name) => [name, hash('sha256', readFileSync(join(cwd, name)))]));
}
