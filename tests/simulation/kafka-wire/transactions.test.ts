import { apis, errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { beforeEach, describe, expect, test } from 'vitest';
import { call, cluster, fetch, start, topic } from './wire-world.ts';

const transactionalId = 'shop';

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

async function init(version = 4, current?: Producer): Promise<Producer & { readonly errorCode: number }> {
  return call(apis.initProducerId, version, { transactionalId, transactionTimeoutMs: 10_000, ...current });
}

/** Sends one transactional record. */
async function produce(producer: Producer, version: number, { acks = -1, baseSequence = 0 } = {}): Promise<number> {
  const builder = new BatchBuilder({ ...producer, baseSequence, isTransactional: true });
  builder.append(null, Buffer.from('v'), 1);
  const topics = [{ name: topic, partitions: [{ index: 0, records: Buffer.from(builder.close()) }] }];
  const answer = await call(apis.produce, version, { transactionalId, acks, timeoutMs: 2_000, topics });
  return answer.topics[0]?.partitions[0]?.errorCode ?? -1;
}

async function register(producer: Producer, partitions: readonly number[], version = 3) {
  const topics = [{ name: topic, partitions }];
  const answer = await call(apis.addPartitionsToTxn, version, { transactionalId, ...producer, topics });
  return answer.topics[0]?.partitions.map(({ errorCode }) => errorCode);
}

async function end(producer: Producer, committed: boolean, version = 4) {
  return call(apis.endTxn, version, { transactionalId, ...producer, committed });
}

/** The records that a read_committed consumer receives. */
async function committed() {
  const one = (await fetch(0, 11, { isolationLevel: 1 })).topics[0]?.partitions[0];
  const { lastStableOffset, abortedTransactions } = one ?? {};
  return { lastStableOffset, aborted: abortedTransactions?.map(({ firstOffset }) => firstOffset) };
}

beforeEach(async () => {
  await start();
  // The first request creates the internal topic.
  const found = await call(apis.findCoordinator, 4, { keyType: 1, coordinatorKeys: [transactionalId] });
  expect(found.coordinators).toMatchObject([{ errorCode: 0, nodeId: 1, host: 'b1' }]);
});

describe("Kafka's first transaction protocol", () => {
  test('registered partitions, a commit and an abort', async () => {
    const producer = await init();
    expect(producer).toMatchObject({ errorCode: 0, producerEpoch: 0 });
    expect(await produce(producer, 8), 'not registered').toBe(errorCodes.INVALID_TXN_STATE);
    expect(await produce(producer, 11), 'not registered').toBe(errorCodes.TRANSACTION_ABORTABLE);
    expect(await register(producer, [0, 1])).toEqual([0, 0]);
    expect(await produce(producer, 8, { acks: 1 })).toBe(errorCodes.INVALID_REQUIRED_ACKS);
    expect(await produce(producer, 8)).toBe(0);
    expect(await committed()).toEqual({ lastStableOffset: 0, aborted: [] });
    expect((await end(producer, true)).errorCode).toBe(0);
    expect((await end(producer, true)).errorCode, 'repeated').toBe(0);
    expect((await end(producer, false)).errorCode).toBe(errorCodes.INVALID_TXN_STATE);
    expect(await register(producer, [0]), 'waits for the markers of the transaction before').toEqual([0]);
    expect(await committed()).toEqual({ lastStableOffset: 2, aborted: [] });
    expect(await produce(producer, 8, { baseSequence: 1 })).toBe(0);
    expect((await end(producer, false)).errorCode).toBe(0);
    expect(await register(producer, [0])).toEqual([0]);
    expect(await committed()).toEqual({ lastStableOffset: 4, aborted: [2] });
  });

  test('one unknown partition: none is registered', async () => {
    const producer = await init();
    const topics = [
      { name: topic, partitions: [0] },
      { name: 'absent', partitions: [0] },
    ];
    const answer = await call(apis.addPartitionsToTxn, 3, { transactionalId, ...producer, topics });
    expect(answer.topics.map(({ partitions }) => partitions[0]?.errorCode)).toEqual([
      errorCodes.OPERATION_NOT_ATTEMPTED,
      errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
    ]);
    expect((await end(producer, true)).errorCode).toBe(errorCodes.INVALID_TXN_STATE);
  });

  test('another producer with the same id fences the first one, in the words of its version', async () => {
    const producer = await init();
    await register(producer, [0]);
    await produce(producer, 8);
    const successor = await init();
    expect(successor.producerEpoch).toBeGreaterThan(producer.producerEpoch + 1);
    expect(await committed()).toEqual({ lastStableOffset: 2, aborted: [0] });
    expect((await end(producer, true)).errorCode).toBe(errorCodes.PRODUCER_FENCED);
    expect((await end(producer, true, 1)).errorCode).toBe(errorCodes.INVALID_PRODUCER_EPOCH);
    expect(await register(producer, [0], 1)).toEqual([errorCodes.INVALID_PRODUCER_EPOCH]);
    expect((await init(4, producer)).errorCode).toBe(errorCodes.PRODUCER_FENCED);
    expect((await init(3, producer)).errorCode).toBe(errorCodes.INVALID_PRODUCER_EPOCH);
    expect(await produce(producer, 8, { baseSequence: 1 })).toBe(errorCodes.INVALID_PRODUCER_EPOCH);
  });

  test('a transaction that takes too long is aborted', async () => {
    const producer = await init();
    await register(producer, [0]);
    await produce(producer, 8);
    await cluster.sim.runFor(25_000);
    expect(await committed()).toEqual({ lastStableOffset: 2, aborted: [0] });
    expect((await end(producer, true)).errorCode).toBe(errorCodes.PRODUCER_FENCED);
  });

  test('the start time of a transaction is still described after its commit', async () => {
    const describe = async () =>
      (await call(apis.describeTransactions, 0, { transactionalIds: [transactionalId] })).transactionStates[0];
    const producer = await init();
    expect(await describe()).toMatchObject({ transactionStartTimeMs: -1 });
    await register(producer, [0]);
    const transactionStartTimeMs = (await describe())?.transactionStartTimeMs;
    expect(transactionStartTimeMs).toBeGreaterThan(0);
    await end(producer, true);
    await cluster.sim.runFor(1_000);
    expect(await describe()).toMatchObject({ transactionState: 'CompleteCommit', transactionStartTimeMs });
  });
});

test('KIP-890: the first records register their partition, and each transaction has its own epoch', async () => {
  const producer = await init(5);
  expect(await produce(producer, 12)).toBe(0);
  const next = await end(producer, true, 5);
  expect(next).toMatchObject({ errorCode: 0, producerId: producer.producerId, producerEpoch: 1 });
  expect(await end(producer, true, 5), 'a repeated request has the same answer').toMatchObject(next);
  expect(await produce(next, 12)).toBe(0);
  expect((await end(producer, true, 5)).errorCode, 'a late copy').toBe(errorCodes.PRODUCER_FENCED);
  expect(await end(next, false, 5)).toMatchObject({ errorCode: 0, producerEpoch: 2 });
});

test('offsets take effect with the transaction, and consumers wait for it (KIP-447)', async () => {
  const producer = await init();
  const groupId = 'readers';
  expect((await call(apis.addOffsetsToTxn, 3, { transactionalId, ...producer, groupId })).errorCode).toBe(0);
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: 7, committedMetadata: '' }] }];
  const commit = async (member: object): Promise<number | undefined> => {
    const request = { transactionalId, ...producer, groupId, topics, ...member };
    return (await call(apis.txnOffsetCommit, 3, request)).topics[0]?.partitions[0]?.errorCode;
  };
  expect(await commit({ generationId: 3, memberId: 'gone' })).toBe(errorCodes.ILLEGAL_GENERATION);
  expect(await commit({})).toBe(0);
  const offset = async (requireStable: boolean) => {
    const partitions = [{ name: topic, partitionIndexes: [0] }];
    const found = (await call(apis.offsetFetch, 7, { groupId, topics: partitions, requireStable })).topics[0];
    return found?.partitions.map(({ errorCode, committedOffset }) => [errorCode, committedOffset])[0];
  };
  expect(await offset(false)).toEqual([0, -1]);
  expect(await offset(true)).toEqual([errorCodes.UNSTABLE_OFFSET_COMMIT, -1]);
  expect((await end(producer, true)).errorCode).toBe(0);
  await cluster.sim.runFor(1_000);
  expect(await offset(true)).toEqual([0, 7]);
});

