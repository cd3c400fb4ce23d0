// What a year of use leaves behind. All content follows from the size, so a check needs no record of the creation.
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { UnrecoverableError } from '@naru/client';
import { apis } from '@naru/kafka-protocol';
import { range } from '../expensive-requests.ts';
import { waitUntil } from '../wait.ts';
import { type DeployedCluster, patiently } from './cluster.ts';
import { batchOf, commit, fetchOffsets, initProducer, type Offsets, produce, readValues } from './requests.ts';
import { checkTiered, createTiered } from './tiered.ts';
import { chunks, inParallel, patienceMs, retry } from './wire.ts';

interface Kind {
  readonly name: string;
  create(cluster: DeployedCluster, size: number): Promise<void>;
  /** Throws if anything is missing or has changed. */
  check(cluster: DeployedCluster, size: number): Promise<void>;
}

export const namesOf = (prefix: string, count: number): string[] =>
  range(Math.ceil(count)).map((i) => `${prefix}-${i}`);
const numberIn = (name: string): number => Number(name.split('-').at(-1));
const topicCount = (size: number): number => Math.max(4, Math.ceil(2_000 * size));
const twoDaysAgo = (): number => Date.now() - 2 * 86_400_000;

/** The generator's retries may repeat a value. */
async function checkValues(
  { wire }: DeployedCluster,
  topic: string,
  partitions: number,
  values: readonly string[],
): Promise<void> {
  const found = await readValues(wire, topic);
  assert.equal(found.length, partitions, `partitions of ${topic}`);
  for (const [partition, own] of found.entries()) {
    assert.equal(
      values.find((value) => !own.has(value)),
      undefined,
      `${topic}-${partition} has lost records`,
    );
    assert.equal(own.size, values.length, `${topic}-${partition} has foreign records`);
  }
}

const topics: Kind = {
  name: 'topics',
  async create(cluster, size) {
    for (const names of chunks(namesOf('topic', topicCount(size)), 100)) {
      await cluster.createTopics(names, 3);
      await Promise.all(names.map((name) => retry(() => produce(cluster.wire, name, batchOf(namesOf(name, 10))))));
    }
  },
  check: (cluster, size) =>
    inParallel(topicCount(size), 50, (i) => checkValues(cluster, `topic-${i}`, 3, namesOf(`topic-${i}`, 10))),
};

const segments: Kind = {
  name: 'segments',
  async create(cluster, size) {
    await cluster.createTopics(['segments'], 20, { 'segment.ms': 1 });
    for (const value of namesOf('segment', 200 * size)) {
      await retry(() => produce(cluster.wire, 'segments', batchOf([value])));
      await sleep(2);
    }
  },
  check: (cluster, size) => checkValues(cluster, 'segments', 20, namesOf('segment', 200 * size)),
};

const acls: Kind = {
  name: 'ACLs',
  async create({ client }, size) {
    const bindings = namesOf('User:team', 5_000 * size).map(
      (principal, i) =>
        ({
          pattern: { type: 'topic', name: `topic-${i % topicCount(size)}` },
          entry: { principal, operation: 'read' },
        }) as const,
    );
    for (const some of chunks(bindings, 250)) await client.admin().createAcls(some, patiently).orThrow();
  },
  async check({ client }, size) {
    const found = await client.admin().describeAcls({}, patiently);
    assert.deepEqual(
      found.map(({ pattern, entry }) => `${entry.principal} ${entry.operation} ${pattern.name}`).sort(),
      namesOf('User:team', 5_000 * size)
        .map((user, i) => `${user} read topic-${i % topicCount(size)}`)
        .sort(),
    );
  },
};

const deadOffsets = (size: number): bigint[] => range(Math.ceil(5_000 * size)).map((i) => BigInt(2 * i));

async function listDead({ client }: DeployedCluster, size: number): Promise<bigint[]> {
  const jobs = await client.admin().listDeadJobs('jobs', { ...patiently, limit: deadOffsets(size).length + 1 });
  return jobs.map(({ offset }) => offset);
}

