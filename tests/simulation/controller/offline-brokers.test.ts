import { Client, type NewTopic, type TopicOutcome } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { brokerMethods, type broker as wire } from '@naru/rpc';
import { describe, expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll, replicaBytes, SequentialProducer } from '../workload.ts';

const topic = 'events';
const away = 3;

interface World {
  readonly cluster: SimulatedCluster;
  readonly create: (extra?: Partial<NewTopic>) => Promise<TopicOutcome | undefined>;
}

async function started(seed: number, brokerConfig: Record<string, unknown> = {}): Promise<World> {
  const cluster = await SimulatedCluster.start({ seed, brokerConfig: { 'min.insync.replicas': 2, ...brokerConfig } });
  const client = new Client({ bootstrapServers: 'b1:9092,b2:9092', runtime: cluster.client.runtime });
  const admin = client.admin();
  const create = async (extra: Partial<NewTopic> = {}) => {
    const created = admin.createTopics([{ name: topic, partitions: 1, replicationFactor: 3, ...extra }]).settled();
    return (await cluster.sim.complete(created))[0];
  };
  return { cluster, create };
}

/** Waits until the other brokers know that it has stopped. */
async function untilGone({ cluster }: World, brokerId: number): Promise<void> {
  await cluster.sim.runUntil(() => cluster.brokers.every((each) => !each.publisher.image.brokers.has(brokerId)));
}

async function write({ cluster }: World, count: number): Promise<SequentialProducer> {
  const producer = new SequentialProducer(cluster, topic, 0);
  producer.start();
  await cluster.sim.runUntil(() => producer.acked.length >= count);
  await cluster.sim.complete(producer.stop());
  return producer;
}

/** Error code of a produce request with one record and acks=all. */
async function errorOfProduce({ cluster }: World): Promise<number | undefined> {
  const leader = await cluster.untilLed(topic, 0);
  const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(leader)));
  const stream = channel.open(brokerMethods.produce);
  const answers: wire.ProduceResponse[] = [];
  stream.handle({ onMessage: (answer) => answers.push(answer), onClose: () => {} });
  const builder = new BatchBuilder();
  builder.append(null, Buffer.from('too early'), 1_000);
  const partitions = [{ topic, topicId: '', partition: 0, records: builder.close() }];
  stream.send({ correlationId: 1, acks: -1, timeoutMs: 2_000, transactionalId: '', partitions });
  await cluster.sim.runUntil(() => answers.length > 0);
  return answers[0]?.partitions[0]?.errorCode;
}

/**
 * Waits until all replicas are in the ISR, and checks that their logs are equal and contain every acknowledged record.
 */
async function expectWhole({ cluster }: World, producer: SequentialProducer): Promise<void> {
  await cluster.sim.runUntil(() => cluster.isrOf(topic, 0).length === 3);
  await cluster.sim.runFor(1_000);
  const bytes = await cluster.sim.complete(replicaBytes(cluster, topic, 0));
  expect(bytes.size).toBe(3);
  expect(new Set(bytes.values()).size).toBe(1);
  const values = await cluster.sim.complete(readAll(cluster, topic, 0));
  for (const { value, offset } of producer.acked) expect(values.get(offset)).toBe(value);
  expect(cluster.failures).toEqual([]);
}

