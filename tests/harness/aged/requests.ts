// The requests that create and read state. Those that create it make one attempt, so that callers can see refusals.
import { apis } from '@naru/kafka-protocol';
import { BatchBuilder, batchesOf, decodeRecords } from '@naru/record';
import { mebibyte, range } from '../expensive-requests.ts';
import { retry, type Wire } from './wire.ts';

export function batchOf(values: readonly string[], timestampMs = Date.now(), producerId?: number): Uint8Array {
  const producer = producerId === undefined ? {} : { producerId, producerEpoch: 0, baseSequence: 0 };
  const builder = new BatchBuilder({ capacityBytes: 256, ...producer });
  for (const value of values) builder.append(null, Buffer.from(value), timestampMs);
  return builder.close();
}

/** Writes the batch to every partition of a topic. */
export async function produce(wire: Wire, name: string, records: Uint8Array): Promise<void> {
  const leaders = await wire.leaders(name);
  const byLeader = Map.groupBy(leaders.keys(), (index) => leaders[index] as number);
  await Promise.all(
    [...byLeader].map(([port, indexes]) => {
      const topics = [{ name, partitions: indexes.map((index) => ({ index, records })) }];
      return wire.call(port, apis.produce, 9, { acks: -1, timeoutMs: 30_000, topics });
    }),
  );
}

export async function initProducer(
  wire: Wire,
  transactionalId: string | null = null,
  transactionTimeoutMs = 60_000,
): Promise<number> {
  const port = transactionalId === null ? wire.any() : await wire.coordinator('transaction', transactionalId);
  return (await wire.call(port, apis.initProducerId, 4, { transactionalId, transactionTimeoutMs })).producerId;
}

export interface Offsets {
  readonly topics: readonly string[];
  readonly partitions: readonly number[];
  readonly offset?: number;
  readonly metadata?: string;
}

export async function commit(wire: Wire, groupId: string, offsets: Offsets): Promise<void> {
  const { offset: committedOffset = 0, metadata: committedMetadata = '' } = offsets;
  const partitions = offsets.partitions.map((partitionIndex) => ({
    partitionIndex,
    committedOffset,
    committedMetadata,
  }));
  const topics = offsets.topics.map((name) => ({ name, partitions }));
  await wire.call(await wire.coordinator('group', groupId), apis.offsetCommit, 8, { groupId, topics });
}

/** Sends one request to each coordinator. */
export function fetchOffsets(wire: Wire, ids: readonly string[]) {
  return retry(async () => {
    const calls = [...(await wire.byCoordinator('group', ids))].map(([port, own]) =>
      wire.call(port, apis.offsetFetch, 8, { groups: own.map((groupId) => ({ groupId, topics: null })) }),
    );
    return (await Promise.all(calls)).flatMap(({ groups }) => groups);
  });
}

/** Returns the distinct values of each partition. */
export async function readValues(wire: Wire, topic: string): Promise<Set<string>[]> {
  const read = async (partition: number): Promise<Set<string>> => {
    const values = new Set<string>();
    const port = (await wire.leaders(topic))[partition] as number;
    // Unlike a fetch, this fails until a new leader knows its high watermark.
    const latest = { topics: [{ name: topic, partitions: [{ partitionIndex: partition, timestamp: -1 }] }] };
    const end = (await wire.call(port, apis.listOffsets, 7, latest)).topics[0]?.partitions[0]?.offset ?? 0;
    for (let fetchOffset = 0; fetchOffset < end; ) {
      const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: mebibyte }] }];
      const response = await wire.call(port, apis.fetch, 11, { maxWaitMs: 500, minBytes: 1, topics });
      for (const { bytes } of batchesOf(response.topics[0]?.partitions[0]?.records ?? new Uint8Array())) {
        for (const { offset, value } of decodeRecords(bytes)) {
          values.add(Buffer.from(value ?? []).toString());
          fetchOffset = offset + 1;
        }
      }
    }
    return values;
  };
  return Promise.all(range((await wire.leaders(topic)).length).map((partition) => retry(() => read(partition))));
}
