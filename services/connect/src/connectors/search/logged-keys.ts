import type { ConsumerRecord, TopicPartition } from '@naru/client';
import type { KeyedContext } from '../../api/keyed-sink.ts';
import type { SinkRecord } from '../../api/record.ts';
import { Cursor, consumerSettings } from '../cursor.ts';
import { keyBytes } from '../key-bytes.ts';

export const keyAt = (offset: bigint, { key }: SinkRecord): string => `${offset} ${keyBytes(key)?.toString('base64')}`;

/** Returns `keyAt` for the records at these offsets, with the keys that the transforms give them. */
export async function keysAt(
  { client, decode }: KeyedContext<unknown>,
  partition: TopicPartition,
  offsets: readonly bigint[],
  end: bigint,
): Promise<Set<string>> {
  const raws: ConsumerRecord[] = [];
  const consumer = client.consumer({ ...consumerSettings, 'isolation.level': 'read_uncommitted' });
  try {
    const cursor = new Cursor(consumer, partition, end);
    for (const offset of [...new Set(offsets)].filter((one) => one < end).sort((a, b) => Number(a - b))) {
      cursor.rewind(offset);
      const raw = await cursor.peek();
      if (raw?.offset === offset) raws.push(raw);
    }
  } finally {
    await consumer.close();
  }
  return new Set((await decode?.(raws))?.map((record) => keyAt(record.origin.offset, record)));
}
