import { errorCodes } from '@naru/kafka-protocol';
import { brokerMethods, type RpcChannel, type broker as wire } from '@naru/rpc';
import { beforeEach, describe, expect, test } from 'vitest';
import { SimulatedCluster } from '../simulated-cluster.ts';

const topic = 'events';
const attempt = Buffer.from('sixteen bytes id').toString('base64url');

/**
 * A client retries a request whose response was lost: the controller is paused after executing it, and the client asks
 * another broker.
 */
describe('a retried change', () => {
  let cluster: SimulatedCluster;
  let controller: number;
  let other: RpcChannel;

  const imageOf = (brokerId: number) => cluster.broker(brokerId).publisher.image;
  const connect = (brokerId: number) => cluster.sim.complete(cluster.rpc.connect(cluster.addressOf(brokerId)));

  beforeEach(async () => {
    cluster = await SimulatedCluster.start({ seed: 1 });
    await cluster.sim.runUntil(() => cluster.brokers.some((broker) => broker.controller.term !== undefined));
    controller = cluster.broker(1).publisher.image.controllerId;
    other = await connect(controller === 1 ? 2 : 1);
  });

  /** Sends the request to the controller, and pauses the controller when the others see the change. */
  async function withoutAnswer(ask: (channel: RpcChannel) => Promise<unknown>, isDone: () => boolean): Promise<void> {
    ask(await connect(controller)).catch(() => {});
    await cluster.sim.runUntil(isDone);
    cluster.node(`b${controller}`).pause();
  }

  const witness = () => imageOf(controller === 1 ? 2 : 1);

  const create = (topicId: string) => (channel: RpcChannel) => {
    const wanted = { name: topic, numPartitions: 2, replicationFactor: 2, assignments: [], configs: {}, topicId };
    return channel.call(brokerMethods.createTopics, { topics: [wanted], timeoutMs: 30_000, validateOnly: false });
  };

  async function outcome(answer: Promise<{ readonly topics: readonly wire.TopicResult[] }>) {
    return (await cluster.sim.complete(answer)).topics[0];
  }

  test('a retried creation succeeds, and another request receives TOPIC_ALREADY_EXISTS', async () => {
    await withoutAnswer(create(attempt), () => witness().topics.has(topic));
    const result = await outcome(create(attempt)(other));
    expect(result).toMatchObject({ errorCode: errorCodes.NONE, topicId: attempt, numPartitions: 2 });
    expect((await outcome(create('')(other)))?.errorCode).toBe(errorCodes.TOPIC_ALREADY_EXISTS);
    cluster.node(`b${controller}`).resume();
    await cluster.sim.runFor(10_000);
    expect(witness().topics.get(topic)?.id).toBe(attempt);
    expect(cluster.failures).toEqual([]);
  });

  test('a retried deletion succeeds without deleting a new topic of that name', async () => {
    await outcome(create(attempt)(other));
    const remove = (requestId: string | undefined) => (channel: RpcChannel) =>
      channel.call(brokerMethods.deleteTopics, { names: [topic], timeoutMs: 30_000, requestId });
    await withoutAnswer(remove(attempt), () => !witness().topics.has(topic));
    expect(await outcome(remove(attempt)(other))).toMatchObject({ errorCode: errorCodes.NONE, topicId: attempt });
    expect((await outcome(remove(undefined)(other)))?.errorCode).toBe(errorCodes.UNKNOWN_TOPIC_OR_PARTITION);
    const created = await outcome(create('')(other));
    expect((await outcome(remove(attempt)(other)))?.errorCode).toBe(errorCodes.NONE);
    expect(witness().topics.get(topic)?.id).toBe(created?.topicId);
    expect((await outcome(remove(undefined)(other)))?.errorCode).toBe(errorCodes.NONE);
    expect(witness().topics.has(topic)).toBe(false);
  });

  test('a retried CreatePartitions succeeds and adds no further partitions', async () => {
    await outcome(create('')(other));
    const add = (requestId: string | undefined) => (channel: RpcChannel) =>
      channel.call(brokerMethods.createPartitions, {
        topics: [{ name: topic, count: 5, assignments: [] }],
        timeoutMs: 30_000,
        validateOnly: false,
        requestId,
      });
    await withoutAnswer(add(attempt), () => witness().topics.get(topic)?.partitions.length === 5);
    expect(await outcome(add(attempt)(other))).toMatchObject({ errorCode: errorCodes.NONE, numPartitions: 5 });
    expect((await outcome(add(undefined)(other)))?.errorCode).toBe(errorCodes.INVALID_PARTITIONS);
  });

  test('an invalid topic id in the request is replaced by a new one', async () => {
    for (const [index, bad] of ['x', 'A'.repeat(22), 'é'.repeat(22)].entries()) {
      const result = await outcome(create(bad)(other));
      expect(result?.errorCode).toBe(index === 0 ? errorCodes.NONE : errorCodes.TOPIC_ALREADY_EXISTS);
    }
    expect(witness().topics.get(topic)?.id).toMatch(/^[\w-]{22}$/);
  });
});
