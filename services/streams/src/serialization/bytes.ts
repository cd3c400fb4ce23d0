import type { DeserializeContext, Deserializer, SerializeContext, Serializer } from '@naru/client';

/** Serializes a key or value. Null is never passed to the serializer. */
export function toBytes<T>(serializer: Serializer<T>, value: T | null, context: SerializeContext): Buffer | null {
  if (value === null) return null;
  const bytes = serializer.serialize(value, context);
  return bytes === null || Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** Deserializes a key or value. Null is never passed to the deserializer. */
export function fromBytes<T>(
  deserializer: Deserializer<T>,
  bytes: Buffer | null,
  context: DeserializeContext,
): T | null {
  return bytes === null ? null : deserializer.deserialize(bytes, context);
}
