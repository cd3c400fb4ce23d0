import type { Admin } from '@naru/client';
import { existingTopics } from './flow.ts';

/** Creates a compacted topic with one partition. An existing topic needs no permission to create it. */
export async function ensureInternalTopic(admin: Admin, name: string, replicationFactor: number): Promise<void> {
  if ((await existingTopics(admin, [name])).size > 0) return;
  // Readers start at the beginning, and the active segment is never compacted.
  const configs = { 'cleanup.policy': 'compact', 'segment.bytes': 16 << 20 };
  await admin.createTopics([{ name, partitions: 1, replicationFactor, configs }], { ifNotExists: true }).orThrow();
}

/** Encodes a key of MirrorMaker 2. A string is Kafka's STRING, a number an INT32 and a bigint an INT64. */
export function encodeKey(...fields: (string | number | bigint)[]): Buffer {
  return Buffer.concat(
    fields.flatMap((field) => {
      const fixed = Buffer.alloc(8);
      if (typeof field === 'bigint') return [fixed.subarray(0, fixed.writeBigInt64BE(field))];
      if (typeof field === 'number') return [fixed.subarray(0, fixed.writeInt32BE(field))];
      return [fixed.subarray(0, fixed.writeInt16BE(Buffer.byteLength(field))), Buffer.from(field)];
    }),
  );
}

/** Encodes a value of MirrorMaker 2, which starts with the version 0 as an INT16. */
export function encodeValue(...fields: Parameters<typeof encodeKey>): Buffer {
  return Buffer.concat([Buffer.alloc(2), encodeKey(...fields)]);
}