const deadJobs: Kind = {
  name: 'dead jobs',
  async create(cluster, size) {
    const { length } = deadOffsets(size);
    await cluster.createTopics(['jobs'], 1);
    await using producer = cluster.client.producer();
    await producer.sendMany(namesOf('job', 2 * length).map((value) => ({ topic: 'jobs', value })));
    const failure = new UnrecoverableError('the job fails');
    await using _worker = cluster.client.worker(
      { groupId: 'jobs', topics: ['jobs'], concurrency: 100 },
      ({ offset }) => {
        if (offset % 2n === 0n) throw failure;
      },
    );
    // The listing fails until the group exists.
    const areDead = async (): Promise<boolean> => (await listDead(cluster, size).catch(() => [])).length === length;
    assert(await waitUntil(areDead, patienceMs, 500), 'the jobs did not die');
  },
  check: async (cluster, size) => assert.deepEqual(await listDead(cluster, size), deadOffsets(size)),
};

const scheduledAt = (id: string): number => Date.UTC(2100, 0) + 1_000 * numberIn(id);

/** Every second record is cancelled, and leaves a tombstone. */
const scheduled: Kind = {
  name: 'scheduled records',
  async create(cluster, size) {
    await cluster.createTopics(['scheduled'], 3);
    await using producer = cluster.client.producer({ deliveryTimeoutMs: patienceMs });
    for (const ids of chunks(namesOf('reminder', 200_000 * size), 2_000)) {
      await Promise.all(
        ids.map((id) => producer.schedule({ topic: 'scheduled', value: id }, { id, at: scheduledAt(id) })),
      );
      await Promise.all(ids.map((id) => numberIn(id) % 2 === 1 && producer.cancelScheduled('scheduled', id)));
    }
  },
  async check({ client }, size) {
    const ids = namesOf('reminder', 200_000 * size).filter((id) => numberIn(id) % 2 === 0);
    const found = await client.admin().listScheduled('scheduled', { ...patiently, limit: ids.length + 1 });
    assert.deepEqual(
      found.map(({ id, value, dueAt }) => `${id} ${value} ${dueAt}`),
      ids.map((id) => `${id} ${id} ${scheduledAt(id)}`),
    );
  },
};

/** Retention passes every fourth group. */
function offsetsOf(group: number, size: number): Offsets {
  const offset = 1 + (group % 9);
  if (group % 4 === 0) return { topics: ['expired'], partitions: range(12), offset };
  return { topics: range(4).map((i) => `topic-${(group + i) % topicCount(size)}`), partitions: range(3), offset };
}

const groups: Kind = {
  name: 'abandoned groups',
  async create(cluster, size) {
    const [{ wire }, admin] = [cluster, cluster.client.admin()];
    await cluster.createTopics(['expired'], 12);
    await retry(() => produce(wire, 'expired', batchOf(namesOf('record', 10))));
    await inParallel(35_000 * size, 300, (i) => retry(() => commit(wire, `group-${i}`, offsetsOf(i, size))));
    const resource = { type: 'topic', name: 'expired' } as const;
    await admin.incrementalAlterConfigs([{ resource, set: { 'retention.ms': 1_000 } }], patiently).orThrow();
    const starts = range(12).map((partition) => ({ topic: 'expired', partition, spec: 'earliest' as const }));
    const isEmpty = async (): Promise<boolean> =>
      (await admin.listOffsets(starts, patiently)).every(({ offset }) => Number(offset) >= 10);
    assert(await waitUntil(isEmpty, patienceMs, 500), 'retention did not pass the groups');
  },
  async check({ wire }, size) {
    for (const ids of chunks(namesOf('group', 35_000 * size), 1_000)) {
      const found = await fetchOffsets(wire, ids);
      assert.equal(found.length, ids.length);
      for (const group of found) {
        const { topics, partitions, offset } = offsetsOf(numberIn(group.groupId), size);
        const lines = group.topics.flatMap((topic) =>
          topic.partitions.map((one) => `${topic.name} ${one.partitionIndex} ${one.committedOffset}`),
        );
        const expected = topics.flatMap((name) => partitions.map((index) => `${name} ${index} ${offset}`));
        assert.deepEqual({ [group.groupId]: lines.sort() }, { [group.groupId]: expected.sort() });
      }
    }
  },
};

