import { apis } from '@naru/kafka-protocol';
import { beforeEach, describe, expect, test } from 'vitest';
import type { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { call, cluster, connect, peer, start, topic } from './wire-world.ts';

const transactionalId = 'shop';
let producer: { readonly producerId: number; readonly producerEpoch: number };

async function register(partition: number, at: KafkaPeer): Promise<number | undefined> {
  const topics = [{ name: topic, partitions: [partition] }];
  const answer = await call(apis.addPartitionsToTxn, 3, { transactionalId, ...producer, topics }, at);
  return answer.topics[0]?.partitions[0]?.errorCode;
}

async function commit(at: KafkaPeer): Promise<number> {
  return (await call(apis.endTxn, 3, { transactionalId, ...producer, committed: true }, at)).errorCode;
}

async function addOffsets(at: KafkaPeer): Promise<number> {
  return (await call(apis.addOffsetsToTxn, 3, { transactionalId, ...producer, groupId: 'readers' }, at)).errorCode;
}

async function registered(at: KafkaPeer) {
  const described = await call(apis.describeTransactions, 0, { transactionalIds: [transactionalId] }, at);
  return described.transactionStates[0]?.topics.map(({ topic, partitions }) => `${topic} ${partitions.join(' ')}`);
}

beforeEach(async () => {
  await start();
  await call(apis.findCoordinator, 4, { keyType: 1, coordinatorKeys: [transactionalId] });
  producer = await call(apis.initProducerId, 4, { transactionalId, transactionTimeoutMs: 60_000 });
});

/** A client that receives no response opens another connection and retries its request there. */
describe("a late copy of a request in Kafka's first transaction protocol (row 44)", () => {
  test.each([
    ['EndTxn', commit],
    ['AddPartitionsToTxn', (at: KafkaPeer) => register(1, at)],
    ['AddOffsetsToTxn', addOffsets],
  ] as const)('%s does not reach the next transaction', async (_, sendLate) => {
    const former = peer;
    expect(await register(0, former)).toBe(0);
    await cluster.sim.runFor(10);
    const newest = await connect(1);
    expect(await commit(newest)).toBe(0);
    expect(await register(0, newest)).toBe(0);
    await expect(sendLate(former)).rejects.toThrow('the connection was closed');
    expect(await registered(newest)).toEqual([`${topic} 0`]);
    expect(await commit(newest), 'the newest connection continues').toBe(0);
  });

  test('a client with two connections continues on a new one', async () => {
    const former = peer;
    await cluster.sim.runFor(10);
    expect(await register(0, await connect(1))).toBe(0);
    await expect(commit(former)).rejects.toThrow('the connection was closed');
    expect(await commit(await connect(1))).toBe(0);
  });

  test('a replaced producer is fenced on an old connection, too', async () => {
    const former = peer;
    expect(await register(0, former)).toBe(0);
    await cluster.sim.runFor(10);
    const newest = await connect(1);
    const successor = await call(apis.initProducerId, 4, { transactionalId, transactionTimeoutMs: 60_000 }, newest);
    const refused = await commit(former);
    expect(refused).toBe(90);
    producer = successor;
    expect(await register(0, former), 'its epoch has no newer connection').toBe(0);
  });
});