describe('a topic that is created while one of its brokers is down', () => {
  test.each(['stopped', 'killed', 'without its disk'])(
    'a broker that was %s receives a replica and joins the ISR',
    async (how) => {
      const world = await started(1);
      const { cluster, create } = world;
      if (how === 'stopped') await cluster.sim.complete(cluster.closeBroker(away));
      cluster.crashBroker(away);
      await untilGone(world, away);
      expect(await create()).toMatchObject({ error: undefined, replicationFactor: 3 });
      expect(cluster.isrOf(topic, 0)).toHaveLength(2);
      expect(cluster.isrOf(topic, 0)).not.toContain(away);
      const producer = await write(world, 20);
      if (how === 'without its disk') cluster.node(`b${away}`).disk.replace();
      await cluster.restartBroker(away);
      await expectWhole(world, producer);
    },
  );

  test('rows 9, 57: a replica that has never joined the ISR is not elected', async () => {
    const world = await started(2);
    const { cluster, create } = world;
    cluster.crashBroker(away);
    await untilGone(world, away);
    await create();
    const producer = await write(world, 20);
    cluster.crashBroker(1);
    cluster.crashBroker(2);
    await cluster.restartBroker(away);
    await untilGone(world, 1);
    await untilGone(world, 2);
    await cluster.sim.runFor(10_000);
    expect(cluster.leaderOf(topic, 0)).toBeUndefined();
    for (const id of [1, 2]) await cluster.restartBroker(id);
    await expectWhole(world, producer);
  });

  test('row 18: a broker with the log of a deleted topic of that name removes it and joins the new topic', async () => {
    const world = await started(3);
    const { cluster, create } = world;
    await create();
    await write(world, 30);
    cluster.crashBroker(away);
    await untilGone(world, away);
    const admin = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime }).admin();
    expect(await cluster.sim.complete(admin.deleteTopics([topic]).settled())).toMatchObject([{ error: undefined }]);
    await create();
    const producer = await write(world, 10);
    expect(producer.acked[0]?.offset).toBe(0);
    await cluster.restartBroker(away);
    await expectWhole(world, producer);
  });

  test('with too few live replicas for min.insync.replicas it is created, and writes fail with NOT_ENOUGH_REPLICAS', async () => {
    const world = await started(4);
    const { cluster, create } = world;
    cluster.crashBroker(away);
    await untilGone(world, away);
    expect(await create({ configs: { 'min.insync.replicas': '3' } })).toMatchObject({ error: undefined });
    expect(await errorOfProduce(world)).toBe(errorCodes.NOT_ENOUGH_REPLICAS);
    await cluster.restartBroker(away);
    await expectWhole(world, await write(world, 5));
  });

  test('row 66: it survives the loss of its only live replica if nothing could be committed', async () => {
    const world = await started(4);
    const { cluster, create } = world;
    for (const id of [2, 3]) cluster.crashBroker(id);
    for (const id of [2, 3]) await untilGone(world, id);
    expect(await create()).toMatchObject({ error: undefined });
    expect(await errorOfProduce(world)).toBe(errorCodes.NOT_ENOUGH_REPLICAS);
    cluster.crashBroker(1);
    cluster.node('b1').disk.replace();
    for (const id of [1, 2, 3]) await cluster.restartBroker(id);
    await expectWhole(world, await write(world, 5));
  });

  test('the same holds for added partitions and for manual assignments', async () => {
    const world = await started(5, { 'leader.imbalance.check.interval.seconds': 5 });
    const { cluster, create } = world;
    await create();
    cluster.crashBroker(away);
    await untilGone(world, away);
    const admin = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime }).admin();
    expect(await cluster.sim.complete(admin.createPartitions([{ topic, count: 4 }]).settled())).toMatchObject([
      { error: undefined },
    ]);
    const given = { name: 'given', partitions: undefined, replicationFactor: undefined, assignments: [[away, 2, 1]] };
    expect(await create(given)).toMatchObject({ error: undefined });
    for (const partition of [1, 2, 3]) expect(cluster.isrOf(topic, partition)).toHaveLength(2);
    expect(cluster.leaderOf('given', 0)).toBe(2);
    await cluster.restartBroker(away);
    await cluster.sim.runUntil(() => [1, 2, 3].every((partition) => cluster.isrOf(topic, partition).length === 3));
    await cluster.sim.runUntil(() => cluster.isrOf('given', 0).length === 3);
    await cluster.sim.runUntil(() => cluster.leaderOf('given', 0) === away);
    expect(cluster.failures).toEqual([]);
  });
});

/**
 * The brokers stop in various ways and restart one after another, sometimes with an empty disk, while topics are
 * created and written to.
 */
test.each(testSeeds([1, 2]))(
  'L7, C1: topics are created while one broker after the other is down (seed %i)',
  async (seed) => {
    const { cluster } = await started(100 + seed);
    const { random } = cluster.sim;
    const names: string[] = [];
    const sent = new Map<string, string>();
    const client = new Client({ bootstrapServers: 'b1:9092,b2:9092,b3:9092', runtime: cluster.client.runtime });
    const producer = client.producer();
    const createAndWrite = async (name: string): Promise<void> => {
      const [created] = await client
        .admin()
        .createTopics([{ name, partitions: 1, replicationFactor: 3 }])
        .settled();
      if (created?.error !== undefined) throw created.error;
      await producer.send({ topic: name, value: `value of ${name}` });
      sent.set(name, `value of ${name}`);
    };
    for (let round = 0; round < 6; round++) {
      const victim = 1 + random.nextInt(3);
      if (random.nextInt(2) === 0) await cluster.sim.complete(cluster.closeBroker(victim));
      cluster.crashBroker(victim);
      const added = Array.from({ length: 3 }, (_, index) => `t${round}-${index}`);
      names.push(...added);
      const done = Promise.all(added.map(createAndWrite));
      await cluster.sim.runFor(random.nextInt(9_000));
      if (random.nextInt(3) === 0) cluster.node(`b${victim}`).disk.replace();
      await cluster.restartBroker(victim);
      await cluster.sim.complete(done);
      await cluster.sim.runUntil(() => names.every((name) => cluster.isrOf(name, 0).length === 3));
    }
    expect(sent.size).toBe(names.length);
    for (const name of names) {
      const bytes = await cluster.sim.complete(replicaBytes(cluster, name, 0));
      expect([bytes.size, new Set(bytes.values()).size]).toEqual([3, 1]);
      expect([...(await cluster.sim.complete(readAll(cluster, name, 0))).values()]).toContain(sent.get(name));
    }
    expect(cluster.failures).toEqual([]);
  },
);
