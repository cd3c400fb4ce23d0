import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { batchesOf, readMarker } from '@naru/record';
import { expect, test, vi } from 'vitest';
import { TestCluster } from './test-cluster.ts';

const cluster = new TestCluster({
  coordinators: 1,
  brokerSettings: { 'log.cleaner.backoff.ms': '100', 'transaction.state.log.num.partitions': '1' },
});
const patiently = { timeout: 60_000, interval: 100 };
const compacted = {
  'cleanup.policy': 'compact',
  'delete.retention.ms': '200',
  'min.cleanable.dirty.ratio': '0',
  'segment.ms': '100',
};
const topics = ['reassigned', 'restored', 'no-abort-files', 'no-first-segment', 'no-state'];

function directoryOf(broker: number, topic: string): string {
  return join(cluster.local.dataDirectory, `broker-${broker}`, 'data', `${topic}-0`);
}

function filesOf(broker: number, topic: string, pattern: RegExp): string[] {
  const directory = directoryOf(broker, topic);
  const names = readdirSync(directory).filter((name) => pattern.test(name));
  return names.sort().map((name) => join(directory, name));
}

function hasAbortMarker(broker: number, topic: string): boolean {
  const batches = filesOf(broker, topic, /\.log$/).flatMap((file) => [...batchesOf(readFileSync(file))]);
  return batches.some(({ bytes }) => readMarker(bytes)?.outcome === 'abort');
}

async function stopThirdBroker(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  const pid = () => cluster.local.supervisor.statuses.find(({ name }) => name === 'broker-3')?.pid;
  process.kill(pid() as number, signal);
  await vi.waitFor(() => expect(pid()).toBeUndefined(), patiently);
}

async function assign(topic: string, replicas: number[]): Promise<void> {
  const admin = cluster.client.admin();
  await vi.waitFor(() => admin.alterPartitionReassignments([{ topic, partition: 0, replicas }]).orThrow(), patiently);
}

/** Returns the values that a `read_committed` consumer receives from broker 3, up to the value `last`. */
async function committedAtThirdBroker(topic: string): Promise<Set<string>> {
  await assign(topic, [3, 1, 2]);
  await vi.waitFor(async () => {
    const admin = cluster.client.admin();
    await admin.electLeaders('preferred', [{ topic, partition: 0 }]).settled();
    const [described] = await admin.describeTopics([topic]).orThrow();
    expect(described).toMatchObject({ partitions: [{ leader: 3 }] });
  }, patiently);
  await using consumer = cluster.client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  consumer.assign([{ topic, partition: 0 }]);
  const values = new Set<string>();
  await vi.waitFor(async () => {
    for (const { value } of await consumer.poll(500)) values.add(`${value}`);
    expect(values).toContain('last');
  }, patiently);
  return values;
}

test('a replica with lost files, or from before a compaction, serves exactly the committed records (rows 68, 69)', async () => {
  const { supervisor } = cluster.local;
  const wanted = topics.map((name, i) => ({
    name,
    assignments: [[1, 2, 3]],
    configs: i < 2 ? compacted : { 'segment.ms': '100' },
  }));
  await cluster.client.admin().createTopics(wanted).orThrow();
  await using plain = cluster.client.producer();
  await using producer = cluster.client.producer({ transactionalId: 'bank' });
  const records = (key: string, value: string) => topics.map((topic) => ({ topic, key, value }));
  const commit = (value: string) => producer.transaction((transaction) => transaction.sendMany(records('a', value)));
  await plain.sendMany(records('first', 'first'));

  const commitUntilCompacted = (topic: string) =>
    vi.waitFor(async () => {
      await commit('good');
      expect([1, 2].some((broker) => hasAbortMarker(broker, topic))).toBe(false);
    }, patiently);

  // Broker 3 is killed during a transaction, and one of its logs is copied.
  const aborted = await producer.transaction();
  await aborted.sendMany(records('b', 'aborted'));
  await stopThirdBroker('SIGKILL');
  cpSync(directoryOf(3, 'restored'), cluster.path('copy'), { recursive: true });
  await aborted.abort();
  await vi.waitFor(() => expect(topics.every((topic) => hasAbortMarker(1, topic))).toBe(true), patiently);
  // The abort must be complete. A marker that is sent again would begin the next leader epoch, and stay for ever.
  await commit('good');
  await assign('reassigned', [1, 2]);
  await commitUntilCompacted('reassigned');
  await assign('reassigned', [1, 2, 3]);
  await supervisor.restart('broker-3');
  await commitUntilCompacted('restored');
  await commit('last');

  await stopThirdBroker('SIGTERM');
  rmSync(directoryOf(3, 'restored'), { recursive: true });
  cpSync(cluster.path('copy'), directoryOf(3, 'restored'), { recursive: true });
  // Without the manifest, nothing on this disk shows that the copy is old.
  rmSync(join(directoryOf(3, 'restored'), '..', 'log-manifest'), { recursive: true });
  expect(filesOf(3, 'no-abort-files', /\.txnindex$/).length).toBeGreaterThan(1);
  for (const file of filesOf(3, 'no-abort-files', /\.txnindex$/)) rmSync(file);
  for (const file of filesOf(3, 'no-first-segment', /^0{20}\./)) rmSync(file);
  rmSync(join(directoryOf(3, 'no-state'), 'log-state'));
  await supervisor.restart('broker-3');

  for (const topic of topics) {
    const values = await committedAtThirdBroker(topic);
    values.delete('good');
    expect(values, topic).toEqual(new Set(['first', 'last']));
  }
}, 240_000);
