import type { DeserializeContext, SerializeContext } from '@naru/client';
import { type Awaitable, andThen, isPromise } from '../awaitable.ts';
import type { AsyncDeserializer, AsyncSerializer } from './serde-of.ts';

/** `isReadBack` tells a serializer that the application itself deserializes the bytes, and expects the same value. */
export type WriteContext = SerializeContext & { readonly isReadBack?: boolean };

/** Serializes a key or value for a topic. Null is never passed to the serializer. */
export function serialized<T>(
  serializer: AsyncSerializer<T>,
  value: T | null,
  context: WriteContext,
): Awaitable<Buffer | null> {
  if (value === null) return null;
  const bytes = serializer.serialize(value, context);
  return Buffer.isBuffer(bytes) ? bytes : andThen(bytes, (result) => asBuffer(result, context));
}

/** Deserializes a key or value of a topic. Null is never passed to the deserializer. */
export function deserialized<T>(
  deserializer: AsyncDeserializer<T>,
  bytes: Buffer | null,
  context: DeserializeContext,
): Awaitable<T | null> {
  return bytes === null ? null : deserializer.deserialize(bytes, context);
}

/** Like `serialized`, for state, which cannot wait for a promise. */
export function toBytes<T>(serializer: AsyncSerializer<T>, value: T | null, context: WriteContext): Buffer | null {
  return synchronous(serialized(serializer, value, context), context);
}

/** Like `deserialized`, for state, which cannot wait for a promise. */
export function fromBytes<T>(
  deserializer: AsyncDeserializer<T>,
  bytes: Buffer | null,
  context: DeserializeContext,
): T | null {
  return synchronous(deserialized(deserializer, bytes, context), context);
}

/** Explains how to avoid an asynchronous serde in a store. */
export function synchronousSerdeHint(part: 'key' | 'value'): string {
  return (
    `stores need synchronous serdes. Pass one, such as serdes.json(), as the option '${part}' of the operator that ` +
    'has the store. For a table, use stream(…).toTable(…)'
  );
}

function synchronous<T>(result: Awaitable<T>, { topic, part }: Omit<DeserializeContext, 'headers'>): T {
  if (!isPromise(result)) return result;
  result.then(undefined, () => {});
  throw new TypeError(`the ${part} serde of ${topic} returned a promise, but ${synchronousSerdeHint(part)}`);
}

function asBuffer(bytes: Uint8Array | null, { topic, part }: SerializeContext): Buffer | null {
  if (bytes === null) return null;
  if (ArrayBuffer.isView(bytes)) return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const found = bytes === undefined ? 'undefined' : `a value of type ${typeof bytes}`;
  throw new TypeError(`the ${part} serializer of ${topic} returned ${found}: it must return a Uint8Array or null`);
}
