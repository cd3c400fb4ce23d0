import { join } from 'node:path';
import { type Admin, Client, type ConsumerRecord } from '@naru/client';
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { Properties } from '../../../services/connect/src/api/plugin.ts';
import {
  type ObservedTask,
  startTestWorker,
  type TestWorker,
} from '../../../services/connect/src/testing/test-worker.ts';
import { authority, startApacheBroker, user } from '../../conformance/on-kafka/apache-broker.ts';
import type { ApacheKafka } from '../../harness/apache-kafka.ts';
import { ifAvailable, mavenClassPath, Unavailable } from '../../harness/installed.ts';
import { run } from '../../harness/processes.ts';
import { createTopic } from '../../harness/topics.ts';
import { checkSource, contractTimeoutMs, type Item } from '../harness/contract.ts';
import { installTimeoutMs } from '../harness/programs.ts';
import { ConnectCluster } from '../harness/worker-process.ts';
import { readTopic, readValues } from '../read-topic.ts';

const resources = new AsyncDisposableStack();
let unavailable: string | undefined;
let kafka: ApacheKafka;
let origin: Client;
let cluster: ConnectCluster;
let worker: TestWorker;
let source: Admin;
let target: Admin;

beforeAll(async () => {
  try {
    kafka = resources.use(await startApacheBroker('4.4.0'));
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    unavailable = error.message;
    return;
  }
  origin = resources.use(new Client({ bootstrapServers: kafka.bootstrapServers, logger: false }));
  cluster = resources.use(await ConnectCluster.start());
  worker = resources.use(
    await startTestWorker({ properties: { 'bootstrap.servers': cluster.brokers.bootstrapServers } }),
  );
  [source, target] = [origin.admin(), cluster.client.admin()];
}, installTimeoutMs);
beforeEach(({ skip, onTestFailed }) => {
  skip(unavailable !== undefined, `Apache Kafka: ${unavailable}`);
  onTestFailed(() => console.error(worker.logs().slice(-4_000)));
});
afterAll(() => resources.disposeAsync(), 120_000);

const soon = <T>(read: () => T) => expect.poll(read, { timeout: 150_000, interval: 200 });
const copied = (topic: string, partition = 0, from?: bigint) =>
  readValues(cluster.client, `old.${topic}`, partition, from);

function configOf(kind: 'Source' | 'Checkpoint' | 'Heartbeat', topics: string): Properties {
  const intervals = ['refresh.topics', 'sync.topic.configs', 'emit.offset-syncs', 'emit.checkpoints'];
  return {
    'connector.class': `org.apache.kafka.connect.mirror.Mirror${kind}Connector`,
    'source.cluster.alias': 'old',
    'source.cluster.bootstrap.servers': kafka.bootstrapServers,
    'sync.group.offsets.enabled': 'true',
    ...Object.fromEntries(intervals.map((name) => [`${name}.interval.seconds`, '0.3'])),
    topics,
  };
}

async function start(
  kind: Parameters<typeof configOf>[0],
  topics: string,
  config: Properties = {},
  task = 0,
): Promise<ObservedTask> {
  const running = await worker.start({ name: `${kind}-${topics}`, ...configOf(kind, topics), ...config }, { task });
  onTestFinished(() => running.stop());
  return running;
}

/** Writes each character as one record. */
async function write(topic: string, characters: string, partition = 0): Promise<void> {
  await using producer = origin.producer();
  await producer.sendMany([...characters].map((value) => ({ topic, partition, key: value, value })));
}

async function create(name: string, characters: string, configs = {}): Promise<void> {
  await createTopic(origin, { name, partitions: 1, configs });
  await write(name, characters);
}

async function overridesOf(name: string): Promise<object> {
  const [described] = await target.describeConfigs([{ type: 'topic', name }]).settled();
  const own = described?.entries.filter((entry) => entry.source === 'dynamic-topic') ?? [];
  return Object.fromEntries(own.map((entry) => [entry.name, entry.value]));
}

