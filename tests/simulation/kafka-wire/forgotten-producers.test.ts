import { apis, errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { beforeEach, describe, expect, test } from 'vitest';
import { call, fetch, peer, start, topic } from './wire-world.ts';

const transactionalId = 'shop';
let producer: { readonly producerId: number; readonly producerEpoch: number };

function requestOf(baseSequence: number) {
  const builder = new BatchBuilder({ ...producer, baseSequence, isTransactional: true });
  builder.append(null, Buffer.from('v'), 1);
  const topics = [{ name: topic, partitions: [{ index: 0, records: Buffer.from(builder.close()) }] }];
  return { transactionalId, acks: -1, timeoutMs: 2_000, topics };
}

async function produce(baseSequence: number, version: number): Promise<number | undefined> {
  return (await call(apis.produce, version, requestOf(baseSequence))).topics[0]?.partitions[0]?.errorCode;
}

beforeEach(async () => {
  await start();
  await call(apis.findCoordinator, 4, { keyType: 1, coordinatorKeys: [transactionalId] });
  producer = await call(apis.initProducerId, 4, { transactionalId, transactionTimeoutMs: 60_000 });
});

/** The topic was recreated, or the producer was idle for too long. The producer's sequence numbers continue. */
describe('records of a transaction whose producer the log has forgotten', () => {
  const registered = [{ name: topic, partitions: [0] }];

  test('begin at any sequence number, if the client has registered the partition (KIP-360)', async () => {
    await call(apis.addPartitionsToTxn, 3, { transactionalId, ...producer, topics: registered });
    const second = peer.send(apis.produce, 8, requestOf(7));
    expect(await produce(8, 8)).toBe(0);
    expect(peer.response(apis.produce, 8, second)?.topics[0]?.partitions[0]).toMatchObject({ errorCode: 0 });
    expect((await call(apis.endTxn, 3, { transactionalId, ...producer, committed: true })).errorCode).toBe(0);
    await call(apis.addPartitionsToTxn, 3, { transactionalId, ...producer, topics: registered });
    const read = (await fetch(0, 11, { isolationLevel: 1 })).topics[0]?.partitions[0];
    expect(read).toMatchObject({ lastStableOffset: 3, abortedTransactions: [] });
  });

  test('begin at 0, if each transaction has an epoch of its own (KIP-890)', async () => {
    expect(await produce(6, 12)).toBe(errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER);
    expect(await produce(0, 12)).toBe(0);
  });

  test('wait for a record that they have overtaken', async () => {
    const overtaking = peer.send(apis.produce, 12, requestOf(1));
    expect(await produce(0, 12)).toBe(0);
    expect(await produce(2, 12)).toBe(0);
    expect(peer.response(apis.produce, 12, overtaking)?.topics[0]?.partitions[0]).toMatchObject({ errorCode: 0 });
  });
});
