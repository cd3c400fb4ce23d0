import { apis, errorCodes } from '@naru/kafka-protocol';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { batch, call, cluster, idOf, peer, produce, start, topic } from './wire-world.ts';

beforeEach(() => start());
afterEach(() => expect(cluster.failures).toEqual([]));

/** A batch of an idempotent producer that starts with this sequence number. */
const from = (baseSequence: number, count = 1, producerId = 7) =>
  batch(count, { producer: { producerId, producerEpoch: 0, baseSequence } });

test('KIP-360: a producer continues its sequence numbers after its topic was deleted and recreated', async () => {
  expect(await produce(from(0, 5))).toMatchObject({ errorCode: errorCodes.NONE, baseOffset: 0 });
  await call(apis.deleteTopics, 5, { topicNames: [topic], timeoutMs: 5_000 });
  await cluster.createTopic(topic, 1, 1);
  await cluster.untilLed(topic, 0);
  expect(await produce(from(5, 2))).toMatchObject({ errorCode: errorCodes.NONE, baseOffset: 0 });
  expect(await produce(from(7))).toMatchObject({ errorCode: errorCodes.NONE, baseOffset: 2 });
  expect(await produce(from(5, 2)), 'duplicate').toMatchObject({ errorCode: errorCodes.NONE, baseOffset: 0 });
});

test('row 40: batches that overtake the first one wait for it, and all are appended in order', async () => {
  const topics = (records: Uint8Array) => [{ name: topic, topicId: idOf(topic), partitions: [{ index: 0, records }] }];
  const send = (records: Uint8Array) =>
    peer.send(apis.produce, 8, { acks: -1, timeoutMs: 1_000, topics: topics(records) });
  const [second, third, first] = [send(from(1)), send(from(2)), send(from(0))];
  await cluster.sim.runUntil(() => [first, second, third].every((id) => peer.answered.includes(id)));
  const offsets = [first, second, third].map(
    (id) => peer.response(apis.produce, 8, id)?.topics[0]?.partitions[0]?.baseOffset,
  );
  expect(offsets).toEqual([0, 1, 2]);
});

test('row 40: a batch that arrives after its successors is rejected, not treated as a duplicate', async () => {
  expect(await produce(from(4))).toMatchObject({ errorCode: errorCodes.NONE, baseOffset: 0 });
  expect((await produce(from(3)))?.errorCode).toBe(errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER);
  expect(await produce(from(5))).toMatchObject({ errorCode: errorCodes.NONE, baseOffset: 1 });
});

test('an error response has the log start offset, which shows clients whether they may start a new epoch', async () => {
  await produce(from(0, 5));
  const partitions = [{ partitionIndex: 0, offset: 3 }];
  await call(apis.deleteRecords, 2, { topics: [{ name: topic, partitions }], timeoutMs: 1_000 });
  const corrupt = from(5);
  corrupt[70] = (corrupt[70] as number) ^ 1;
  expect(await produce(from(9))).toMatchObject({
    errorCode: errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER,
    logStartOffset: 3,
  });
  expect(await produce(corrupt)).toMatchObject({ errorCode: errorCodes.CORRUPT_MESSAGE, logStartOffset: 3 });
});