describe('MirrorSource', { timeout: 180_000 }, () => {
  it('copies records unchanged from a secured listener', async () => {
    await createTopic(origin, { name: 'exact', partitions: 3, configs: { 'retention.ms': -1 } });
    await using producer = origin.producer();
    const [where, bytes] = [{ topic: 'exact', partition: 2 }, Buffer.of(0, 255)];
    await producer.sendMany([
      {
        ...where,
        key: bytes,
        value: null,
        timestamp: 0,
        headers: [
          ['a', bytes],
          ['a', null],
          ['b', ''],
        ],
      },
      { ...where, value: '', timestamp: 1_234 },
    ]);
    await start('Source', 'exact', {
      'replication.policy.class': 'org.apache.kafka.connect.mirror.IdentityReplicationPolicy',
      'target.cluster.bootstrap.servers': cluster.brokers.bootstrapServers,
      'source.cluster.bootstrap.servers': kafka.servers('SASL_SSL'),
      'source.cluster.security.protocol': 'SASL_SSL',
      'source.cluster.ssl.truststore.certificates': authority.certificate,
      'source.cluster.sasl.mechanism': 'SCRAM-SHA-512',
      'source.cluster.sasl.username': user.username,
      'source.cluster.sasl.password': user.password,
    });
    const content = ({ key, value, timestamp, headers }: ConsumerRecord) => ({ key, value, timestamp, headers });
    const read = async (client: Client) => (await readTopic(client, 'exact', 2)).map(content);
    await soon(() => read(cluster.client)).toHaveLength(2);
    expect(await read(cluster.client)).toEqual(await read(origin));
    await soon(async () => Buffer.concat(await worker.metrics.scrape()).toString()).toMatch(
      /mirror_lag_records\{.*\} 0\n/,
    );
  });

  it('follows new topics, partitions and settings with two tasks', async () => {
    const config = { 'tasks.max': '2', 'topics.exclude': 'new-excluded' };
    const tasks = [await start('Source', 'new-.*', config, 0), await start('Source', 'new-.*', config, 1)];
    await create('new-excluded', 'a');
    // Naru does not know the last setting.
    await create('new-1', 'ab', {
      'cleanup.policy': 'compact',
      'message.timestamp.type': 'LogAppendTime',
      'internal.segment.bytes': 1 << 20,
    });
    await soon(() => copied('new-1')).toEqual(['a', 'b']);
    expect(await overridesOf('old.new-1')).toEqual({ 'cleanup.policy': 'compact' });
    expect(worker.logs()).toContain('internal.segment.bytes');

    await source.createPartitions([{ topic: 'new-1', count: 3 }]).orThrow();
    const resource = { type: 'topic', name: 'new-1' } as const;
    await source
      .incrementalAlterConfigs([{ resource, set: { 'retention.ms': -1 }, remove: ['cleanup.policy'] }])
      .orThrow();
    await soon(() => overridesOf('old.new-1')).toEqual({ 'retention.ms': '-1' });
    for (const partition of [0, 1, 2]) await write('new-1', 'c', partition);
    await soon(() => Promise.all([0, 1, 2].map((partition) => copied('new-1', partition)))).toEqual([
      [...'abc'],
      ['c'],
      ['c'],
    ]);
    expect(await copied('new-excluded')).toEqual([]);
    expect(tasks.map(({ topics }) => topics)).toEqual([['old.new-1'], ['old.new-1']]);
  });

  it('reports deleted records, and copies a re-created topic from its beginning', async () => {
    await create('again', 'ab');
    const first = await start('Source', 'again');
    await soon(() => copied('again')).toEqual([...'ab']);
    await first.stop();
    await write('again', 'cde');
    await source.deleteRecords([{ topic: 'again', partition: 0, beforeOffset: 4n }]).orThrow();
    await start('Source', 'again', { 'refresh.topics.enabled': 'false', 'sync.topic.configs.enabled': 'false' });
    await soon(() => copied('again')).toEqual([...'abe']);
    expect(worker.logs()).toContain('again-0 offsets 2 to 3');
    await source.deleteTopics(['again']).orThrow();
    await create('again', '1234567');
    await soon(() => copied('again')).toEqual([...'abe1234567']);
  });

  it('fills a deleted copy again, and outlives a deleted source topic', async () => {
    for (const topic of ['gone-1', 'gone-2']) await create(topic, 'ab');
    await start('Source', 'gone-.*');
    for (const topic of ['gone-1', 'gone-2']) await soon(() => copied(topic)).toEqual([...'ab']);
    await source.deleteTopics(['gone-1']).orThrow();
    await target.deleteTopics(['old.gone-2']).orThrow();
    await soon(() => copied('gone-2')).toEqual([...'ab']);
    await write('gone-2', 'c');
    await soon(() => copied('gone-2')).toEqual([...'abc']);
    expect(await copied('gone-1')).toEqual([...'ab']);
  });

  it('refuses a loop, a wrong target and settings that it cannot honour', async () => {
    const own = { 'source.cluster.bootstrap.servers': cluster.brokers.bootstrapServers };
    const loop = await start('Source', 'loop', { ...own, 'replication.policy.class': 'IdentityReplicationPolicy' });
    await soon(() => loop.status()?.trace).toContain('copied into itself');
    const wrong = await start('Source', 'wrong', { 'target.cluster.bootstrap.servers': kafka.bootstrapServers });
    await soon(() => wrong.status()?.trace).toContain("not the worker's cluster");
    await expect(start('Source', '(', { 'sync.topic.acls.enabled': 'true' })).rejects.toThrow(/topics.*ACLs/s);
    const protocol = 'source.cluster.security.protocol';
    await expect(start('Source', 'a', { [protocol]: 'TLS1' })).rejects.toThrow(protocol);
  });
});

