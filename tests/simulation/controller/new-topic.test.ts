import { errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { brokerMethods, type RpcChannel, type RpcStream, type broker as wire } from '@naru/rpc';
import { describe, expect, test } from 'vitest';
import {
  awaitedPartitionsMax,
  leadershipWaitMsMax,
  unknownPartitionWaitMsMax,
} from '../../../services/broker/src/replication/leadership-wait.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';
import { readAll } from '../workload.ts';

const topic = 'new';

/** Sends produce requests to a given broker, regardless of the metadata. */
class Producer {
  readonly answers: wire.ProduceResponse[] = [];
  readonly #stream: RpcStream<wire.ProduceRequest, wire.ProduceResponse>;
  #nextId = 1;

  private constructor(channel: RpcChannel) {
    this.#stream = channel.open(brokerMethods.produce);
    this.#stream.handle({ onMessage: (answer) => this.answers.push(answer), onClose: () => {} });
  }

  static async of(cluster: SimulatedCluster, brokerId: number): Promise<Producer> {
    return new Producer(await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(brokerId))));
  }

  send(value: string, acks: number): void {
    const builder = new BatchBuilder();
    builder.append(null, Buffer.from(value), 1_000);
    const partitions = [{ topic, topicId: '', partition: 0, records: builder.close() }];
    this.#stream.send({ correlationId: this.#nextId++, acks, timeoutMs: 30_000, transactionalId: '', partitions });
  }
}

/**
 * Starts three brokers. The topic will be led by a broker that is not the controller and that receives no metadata
 * updates until `setUpdates(true)`.
 */
async function started(seed: number) {
  const cluster = await SimulatedCluster.start({ seed });
  const controller = cluster.brokers[0]?.publisher.image.controllerId;
  const [witness, leader] = cluster.brokerIds.filter((id) => id !== controller) as [number, number];
  const producer = await Producer.of(cluster, leader);
  const setUpdates = (areDelivered: boolean): void => {
    for (const id of cluster.coordinatorIds) {
      if (areDelivered) cluster.sim.network.heal(`b${leader}`, `c${id}`);
      else cluster.sim.network.cut(`b${leader}`, `c${id}`);
    }
  };
  /** Creates a topic led by `leader`. The witness, and therefore its clients, know the topic. */
  const create = async (): Promise<void> => {
    const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(witness)));
    const assignments = [{ partition: 0, brokerIds: [leader] }];
    const wanted = { name: topic, numPartitions: -1, replicationFactor: -1, assignments, configs: {}, topicId: '' };
    const request = { topics: [wanted], timeoutMs: 5_000, validateOnly: false };
    const [result] = (await cluster.sim.complete(channel.call(brokerMethods.createTopics, request))).topics;
    expect(result?.errorCode).toBe(errorCodes.NONE);
  };
  const values = async () => [...(await cluster.sim.complete(readAll(cluster, topic, 0))).values()];
  return { cluster, leader, producer, setUpdates, create, values };
}

describe('records for a new topic that arrive before its leader is ready', () => {
  test('acks=0: the topic is created, a client writes to its leader, and only then the leader learns of the topic', async () => {
    const { cluster, leader, producer, setUpdates, create, values } = await started(1);
    setUpdates(false);
    await create();
    expect(cluster.broker(leader).publisher.image.topics.has(topic)).toBe(false);
    for (const value of ['one', 'two', 'three']) producer.send(value, 0);
    await cluster.sim.runFor(200);
    setUpdates(true);
    await cluster.sim.runUntil(() => cluster.leaderOf(topic, 0) === leader);
    producer.send('four', 0);
    await cluster.sim.runFor(500);
    expect(await values()).toEqual(['one', 'two', 'three', 'four']);
  });

  test('acks=1: while the elected leader opens its log, the response waits instead of failing', async () => {
    const { cluster, leader, producer, create, values } = await started(2);
    cluster.node(`b${leader}`).disk.times = {
      operation: { minMs: 25, meanMs: 25 },
      sync: { minMs: 25, meanMs: 25 },
    };
    await create();
    await cluster.sim.runUntil(() => cluster.broker(leader).publisher.image.topics.has(topic));
    expect(cluster.broker(leader).replicas.find(topic, '', 0).kind).not.toBe('partition');
    producer.send('one', 1);
    await cluster.sim.runUntil(() => producer.answers.length === 1);
    expect(producer.answers[0]?.partitions[0]).toMatchObject({ errorCode: errorCodes.NONE, baseOffset: 0 });
    await cluster.sim.runFor(1_000);
    expect(await values()).toEqual(['one']);
  });

  test('acks=1: if the leader does not know the topic yet, the response waits a little', async () => {
    const { cluster, producer, setUpdates, create } = await started(3);
    setUpdates(false);
    await create();
    producer.send('one', 1);
    await cluster.sim.runFor(unknownPartitionWaitMsMax + 50);
    expect(producer.answers[0]?.partitions[0]?.errorCode).toBe(errorCodes.UNKNOWN_TOPIC_OR_PARTITION);
    producer.send('two', 1);
    setUpdates(true);
    await cluster.sim.runUntil(() => producer.answers.length === 2);
    expect(producer.answers[1]?.partitions[0]?.errorCode).toBe(errorCodes.NONE);
  });

  test('while many partitions are awaited, only acks=0 waits for a further unknown one', async () => {
    const { cluster, leader } = await started(3);
    const { leadership } = cluster.broker(leader).replicas;
    for (let i = 0; i < awaitedPartitionsMax; i++) void leadership.settled('unknown', i);
    expect([leadership.isDue(topic, 0), leadership.isDue(topic, 0, true)]).toEqual([false, true]);
    await cluster.sim.runFor(unknownPartitionWaitMsMax + 50);
    expect(leadership.isDue(topic, 0)).toBe(true);
  });

  test('acks=0: when the wait times out, the records are dropped and the stream is closed, so that later records stay in order', async () => {
    const { cluster, leader, producer, create, values } = await started(4);
    producer.send('too early', 0);
    await cluster.sim.runFor(leadershipWaitMsMax + 100);
    await create();
    await cluster.sim.runUntil(() => cluster.leaderOf(topic, 0) === leader);
    const later = await Producer.of(cluster, leader);
    later.send('in time', -1);
    await cluster.sim.runUntil(() => later.answers.length === 1);
    expect(await values()).toEqual(['in time']);
  });
});

