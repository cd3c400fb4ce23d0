import type { DeserializeContext, SerializeContext } from '@naru/client';
import { copyOfBytes, mayShareBytes } from '@naru/client/internal';
import { type Awaitable, isPromise } from '../awaitable.ts';
import { ownBytes } from '../record.ts';
import { type Serialization, takeResult } from './reused-memory.ts';
import type { AsyncDeserializer, AsyncSerializer } from './serde-of.ts';

export interface WriteContext extends SerializeContext {
  /** Tells a serializer that the application itself deserializes the bytes, and expects the same value. */
  readonly isReadBack?: boolean;
  readonly turnIfDue?: Serialization['turnIfDue'];
}

/**
 * Serializes a key or value, and takes the bytes and headers that the serializer may reuse. It never receives null.
 * `fetched` needs no copy, because no serializer has made it.
 */
export function serialized<T>(
  serializer: AsyncSerializer<T>,
  value: T | null,
  context: WriteContext,
  fetched?: Buffer | null,
): Awaitable<Buffer | null> {
  if (value === null) return null;
  if (!mayShareBytes(serializer)) return serializer.serialize(value, context) as Buffer;
  const { headers, turnIfDue } = context;
  const known = headers.map(([, content]) => content);
  const call = (isRepeated: boolean): Awaitable<Uint8Array | null> => {
    const result = serializer.serialize(value, isRepeated ? { ...context, headers: [...headers] } : context);
    if (isPromise(result)) takeHeaders(headers, known);
    return result;
  };
  const take = (bytes: Uint8Array | null): Buffer | null => {
    takeHeaders(headers, known);
    return fetched && bytes === fetched ? fetched : copyOfResult(bytes, context);
  };
  return takeResult(serializer, { call, take, turnIfDue });
}

/** Deserializes a key or value of a topic. Null is never passed to the deserializer. */
export function deserialized<T>(
  deserializer: AsyncDeserializer<T>,
  bytes: Buffer | null,
  context: DeserializeContext,
): Awaitable<T | null> {
  if (bytes === null) return null;
  const value = deserializer.deserialize(bytes, context);
  return value === bytes ? value : ownBytes(value);
}

/** Like `serialized`, for state, which cannot wait for a promise. */
export function toBytes<T>(serializer: AsyncSerializer<T>, value: T | null, context: WriteContext): Buffer | null {
  return synchronous(serialized(serializer, value, context), context);
}

/** Like `deserialized`, for state. It passes a copy, because the bytes may be a cursor or a changelog record. */
export function fromBytes<T>(
  deserializer: AsyncDeserializer<T>,
  bytes: Buffer | null,
  context: DeserializeContext,
): T | null {
  return synchronous(deserialized(deserializer, bytesFor(deserializer, bytes), context), context);
}

/** A deserializer that is not built in may change the bytes, or return them to a function that does. */
export function bytesFor(deserializer: object, bytes: Buffer | null): Buffer | null {
  return mayShareBytes(deserializer) ? copyOfBytes(bytes) : bytes;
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

function takeHeaders(headers: SerializeContext['headers'], known: unknown[]): void {
  for (const [index, [name, content]] of headers.entries()) {
    if (content === known[index]) continue;
    headers[index] = [name, ownBytes(content)];
    known[index] = headers[index][1];
  }
}

function copyOfResult(bytes: Uint8Array | null, { topic, part }: SerializeContext): Buffer | null {
  if (bytes === null || Buffer.isBuffer(bytes)) return copyOfBytes(bytes);
  if (ArrayBuffer.isView(bytes)) return copyOfBytes(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength));
  const found = bytes === undefined ? 'undefined' : `a value of type ${typeof bytes}`;
  throw new TypeError(`the ${part} serializer of ${topic} returned ${found}: it must return a Uint8Array or null`);
}
