import type { ConsumedHeader } from '../consumer-record.ts';

/** Context of a value to serialize. Headers that a serializer adds are written with the record. */
export interface SerializeContext {
  readonly topic: string;
  readonly part: 'key' | 'value';
  readonly headers: [name: string, value: Uint8Array | string | null][];
}

/**
 * Converts keys or values to bytes. Not called for null, which is written as null. Exceptions become a
 * `SerializationError`.
 */
export interface Serializer<T> {
  /** Returns the bytes of the value; null writes null. Throws for a value that cannot be serialized. */
  serialize(value: T, context: SerializeContext): Uint8Array | null;
}

/** Context of the bytes to deserialize. */
export interface DeserializeContext {
  readonly topic: string;
  readonly part: 'key' | 'value';
  readonly headers: readonly ConsumedHeader[];
}

/** Converts bytes to keys or values. Not called for null. Exceptions become a `RecordDeserializationError`. */
export interface Deserializer<T> {
  /** Returns the value of these bytes. Throws when they are invalid. */
  deserialize(bytes: Buffer, context: DeserializeContext): T;
}

/** A deserializer that may return a promise, for example because it consults a schema registry. */
export interface AsyncDeserializer<T> {
  /** Returns the value of these bytes. Throws or rejects when they are invalid. */
  deserialize(bytes: Buffer, context: DeserializeContext): T | PromiseLike<T>;
}

/** A serializer and deserializer in one object. */
export interface Serde<T> extends Serializer<T>, Deserializer<T> {}