describe('MirrorCheckpoint', { timeout: 180_000 }, () => {
  const commit = (admin: Admin, group: string, topic: string, offset: bigint) =>
    admin.alterGroupOffsets(group, [{ topic, partition: 0, offset, metadata: 'note' }]).orThrow();
  const lastCheckpoint = async () => (await readTopic(cluster.client, 'old.checkpoints.internal')).at(-1)?.value;
  const offsetOf = async (group: string) => (await target.listGroupOffsets(group))[0]?.offset;

  it('translates every offset of a log with deleted and aborted records', async () => {
    await create('orders', 'xxa');
    await source.deleteRecords([{ topic: 'orders', partition: 0, beforeOffset: 2n }]).orThrow();
    await using producer = origin.producer({ transactionalId: 'orders' });
    await producer.initTransactions();
    for (const values of ['bc', 'xx', 'de']) {
      await producer.beginTransaction();
      await producer.sendMany([...values].map((value) => ({ topic: 'orders', value })));
      await (values === 'xx' ? producer.abortTransaction() : producer.commitTransaction());
    }
    const expected = [0, 0, 0, 1, 2, 3, 3, 3, 3, 3, 4, 5, 5].map(BigInt);
    for (const offset of expected.keys()) await commit(source, `at-${offset}`, 'orders', BigInt(offset));
    await start('Checkpoint', 'orders');
    await start('Source', 'orders');
    await soon(() => Promise.all(expected.map((_, offset) => offsetOf(`at-${offset}`)))).toEqual(expected);
    expect(await copied('orders')).toEqual([...'abcde']);
  });

  it('warns once about a share group, and continues with the other groups', async () => {
    await create('jobs', 'ab');
    await using _member = origin.worker({ groupId: 'queue', topics: ['absent'] }, () => {});
    await soon(() => source.describeGroups(['queue'])).toMatchObject([{ protocolType: 'share' }]);
    await start('Checkpoint', 'jobs');
    await start('Source', 'jobs');
    for (const offset of [1n, 2n]) {
      await commit(source, 'reader', 'jobs', offset);
      await soon(() => offsetOf('reader')).toBe(offset);
    }
    expect(worker.logs().match(/share group is not copied/g)).toHaveLength(1);
  });

  it("writes checkpoints that Java's RemoteClusterUtils reads", { timeout: installTimeoutMs }, async ({ skip }) => {
    const library = 'org.apache.kafka:connect-mirror-client:4.3.0';
    const jars = await ifAvailable(() => mavenClassPath('mirror-client', [library]));
    if (jars instanceof Unavailable) return skip(jars.message);
    await create('java', 'xabc');
    await source.deleteRecords([{ topic: 'java', partition: 0, beforeOffset: 1n }]).orThrow();
    await commit(source, 'java', 'java', 3n);
    await start('Source', 'java');
    await start('Checkpoint', 'java', { groups: 'java' });
    await soon(async () => (await lastCheckpoint())?.toString('hex')).toMatch(/^0+30+20004/);
    const java = [
      '-XX:TieredStopAtLevel=1',
      '-XX:+UseSerialGC',
      '-cp',
      jars,
      join(import.meta.dirname, 'Checkpoints.java'),
    ];
    const { stdout, stderr } = await run('java', [...java, cluster.brokers.bootstrapServers, 'old', 'java'], {
      timeoutMs: 120_000,
    });
    expect(stdout, stderr).toBe('old.java-0 2 note\n');
  });

  it('follows a reset in the source, and leaves a group alone that has moved', async () => {
    await create('moved', 'abcdef');
    await commit(source, 'billing', 'moved', 4n);
    await start('Source', 'moved');
    const task = await start('Checkpoint', 'moved', { groups: 'billing' });
    await soon(() => offsetOf('billing')).toBe(4n);
    await commit(source, 'billing', 'moved', 2n);
    await soon(() => offsetOf('billing')).toBe(2n);

    await using consumer = cluster.client.consumer({ groupId: 'billing', enableAutoCommit: false });
    consumer.subscribe(['old.moved']);
    expect((await consumer.poll(60_000)).map(({ value }) => String(value))).toEqual([...'cdef']);
    await commit(source, 'billing', 'moved', 3n);
    await soon(() => worker.logs()).toContain('groups have members in the target');
    await consumer.commitSync();
    await consumer.close();
    await commit(source, 'billing', 'moved', 1n);
    await soon(async () => (await lastCheckpoint())?.readBigInt64BE(2)).toBe(1n);
    expect(await offsetOf('billing')).toBe(6n);
    expect(task.statuses.filter(({ trace }) => trace)).toEqual([]);
  });
});

