import type { Client, TopicPartition } from '@naru/client';
import { Cursor, consumerSettings } from '../cursor.ts';

/** Returns the keys at these offsets in base64. An offset without a record or without a key is missing. */
export async function keysAt(
  client: Client,
  partition: TopicPartition,
  offsets: readonly bigint[],
  end: bigint,
): Promise<Map<bigint, string>> {
  const keys = new Map<bigint, string>();
  const consumer = client.consumer({ ...consumerSettings, 'isolation.level': 'read_uncommitted' });
  try {
    const cursor = new Cursor(consumer, partition, end);
    for (const offset of [...new Set(offsets)].filter((one) => one < end).sort((a, b) => Number(a - b))) {
      cursor.rewind(offset);
      const record = await cursor.peek();
      if (record?.offset === offset && record.key !== null)
        keys.set(offset, Buffer.from(record.key).toString('base64'));
    }
    return keys;
  } finally {
    await consumer.close();
  }
}
