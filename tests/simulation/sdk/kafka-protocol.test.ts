// Tests the SDK over Kafka's protocol against complete simulated brokers. The sdk-on-kafka suite uses Apache Kafka
// instead.
import assert from 'node:assert/strict';
import { Client, UnknownTransactionEndError } from '@naru/client';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { KafkaConnection } from '../../../services/client/src/kafka/connection.ts';
import { scenarios, scenariosSinceKafka4, transactionScenarios } from '../../conformance/on-kafka/scenarios.ts';
import { createTopic, eventually, numbers, type Stage, text, valuesOf } from '../../conformance/on-kafka/stage.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

const brokerConfig = {
  'offsets.topic.num.partitions': 1,
  'transaction.state.log.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
};

async function play(brokers: number, work: (stage: Stage, cluster: SimulatedCluster) => Promise<void>): Promise<void> {
  const cluster = await SimulatedCluster.start({
    seed: 1,
    brokers,
    coordinators: 1,
    brokerConfig: { ...brokerConfig, 'default.replication.factor': brokers },
  });
  const bootstrapServers = cluster.brokerIds.map((id) => `b${id}:9092`);
  const client = new Client({ bootstrapServers, protocol: 'kafka', runtime: cluster.client.runtime, logger: false });
  const pause = (ms: number): Promise<void> => new Promise((resolve) => cluster.sim.at(ms, resolve));
  await cluster.sim.complete(work({ client, pause }, cluster));
}

/** Breaks the connection before the requests that `lost` selects, or before their responses. */
function lose(lost: (api: string) => 'request' | 'answer' | undefined): void {
  const { call } = KafkaConnection.prototype;
  vi.spyOn(KafkaConnection.prototype, 'call').mockImplementation(async function (this: KafkaConnection, ...sent) {
    const part = lost(sent[0].name);
    if (part === 'answer') await call.apply(this, sent);
    if (part !== undefined) this.close();
    return call.apply(this, sent);
  });
}

afterEach(() => void vi.restoreAllMocks());

test.each(Object.entries({ ...scenarios, ...scenariosSinceKafka4 }))('%s', (_, scenario) =>
  play(1, (stage) => scenario(stage, 'orders')),
);

test.each(Object.entries(transactionScenarios))('transaction.version=1: %s', (_, scenario) => {
  vi.spyOn(KafkaConnection.prototype, 'featureLevel').mockReturnValue(1);
  return play(1, (stage) => scenario(stage, 'orders'));
});

test('a busy partition does not wait for the fetch of a quiet one', () =>
  play(1, async (stage, { sim }) => {
    const partitions = await createTopic(stage, 'in', 2);
    await stage.client
      .producer({ batchSize: 0 })
      .sendMany(numbers(10).map((value) => ({ topic: 'in', partition: 0, value })));
    const consumer = stage.client.consumer({
      autoOffsetReset: 'earliest',
      maxPartitionFetchBytes: 1,
      fetchMaxWaitMs: 5_000,
    });
    consumer.assign(partitions);
    const startMs = sim.nowMs;
    for (let count = 0; count < 10; await stage.pause(50)) count += (await consumer.poll(100)).length;
    expect(sim.nowMs - startMs).toBeLessThan(5_000);
  }));

describe.each([1, 2])('transaction.version=%i', (level) => {
  beforeEach(() => void vi.spyOn(KafkaConnection.prototype, 'featureLevel').mockReturnValue(level));

  test.each(['request', 'answer'] as const)('the producer continues after each %s of a commit was lost', (part) =>
    play(1, async (stage) => {
      const partitions = await createTopic(stage, 'out', 1);
      const producer = stage.client.producer({ transactionalId: 'shop', maxBlockMs: 3_000 });
      const write = (value: string): Promise<unknown> =>
        producer.transaction((one) => one.send({ topic: 'out', value }));
      let isBroken = true;
      lose((api) => (isBroken && api === 'EndTxn' ? part : undefined));
      await expect(write('a')).rejects.toThrow(UnknownTransactionEndError);
      isBroken = false;
      const transaction = await producer.transaction();
      await transaction.send({ topic: 'out', value: 'b' });
      // A late copy of the first commit must not apply to the second transaction.
      expect(await stage.client.admin().describeTransactions(['shop']).settled()).toMatchObject([{ producerEpoch: 1 }]);
      await transaction.commit();
      await stage.pause(500);
      expect(await valuesOf(stage, partitions)).toEqual(['a', 'b']);
    }),
  );

  test('records are copied exactly once while responses are lost and leaders and coordinators crash', () =>
    play(3, async (stage, cluster) => {
      const { client, pause } = stage;
      await createTopic(stage, 'in', 1);
      const output = await createTopic(stage, 'out', 1);
      lose(() => (cluster.sim.random.nextInt(25) === 0 ? 'answer' : undefined));
      const groupProtocol = level === 1 ? 'classic' : 'consumer';
      const consumer = client.consumer({
        ...text,
        groupId: 'copy',
        groupProtocol,
        autoOffsetReset: 'earliest',
        enableAutoCommit: false,
      });
      consumer.subscribe(['in']);
      const stop = new AbortController();
      const options = { exactlyOnce: client.producer({ transactionalId: 'copy' }), signal: stop.signal };
      const copying = consumer.run(
        options,
        async ({ value }, { transaction }) => void transaction.send({ topic: 'out', value }),
      );
      const producer = client.producer();
      const disturb = async (): Promise<void> => {
        for (const [round, topic] of ['in', 'out', '__consumer_offsets', '__transaction_state'].entries()) {
          const leader = cluster.leaderOf(topic, 0) as number;
          cluster.sim.at(500, () => cluster.crashBroker(leader));
          for (const value of numbers(15, 15 * round))
            await Promise.all([producer.send({ topic: 'in', value }), pause(60)]);
          await eventually(stage, async () => assert.ok((await valuesOf(stage, output)).length >= 15 * round + 15));
          cluster.restartLater(leader);
          await eventually(stage, () => assert.equal(cluster.isrOf(topic, 0).length, 3));
        }
        stop.abort();
      };
      await Promise.all([copying, disturb()]);
      expect(await valuesOf(stage, output)).toEqual(numbers(60));
    }));
});
