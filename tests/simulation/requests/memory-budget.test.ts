import { Client } from '@naru/client';
import { kafkaError } from '@naru/kafka-protocol';
import { brokerMethods, groupMethods, shareMethods, type UnaryMethod } from '@naru/rpc';
import { expect, test } from 'vitest';
import { producerBatch } from '../../../services/broker/src/log/testing/producer-batches.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const topic = 'orders';
const idOf = (i: number): string => `extra-${i}`;
const padding = '-'.repeat(4_000);

/** Three brokers with 2 MB each. One of them coordinates all groups, and one all transactions. */
async function start(settings: object = {}) {
  const brokerConfig = {
    'memory.budget.bytes': 2_000_000,
    'offsets.topic.num.partitions': 1,
    'transaction.state.log.num.partitions': 1,
    'log.retention.check.interval.ms': 1_000,
    ...settings,
  };
  const cluster = await SimulatedCluster.start({ seed: 1, coordinators: 1, brokerConfig });
  await cluster.createTopic(topic, 1, 3);
  const run = <Result>(work: Promise<Result>): Promise<Result> => cluster.sim.complete(work);
  const { runtime } = cluster.client;
  const client = new Client({ bootstrapServers: 'b1:9092,b2:9092,b3:9092', runtime, logger: false });
  const admin = client.admin();
  const commit = (group: string) =>
    run(admin.alterGroupOffsets(group, [{ topic, partition: 0, offset: 0n }]).orThrow());
  const transact = () =>
    run(client.producer({ transactionalId: 'billing' }).transaction((one) => one.send({ topic, value: 'x' })));
  await commit('billing');
  await transact();
  /** Returns the name of the error, without a retry. */
  const call = async <Request>(at: string, method: UnaryMethod<Request, { errorCode: number }>, request: Request) => {
    const channel = await run(cluster.rpc.connect(cluster.addressOf(await cluster.untilLed(at, 0))));
    const { errorCode } = await run(channel.call(method, request).finally(() => channel.close()));
    return kafkaError(errorCode).name;
  };
  const newGroup = (i: number) =>
    call('__consumer_offsets', groupMethods.offsetCommit, {
      ...{ groupId: idOf(i), generationId: -1, memberId: '', groupInstanceId: '' },
      offsets: [{ topic, partition: 0, offset: 0, leaderEpoch: -1, metadata: padding }],
    });
  const newId = (i: number) =>
    call('__transaction_state', brokerMethods.initProducerId, {
      ...{ transactionalId: idOf(i) + padding, transactionTimeoutMs: 60_000, current: undefined },
    });
  /** Returns how many were accepted. */
  const fill = async (create: typeof newId): Promise<number> => {
    let count = 0;
    while (count < 500 && (await create(count)) === 'NONE') if (++count % 15 === 0) await cluster.sim.runFor(1_000);
    return count;
  };
  /** Bypasses the admission, like the producers that an earlier release has accepted. */
  const addProducers = async (count: number): Promise<void> => {
    const { hosted } = cluster.broker(await cluster.untilLed(topic, 0)).replicas;
    const leader = hosted.find(({ partition }) => partition?.topic === topic)?.partition;
    for (let i = 0; i < count; i++)
      leader?.append(producerBatch({ producerId: i, epoch: 0, sequence: 0, count: 1 }), true);
    await cluster.sim.runFor(2_000);
  };
  const conditions = () => cluster.brokers.flatMap((broker) => broker.conditions.map(({ name }) => name));
  return { cluster, client, admin, run, call, commit, transact, newGroup, newId, fill, addProducers, conditions };
}

test('new groups are refused while existing ones continue, also after a failover, until some are deleted', async () => {
  const { cluster, admin, run, commit, newGroup, fill, conditions } = await start();
  const count = await fill(newGroup);
  expect([await newGroup(count), await newGroup(0)]).toEqual(['COORDINATOR_LOAD_IN_PROGRESS', 'NONE']);
  const id = await cluster.untilLed('__consumer_offsets', 0);
  expect(await cluster.untilCondition(id, 'memory-full')).toMatch(/groups and their offsets.*User:ANONYMOUS/);
  cluster.crashBroker(id);
  await commit('shipping');
  await cluster.sim.runFor(1_000);
  // The next coordinator does not know the client yet, and gives it a sixth of the remaining 300 kB.
  const total = count + (await fill((i) => newGroup(count + i)));
  expect((total - count) * 6_000).toBeLessThan(300_000 / 6 + 6_000);
  expect(await newGroup(0)).toBe('NONE');
  const groups = ['billing', 'shipping', ...Array.from({ length: total }, (_, i) => idOf(i))];
  await run(admin.deleteGroups(groups).orThrow());
  await cluster.sim.runFor(15_000);
  const shards = cluster.brokers.flatMap((broker) => broker.groups.shards);
  expect([conditions(), shards.map(({ committed }) => committed.footprint.groupsBytes)]).toEqual([[], [0]]);
  expect(await newGroup(count)).toBe('NONE');
});

