import { apis, errorCodes } from '@naru/kafka-protocol';
import { encodeBatch, readBatchHeader } from '@naru/record';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { batch, call, cluster, fetch, idOf, peer, produce, start, topic } from './wire-world.ts';

beforeEach(() => start());
afterEach(() => {
  vi.restoreAllMocks();
  expect(cluster.failures).toEqual([]);
});

test('KIP-74: only the first partition with records may exceed the response limit', async () => {
  for (const partition of [0, 1]) await produce(batch(100), 8, { partition });
  const { sizeBytes } = readBatchHeader(batch(100));
  const read = async (maxBytes: number, order = [0, 1]) => {
    const partitions = order.map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 100_000 }));
    const answer = await fetch(0, 11, { maxBytes, topics: [{ topic, topicId: idOf(topic), partitions }] });
    const found = answer.topics[0]?.partitions ?? [];
    return order.map((partition) => found.find((one) => one.partition === partition)?.records?.length);
  };
  expect(await read(sizeBytes + 100)).toEqual([sizeBytes, 0]);
  expect(await read(sizeBytes + 100, [1, 0])).toEqual([sizeBytes, 0]);
  expect(await read(1)).toEqual([sizeBytes, 0]);
  expect(await read(2 * sizeBytes)).toEqual([sizeBytes, sizeBytes]);
});

test('KIP-207: while the latest offset is unknown, old versions of ListOffsets get an error code that they know', async () => {
  const found = cluster.broker(cluster.leaderOf(topic, 0) as number).replicas.find(topic, '', 0);
  if (found.kind !== 'partition') throw new Error(found.kind);
  vi.spyOn(found.partition.state, 'knowsLatestOffset', 'get').mockReturnValue(false);
  const codeOf = async (version: number) => {
    const topics = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: -1 }] }];
    return (await call(apis.listOffsets, version, { topics }, peer)).topics[0]?.partitions[0]?.errorCode;
  };
  expect([await codeOf(1), await codeOf(4)]).toEqual(Array(2).fill(errorCodes.LEADER_NOT_AVAILABLE));
  expect(await codeOf(5)).toBe(errorCodes.OFFSET_NOT_AVAILABLE);
});

test('isolation_level 1: Fetch names the aborted transactions, and ListOffsets ends at the last stable offset', async () => {
  const found = cluster.broker(cluster.leaderOf(topic, 0) as number).replicas.find(topic, '', 0);
  if (found.kind !== 'partition') throw new Error(found.kind);
  const { partition } = found;
  for (const producerId of [7, 8]) {
    const records = [{ key: null, value: null, timestampMs: 1_000 }];
    const first = encodeBatch({ producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true, records });
    expect(partition.append(first, true, partition.prepareVerification(first)).kind).toBe('appended');
  }
  partition.appendMarkers([{ producerId: 7, producerEpoch: 0, outcome: 'abort', coordinatorEpoch: 0 }]);
  await cluster.sim.runUntil(() => partition.highWatermark === 3);
  const read = async (isolationLevel: number) => {
    const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 100_000 }];
    const answer = await fetch(0, 11, { isolationLevel, topics: [{ topic, topicId: idOf(topic), partitions }] });
    const listed = { isolationLevel, topics: [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: -1 }] }] };
    const { topics } = await call(apis.listOffsets, 5, listed, peer);
    return [answer.topics[0]?.partitions[0], topics[0]?.partitions[0]?.offset];
  };
  const ends = { highWatermark: 3, lastStableOffset: 1 };
  expect(await read(0)).toMatchObject([{ ...ends, abortedTransactions: null }, 3]);
  expect(await read(1)).toMatchObject([{ ...ends, abortedTransactions: [{ producerId: 7, firstOffset: 0 }] }, 1]);
});