test('a producer can abort after the offsets of an earlier member epoch (KIP-848)', async () => {
  // Creates the internal topic.
  await call(apis.findCoordinator, 3, { key: 'g' });
  await cluster.sim.runFor(2_000);
  const joining = { groupId: 'g', memberId: 'a', memberEpoch: 0, rebalanceTimeoutMs: 10_000, topicPartitions: [] };
  const member = await call(apis.consumerGroupHeartbeat, 1, { ...joining, subscribedTopicNames: [topic] });
  expect(member).toMatchObject({ errorCode: 0, memberEpoch: 2 });
  const producer = await init(5);
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: 7, committedMetadata: '' }] }];
  const commit = async (generationId: number): Promise<number | undefined> => {
    const request = { transactionalId, ...producer, groupId: 'g', memberId: 'a', generationId, topics };
    return (await call(apis.txnOffsetCommit, 5, request)).topics[0]?.partitions[0]?.errorCode;
  };
  expect(await commit(1)).toBe(errorCodes.ILLEGAL_GENERATION);
  expect(await commit(2)).toBe(0);
});

test('transactions are listed and described for tools', async () => {
  const producer = await init();
  await register(producer, [1]);
  const all = { stateFilters: [], producerIdFilters: [] };
  const { producerId } = producer;
  expect((await call(apis.listTransactions, 1, all)).transactionStates).toEqual([
    { transactionalId, producerId, transactionState: 'Ongoing' },
  ]);
  expect((await call(apis.listTransactions, 1, { ...all, stateFilters: ['Empty'] })).transactionStates).toEqual([]);
  expect((await call(apis.listTransactions, 1, { ...all, durationFilter: 60_000 })).transactionStates).toEqual([]);
  const { transactionStates } = await call(apis.describeTransactions, 0, { transactionalIds: [transactionalId] });
  expect(transactionStates).toMatchObject([
    { errorCode: 0, transactionState: 'Ongoing', producerId, topics: [{ topic, partitions: [1] }] },
  ]);
});