test('an application is served after the failover of a full coordinator of groups', async () => {
  const { cluster, commit, transact, newGroup, fill } = await start();
  await fill(newGroup);
  cluster.crashBroker(await cluster.untilLed('__consumer_offsets', 0));
  await cluster.sim.runFor(20_000);
  for (let i = 0; i < 12; i++) await commit(`shipping-${i}`);
  await transact();
});

test('brokers keep room for the state of each other, and accept ids again when others have expired', async () => {
  const { cluster, admin, run, commit, transact, newGroup, newId, fill } = await start({
    'transactional.id.expiration.ms': 60_000,
  });
  const own = await cluster.untilLed('__consumer_offsets', 0);
  const place = { topic: '__transaction_state', partition: 0 };
  await run(admin.alterPartitionReassignments([{ ...place, replicas: [(own % 3) + 1, own] }]).orThrow());
  await cluster.sim.runFor(2_000);
  await run(admin.electLeaders('preferred', [place]).orThrow());
  await cluster.sim.runFor(2_000);
  const count = await fill(async (i) => (i % 2 === 0 ? newGroup(i) : newId(i)));
  const coordinators = ['__consumer_offsets', '__transaction_state'].map((name) => cluster.leaderOf(name, 0));
  expect(new Set(coordinators).size).toBe(2);
  expect((count * 4_400) / 2_000_000).toBeCloseTo(0.85, 1);
  await commit('billing');
  await transact();
  await cluster.sim.runFor(75_000);
  expect(
    cluster.brokers.flatMap(({ transactions }) => transactions.shards.map((one) => one.transactions.bytes)),
  ).toEqual([0]);
  expect(await newId(1_000)).toBe('NONE');
});

test('on a full broker, a new producer and a coordinator wait until idle producers can be evicted', async () => {
  const { cluster, client, run, commit, addProducers } = await start({ 'producer.id.eviction.min.idle.ms': 30_000 });
  const existing = client.producer();
  await run(existing.send({ topic, value: 'first' }));
  await addProducers(5_200);
  const waiting = client.producer().send({ topic, value: 'last' });
  await run(cluster.broker(await cluster.untilLed('__consumer_offsets', 0)).close({ controlled: true }));
  await cluster.sim.runFor(10_000);
  expect(cluster.brokers.flatMap(({ groups }) => [...groups.allShards].map(({ isLoading }) => isLoading))).toEqual([
    true,
  ]);
  const { offset } = await run(existing.send({ topic, value: 'second' }));
  expect((await run(waiting)).offset).toBe(offset + 1n);
  await commit('billing');
});

test('a member keeps its subscription when a larger one does not fit', async () => {
  const { call } = await start();
  const method = shareMethods.shareGroupHeartbeat;
  const member = { ...method.request.decode(new Uint8Array()), groupId: 'jobs', memberId: 'm' };
  const subscribe = (memberEpoch: number, length: number) => {
    const subscribedTopics = Array.from({ length }, (_, i) => idOf(i).padEnd(249, 'x'));
    return call('__consumer_offsets', method, { ...member, memberEpoch, subscribedTopics });
  };
  const errors = [await subscribe(0, 1), await subscribe(1, 6_000), await subscribe(1, 1)];
  expect(errors).toEqual(['NONE', 'COORDINATOR_LOAD_IN_PROGRESS', 'NONE']);
});

test('a full broker serves only those commits of a large client that add nothing', async () => {
  const { call, newGroup, fill } = await start();
  const groupsCount = await fill(newGroup);
  const commitOf = (i: number, length: number) =>
    call('__consumer_offsets', groupMethods.offsetCommit, {
      ...{ groupId: idOf(i), generationId: -1, memberId: '', groupInstanceId: '' },
      offsets: [{ topic, partition: 0, offset: 1, leaderEpoch: -1, metadata: '-'.repeat(length) }],
    });
  const grown = await fill((i) => commitOf(i, 4_090));
  // The refused commit is that of an existing group.
  expect(grown).toBeLessThan(groupsCount);
  expect([await commitOf(grown, 4_000), await commitOf(grown, 3_999)]).toEqual(['NONE', 'NONE']);
});

