import { apis, errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { beforeEach, expect, test } from 'vitest';
import { call, cluster, fetch, start, topic } from './wire-world.ts';

// WriteTxnMarkers, which Kafka's admin clients use to abort transactions that are unknown to every coordinator.

const transactionalId = 'shop';
let producer: { readonly producerId: number; readonly producerEpoch: number };

beforeEach(async () => {
  await start();
  await call(apis.findCoordinator, 4, { keyType: 1, coordinatorKeys: [transactionalId] });
  producer = await call(apis.initProducerId, 5, { transactionalId, transactionTimeoutMs: 60_000 });
});

/** Sends one record, which begins a transaction or continues it. */
async function produce(baseSequence = 0, by = producer): Promise<number | undefined> {
  const builder = new BatchBuilder({ ...by, baseSequence, isTransactional: true });
  builder.append(null, Buffer.from('v'), 1);
  const topics = [{ name: topic, partitions: [{ index: 0, records: Buffer.from(builder.close()) }] }];
  const answer = await call(apis.produce, 12, { transactionalId, acks: -1, timeoutMs: 2_000, topics });
  return answer.topics[0]?.partitions[0]?.errorCode;
}

interface Marker {
  readonly producerEpoch?: number;
  readonly coordinatorEpoch?: number;
  readonly transactionResult?: boolean;
  readonly transactionVersion?: number;
}

async function write(fields: Marker = {}, partitionIndexes = [0], version = 2): Promise<readonly number[]> {
  const topics = [{ name: topic, partitionIndexes }];
  const marker = { ...producer, transactionResult: false, coordinatorEpoch: 0, topics, ...fields };
  const { markers } = await call(apis.writeTxnMarkers, version, { markers: [marker] });
  expect(markers.map(({ producerId }) => producerId)).toEqual([producer.producerId]);
  return markers.flatMap((one) => one.topics.flatMap((of) => of.partitions.map(({ errorCode }) => errorCode)));
}

async function stable() {
  const one = (await fetch(0, 11, { isolationLevel: 1 })).topics[0]?.partitions[0];
  return [one?.lastStableOffset, one?.abortedTransactions?.map(({ firstOffset }) => firstOffset)];
}

async function openTransactions() {
  const { topics } = await call(apis.describeProducers, 0, { topics: [{ name: topic, partitionIndexes: [0] }] });
  return topics[0]?.partitions[0]?.activeProducers.map(({ currentTxnStartOffset }) => currentTxnStartOffset);
}

test.each([1, 2])('version %i ends a transaction in a partition, so that consumers continue', async (version) => {
  expect(await produce()).toBe(0);
  expect(await stable()).toEqual([0, []]);
  expect(await openTransactions()).toEqual([0]);
  expect(await write({}, [0, 7], version)).toEqual([0, errorCodes.UNKNOWN_TOPIC_OR_PARTITION]);
  expect(await openTransactions()).toEqual([-1]);
  expect(await stable()).toEqual([2, [0]]);
  expect(await write(), 'repeated').toEqual([0]);
  expect(await stable()).toEqual([3, [0]]);
});

test('markers of a wrong epoch are rejected and end nothing', async () => {
  expect(await produce()).toBe(0);
  const end = { transactionalId, ...producer, committed: true };
  const next = await call(apis.endTxn, 5, end);
  await cluster.sim.runFor(1_000);
  expect(await produce(0, next)).toBe(0);
  expect(await write(), 'of the transaction before').toEqual([errorCodes.INVALID_PRODUCER_EPOCH]);
  const { producerEpoch } = next;
  expect(await write({ producerEpoch, coordinatorEpoch: -1 })).toEqual([errorCodes.TRANSACTION_COORDINATOR_FENCED]);
  expect(await write({ producerEpoch, coordinatorEpoch: 9 }), 'of no coordinator').toEqual([
    errorCodes.INVALID_REQUEST,
  ]);
  expect(await write({ producerEpoch, transactionVersion: 2 }), 'a late copy').toEqual([
    errorCodes.INVALID_PRODUCER_EPOCH,
  ]);
  expect(await stable()).toEqual([2, []]);
  expect(await write({ producerEpoch, transactionResult: true })).toEqual([0]);
  expect(await stable()).toEqual([4, []]);
});

test('the coordinator still writes its own markers afterwards', async () => {
  expect(await produce()).toBe(0);
  expect(await write()).toEqual([0]);
  const next = await call(apis.endTxn, 5, { transactionalId, ...producer, committed: false });
  expect(next.errorCode).toBe(0);
  expect(await produce(0, next)).toBe(0);
  expect((await call(apis.endTxn, 5, { transactionalId, ...next, committed: true })).errorCode).toBe(0);
  await cluster.sim.runFor(1_000);
  expect(await stable()).toEqual([5, [0]]);
});
