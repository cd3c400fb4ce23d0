import type { DeserializeContext, Deserializer, SerializeContext, Serializer } from '@naru/client';
import type { Awaitable } from '../awaitable.ts';

/** A serde typed by the values that it deserializes. Some serdes, such as `serdes.long()`, also accept other types. */
export type SerdeOf<T> = Deserializer<T> & Serializer<never>;

/** A serializer for a topic. It may return a promise. */
export interface AsyncSerializer<T> {
  /** Returns the bytes of the value; null writes null. */
  serialize(value: T, context: SerializeContext): Awaitable<Uint8Array | null>;
}

/** A deserializer for a topic. It may return a promise. */
export interface AsyncDeserializer<T> {
  /** Returns the value of these bytes. */
  deserialize(bytes: Buffer, context: DeserializeContext): T | Promise<T>;
}

/** A serde for a topic, whose methods may return promises. The serdes of stores must be synchronous. */
export interface AsyncSerdeOf<T> extends AsyncDeserializer<T>, AsyncSerializer<never> {}