test('job queues that were admitted continue after a failover, and a refused one starts when they end', async () => {
  const { cluster, client, admin, run } = await start({ 'memory.budget.bytes': 800_000 });
  await run(admin.createTopics([{ name: 'jobs', partitions: 12, replicationFactor: 3 }]).orThrow());
  const done = new Map<number, number>();
  const workers = [];
  for (let i = 0; i < 12; i++) {
    workers.push(client.worker({ groupId: idOf(i), topics: ['jobs'] }, () => void done.set(i, (done.get(i) ?? 0) + 1)));
    await cluster.sim.runFor(1_000);
  }
  const producer = client.producer({ enableIdempotence: false });
  /** The queues that receive a job from every partition. */
  const complete = async (): Promise<number[]> => {
    await cluster.sim.runFor(10_000);
    done.clear();
    for (let partition = 0; partition < 12; partition++)
      await run(producer.send({ topic: 'jobs', partition, value: 'x' }));
    await cluster.sim.runFor(3_000);
    return [...done].flatMap(([i, count]) => (count >= 12 ? i : []));
  };
  const admitted = await complete();
  expect([admitted.length > 3, admitted.includes(11)]).toEqual([true, false]);
  cluster.crashBroker(((await cluster.untilLed('__consumer_offsets', 0)) % 3) + 1);
  expect(await complete()).toEqual(expect.arrayContaining(admitted));
  await run(Promise.all(workers.slice(0, 11).map((worker) => worker.close())));
  await cluster.sim.runFor(35_000);
  expect(await complete()).toEqual([11]);
  expect(cluster.brokers.map(({ shares }) => shares.promisedBytes)).toEqual([0, 0]);
});

test('a full broker still moves the partitions of a member that has left', async () => {
  const { cluster, admin, run, call, newGroup, fill } = await start();
  await run(admin.createTopics([{ name: 'wide', partitions: 40, replicationFactor: 1 }]).orThrow());
  const method = groupMethods.consumerGroupHeartbeat;
  const fields = { groupId: idOf(1_000), subscribedTopics: ['wide'], rebalanceTimeoutMs: 600_000 };
  const heartbeat = (memberId: string, memberEpoch: number) =>
    call('__consumer_offsets', method, {
      ...method.request.decode(new Uint8Array()),
      ...fields,
      memberId,
      memberEpoch,
    });
  for (const memberId of ['a', 'b']) await heartbeat(memberId, 0);
  const count = await fill(newGroup);
  await heartbeat('a', -1);
  await cluster.sim.runFor(6_000);
  await fill((i) => newGroup(count + i));
  expect(await heartbeat('b', 0)).toBe('NONE');
});

test('replicas do not move to a broker without room for them, and can move away from it', async () => {
  const { cluster, admin, run, newGroup, fill } = await start();
  const full = await cluster.untilLed('__consumer_offsets', 0);
  await run(admin.createTopics([{ name: 'wide', partitions: 30, replicationFactor: 1 }]).orThrow());
  const move = (length: number, replicas: number[]) =>
    run(
      admin
        .alterPartitionReassignments(Array.from({ length }, (_, partition) => ({ topic: 'wide', partition, replicas })))
        .orThrow(),
    );
  await fill(newGroup);
  await cluster.sim.runFor(1_000);
  await expect(move(30, [full])).rejects.toThrow(/no room for more partitions/);
  await move(3, [(full % 3) + 1]);
});

test('a rebalance also fills a broker without room, which reports that and serves its existing groups', async () => {
  const { cluster, admin, run, commit, newGroup, fill } = await start();
  const full = await cluster.untilLed('__consumer_offsets', 0);
  await run(admin.createTopics([{ name: 'wide', partitions: 20, replicationFactor: 1 }]).orThrow());
  await fill(newGroup);
  await run(
    admin.rebalancer.start(
      await run(admin.rebalancer.plan({ kind: 'replication-factor', topics: ['wide'], replicationFactor: 3 })),
    ),
  );
  expect(await run(admin.rebalancer.wait())).toMatchObject({ state: 'completed', movesDone: 20 });
  expect(await cluster.untilCondition(full, 'memory-full')).toMatch(/in use/);
  await commit('billing');
});

test('partitions that do not fit are refused, and a smaller topic is created', async () => {
  const { admin, run } = await start();
  const create = (partitions: number) => run(admin.createTopics([{ name: 'wide', partitions }]).orThrow());
  await expect(create(200)).rejects.toThrow(/no room for more partitions/);
  await create(2);
});

test('a replica that copies a log keeps only the producers that its leader has', async () => {
  const settings = { 'memory.budget.bytes': -1, 'producer.id.expiration.ms': 30_000 };
  const { cluster, addProducers } = await start(settings);
  const leader = await cluster.untilLed(topic, 0);
  const follower = (leader % 3) + 1;
  cluster.crashBroker(follower);
  await addProducers(3_000);
  await cluster.sim.runFor(35_000);
  await cluster.restartBroker(follower);
  await cluster.sim.runFor(5_000);
  expect([leader, follower].map((id) => cluster.logOf(id, topic)?.producers.size)).toEqual([1_000, 1_000]);
});

test('a pattern that is too large for the main thread selects transactional ids, or is rejected', async () => {
  const { admin, run, newId } = await start();
  await newId(0);
  expect(await run(admin.listTransactions({ pattern: 'bill.*|x{600}' }))).toMatchObject([
    { transactionalId: 'billing' },
  ]);
  await expect(run(admin.listTransactions({ pattern: '(x{600}' }))).rejects.toThrow(/regular expression/i);
});