/** Gives each transactional id content that the check can recognize. */
const timeoutOf = (id: number): number => 60_000 + (id % 500_000);

const transactionalIds: Kind = {
  name: 'transactional ids',
  create: ({ wire }, size) =>
    inParallel(500_000 * size, 900, (i) => retry(() => initProducer(wire, `transactional-${i}`, timeoutOf(i)))),
  async check({ wire }, size) {
    const all = namesOf('transactional', 500_000 * size);
    const producerIds = new Set<number>();
    const describe = async (ids: readonly string[]): Promise<void> => {
      for (const [port, transactionalIds] of await wire.byCoordinator('transaction', ids)) {
        const { transactionStates } = await wire.call(port, apis.describeTransactions, 0, { transactionalIds });
        for (const { transactionalId, transactionTimeoutMs, producerId } of transactionStates) {
          assert.equal(transactionTimeoutMs, timeoutOf(numberIn(transactionalId)), transactionalId);
          producerIds.add(producerId);
        }
      }
    };
    for (const ids of chunks(all, 5_000)) await retry(() => describe(ids));
    assert.equal(producerIds.size, all.length, 'distinct producer ids');
  },
};

/** Each producer leaves an entry in 24 partitions. Seconds stand for the day after which it expires. */
const producers: Kind = {
  name: 'expired producers',
  async create(cluster, size) {
    const [{ wire }, admin] = [cluster, cluster.client.admin()];
    const [resource, setting] = [{ type: 'broker', name: '' } as const, 'producer.id.expiration.ms'];
    await cluster.createTopics(['producers'], 24);
    await admin.incrementalAlterConfigs([{ resource, set: { [setting]: 1_000 } }], patiently).orThrow();
    await inParallel(41_700 * size, 200, (i) =>
      retry(async () => produce(wire, 'producers', batchOf([`producer-${i}`], twoDaysAgo(), await initProducer(wire)))),
    );
    // Each replica remembers the last sequence numbers of 1,000 expired producers.
    const haveExpired = async (): Promise<boolean> => (await cluster.metric('naru_producer_ids')) <= 3 * 24 * 1_000;
    assert(await waitUntil(haveExpired, patienceMs, 4_000), 'the producers did not expire');
    await admin.incrementalAlterConfigs([{ resource, remove: [setting] }], patiently).orThrow();
  },
  check: (cluster, size) => checkValues(cluster, 'producers', 24, namesOf('producer', 41_700 * size)),
};

const tiered: Kind[] =
  process.env.NARU_AGED_TIERED === '0' ? [] : [{ name: 'tiered partitions', create: createTiered, check: checkTiered }];

/** In the order of their creation. */
const kinds: readonly Kind[] = [
  producers,
  segments,
  deadJobs,
  scheduled,
  acls,
  transactionalIds,
  topics,
  groups,
  ...tiered,
];

/** Fills a new cluster. A `size` of 1 stands for a year. */
export async function age(cluster: DeployedCluster, size: number): Promise<void> {
  for (const { name, create } of kinds) {
    const startMs = performance.now();
    await create(cluster, size);
    cluster.wire.disconnect();
    console.error(`created the ${name} in ${Math.round((performance.now() - startMs) / 1_000)} s`);
  }
  await cluster.waitUntilInSync();
}

/** Reads back everything that `age` has created. */
export async function checkAged(cluster: DeployedCluster, size: number): Promise<void> {
  for (const { name, check } of kinds) {
    await check(cluster, size).catch((cause) => {
      throw new Error(`the check of the ${name} failed`, { cause });
    });
  }
  cluster.wire.disconnect();
}