it('writes heartbeats', { timeout: 180_000 }, async () => {
  await start('Heartbeat', 'none');
  await soon(async () => String((await readTopic(cluster.client, 'heartbeats'))[0]?.key)).toBe('\0\x03old\0\x06target');
});

describe('the contract', { timeout: contractTimeoutMs }, () => {
  const exactlyOnce = { mode: 'distributed', settings: { 'exactly.once.source.support': 'enabled' } } as const;

  it.for([
    ['at-least-once', 'allowed', {}],
    ['exactly-once', 'none', exactlyOnce],
  ] as const)(
    'holds with %s delivery, and a group that moves afterwards skips nothing',
    async ([name, duplicates, options]) => {
      await createTopic(origin, { name, partitions: 3 });
      await using producer = origin.producer();
      await checkSource(cluster, {
        ...{ name, duplicates, worker: options, topic: `old.${name}`, partitions: 3 },
        config: { ...configOf('Source', name), 'tasks.max': 2 },
        server: { kill: () => kafka.killNode(1), start: () => kafka.restart() },
        write: async (items: readonly Item[]) => {
          await producer.sendMany(items.map((item) => ({ topic: name, key: item.key, value: JSON.stringify(item) })));
        },
      });
      const values = await readValues(origin, name);
      await start('Checkpoint', name, { groups: `${name}-.*` });
      for (const share of [0.1, 0.25, 0.4, 0.6, 1]) {
        const [group, offset] = [`${name}-${share}`, Math.floor(values.length * share)];
        await source.alterGroupOffsets(group, [{ topic: name, partition: 0, offset: BigInt(offset) }]).orThrow();
        await soon(() => target.listGroupOffsets(group)).toHaveLength(1);
        const received = new Set(await copied(name, 0, (await target.listGroupOffsets(group))[0]?.offset));
        expect(values.slice(offset).filter((value) => !received.has(value))).toEqual([]);
        if (share === 1) expect(received.size).toBe(0);
      }
    },
  );
});