describe('reads from a new topic that arrive before its leader is ready', () => {
  /** The leader has learned of its election. `diskMs` determines how long it takes to open its log. */
  async function opening(seed: number, diskMs: number) {
    const { cluster, leader, create } = await started(seed);
    const times = { minMs: diskMs, meanMs: diskMs };
    cluster.node(`b${leader}`).disk.times = { operation: times, sync: times };
    await create();
    await cluster.sim.runUntil(() => cluster.broker(leader).publisher.image.topics.has(topic));
    expect(cluster.broker(leader).replicas.find(topic, '', 0).kind).not.toBe('partition');
    const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(leader)));
    const requested = { topic, partition: 0, currentLeaderEpoch: -1 };
    const listed = channel.call(brokerMethods.listOffsets, {
      isolationLevel: 0,
      partitions: [{ ...requested, timestamp: -2 }],
    });
    const deleted = channel.call(brokerMethods.deleteRecords, {
      partitions: [{ topic, partition: 0, beforeOffset: 0 }],
      timeoutMs: 1_000,
    });
    const fetched: wire.PartitionFetched[] = [];
    const stream = channel.open(brokerMethods.fetch);
    stream.handle({ onMessage: ({ partitions }) => fetched.push(...partitions), onClose: () => {} });
    const position = { topicId: '', fetchOffset: 0, lastFetchedEpoch: -1, maxBytes: 1_000 };
    const terms = { wantData: true, maxWaitMs: 0, minBytes: 1, maxBytes: 1_000, isolationLevel: 0, forgotten: [] };
    stream.send({ ...terms, partitions: [{ ...requested, ...position }] });
    const answers = async () => {
      await cluster.sim.runUntil(() => fetched.length > 0);
      const first = (await cluster.sim.complete(listed)).partitions[0];
      const second = (await cluster.sim.complete(deleted)).partitions[0];
      return [first?.errorCode, second?.errorCode, fetched[0]?.errorCode];
    };
    return { cluster, leader, answers };
  }

  test('ListOffsets, DeleteRecords and Fetch wait for the leader, even a fetch with a max wait of 0', async () => {
    const { cluster, leader, answers } = await opening(5, 25);
    expect(await answers()).toEqual([errorCodes.NONE, errorCodes.NONE, errorCodes.NONE]);
    expect(cluster.leaderOf(topic, 0)).toBe(leader);
  });

  test('the wait is limited', async () => {
    const { cluster, leader, answers } = await opening(6, 2_000);
    const { clock } = cluster.node(`b${leader}`).runtime;
    const startMs = clock.monotonicMs();
    const refused = errorCodes.NOT_LEADER_OR_FOLLOWER;
    expect(await answers()).toEqual([refused, refused, refused]);
    expect(clock.monotonicMs() - startMs).toBeLessThan(leadershipWaitMsMax + 200);
  });
});

test.each([1, 2, 3])(
  'the latest offset of a new topic excludes a record that arrived after the request (seed %i)',
  async (seed) => {
    const { cluster, leader, producer, setUpdates, create } = await started(seed);
    const channel = await cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(leader)));
    setUpdates(false);
    await create();
    const partitions = [{ topic, partition: 0, timestamp: -1, currentLeaderEpoch: -1 }];
    const listed = channel.call(brokerMethods.listOffsets, { partitions, isolationLevel: 0 });
    await cluster.sim.runFor(10);
    producer.send('first', 1);
    await cluster.sim.runFor(10);
    setUpdates(true);
    expect((await cluster.sim.complete(listed)).partitions).toMatchObject([{ errorCode: 0, offset: 0 }]);
  },
);
