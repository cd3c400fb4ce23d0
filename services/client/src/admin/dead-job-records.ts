import { errorCodes } from '@naru/kafka-protocol';
import { batchesOf, decodeRecords, RecordError } from '@naru/record';
import type { Cluster } from '../cluster/cluster.ts';
import { BatchFetcher, type FetchedBatches } from '../consumer/batch-fetcher.ts';
import { ConsumerRecord } from '../consumer/read-record.ts';
import { KafkaError } from '../errors.ts';
import type { TopicPartition } from '../topic-partition.ts';

const fetchBytes = 65_536;

/** Reads the records at ascending offsets of a partition. The result omits those that are gone or undecodable. */
export async function readRecordsAt(
  cluster: Cluster,
  place: TopicPartition,
  offsets: readonly number[],
  deadlineMs: number,
): Promise<Map<number, ConsumerRecord>> {
  const fetcher = new BatchFetcher(cluster);
  const wanted = new Set(offsets);
  const found = new Map<number, ConsumerRecord>();
  let nextOffset = 0;
  const keepWanted = async ({ records }: FetchedBatches): Promise<void> => {
    for (const { header, bytes } of records.flatMap((chunk) => [...batchesOf(chunk)])) {
      nextOffset = header.lastOffset + 1;
      for (const record of decodeRecords(bytes)) {
        if (!wanted.has(record.offset)) continue;
        const headers = record.headers.map(([name, value]) => [name, copyOf(value)] as const);
        const content = { ...record, key: copyOf(record.key), value: copyOf(record.value), headers };
        found.set(record.offset, new ConsumerRecord(place, content, header));
      }
    }
  };
  for (const offset of offsets) {
    if (offset < nextOffset) continue;
    try {
      await fetcher.read({ ...place, offset, maxBytes: fetchBytes, isReadCommitted: false, deadlineMs }, keepWanted);
    } catch (error) {
      // A job can be dead because its batch cannot be decoded, which must not hide the other jobs.
      const isDeleted = error instanceof KafkaError && error.code === errorCodes.OFFSET_OUT_OF_RANGE;
      if (!isDeleted && !(error instanceof RecordError)) throw error;
    }
  }
  return found;
}

/** The fetcher reuses its buffers. */
function copyOf(bytes: Uint8Array | null): Buffer | null {
  return bytes && Buffer.from(bytes);
}
