import { closest } from '@naru/config';
import type { HeaderEntry } from '@naru/record';
import { KafkaError, SerializationError } from '../errors.ts';
import type { HeadersInput, HeaderValue, ProducerRecord } from '../producer-record.ts';
import { copyOfBytes, mayShareBytes } from '../rules/own-bytes.ts';
import { halfOfPair } from '../serialization/exact-text.ts';
import { isNothing } from '../serialization/only-null.ts';
import type { SerializeContext, Serializer } from '../serialization/serde.ts';
import { catchIfPromise, messageOf } from '../thrown.ts';

export interface EncodedRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly HeaderEntry[];
}

/** Shared by all records, so it must not be changed. */
const noHeaders: readonly HeaderEntry[] = Object.freeze([]);

/** Serializes records, with the application's serializers if there are any. Throws `SerializationError`. */
export class RecordEncoder<K, V> {
  readonly #key: Serializer<K> | undefined;
  readonly #value: Serializer<V> | undefined;
  /** The serializer of values may write into the scratch buffer that holds the key. */
  readonly #mustCopyKey: boolean;

  constructor(key: Serializer<K> | undefined, value: Serializer<V> | undefined) {
    this.#key = key;
    this.#value = value;
    this.#mustCopyKey = mayShareBytes(key) && mayShareBytes(value);
  }

  encode(record: ProducerRecord<K, V>): EncodedRecord {
    if (typeof record !== 'object' || record === null) throw notOneRecord();
    const { topic } = record;
    if (record.value === undefined) this.#onMissingValue(record);
    if (record.headers !== undefined && (typeof record.headers !== 'object' || record.headers === null)) {
      throw noHeadersError(topic);
    }
    if (this.#key === undefined && this.#value === undefined) {
      const key = plain('key', record.key, topic);
      const value = plain('value', record.value, topic);
      return { key, value, headers: record.headers === undefined ? noHeaders : encodeHeaders(record.headers, topic) };
    }
    // A separate list, to which serializers can add headers regardless of the form that the application passed.
    const headers = headerList(record.headers);
    let key = serialized(this.#key, 'key', record.key, { topic, part: 'key', headers });
    if (this.#mustCopyKey) key = copyOfBytes(key);
    const value = serialized(this.#value, 'value', record.value, { topic, part: 'value', headers });
    return { key, value, headers: headers.length === 0 ? noHeaders : encodeHeaders(headers, topic) };
  }

  /** Null deletes the key in a compacted topic, so a typing error must not be written as null. */
  #onMissingValue(record: ProducerRecord<K, V>): void {
    if (Array.isArray(record)) throw notOneRecord();
    const { topic } = record;
    if (typeof topic !== 'string') throw new SerializationError('a record needs a topic');
    if ('messages' in record) {
      throw new SerializationError('a record has a value, not messages; sendMany takes a list of records', { topic });
    }
    const typo = Object.keys(record).find((name) => !properties.has(name) && closest(name, ['value']) !== undefined);
    if (typo !== undefined) {
      const message = `a record has no '${typo}'; did you mean 'value'? (value: null deletes a key)`;
      throw new SerializationError(message, { topic });
    }
    if (isNothing(this.#value)) return;
    const message = "a record needs a value, not undefined; set 'value: null' to delete its key in a compacted topic";
    throw new SerializationError(message, { topic });
  }
}

function notOneRecord(): SerializationError {
  return new SerializationError("send takes one record, { topic: 'orders', key, value }; sendMany takes a list");
}

/** The properties of a `ProducerRecord`. */
const properties = new Set(['topic', 'partition', 'key', 'value', 'timestamp', 'headers']);

function serialized<T>(
  serializer: Serializer<T> | undefined,
  part: string,
  value: T | null | undefined,
  context: SerializeContext,
): Uint8Array | null {
  if (serializer === undefined) return plain(part, value, context.topic);
  if (value === null || value === undefined) return null;
  const { topic } = context;
  let bytes: Uint8Array | null;
  try {
    bytes = serializer.serialize(value, context);
  } catch (error) {
    if (error instanceof KafkaError) throw error;
    throw new SerializationError(`the ${part} cannot be serialized: ${messageOf(error)}`, { topic, cause: error });
  }
  if (bytes === null || bytes instanceof Uint8Array) return bytes;
  const returned: unknown = bytes;
  if (!catchIfPromise(returned)) {
    throw new SerializationError(`the serializer of the ${part} returned a ${typeof returned}, not bytes`, { topic });
  }
  const fix = 'serializers must be synchronous, so await the encoding first and send its bytes';
  throw new SerializationError(`the serializer of the ${part} returned a promise, not bytes; ${fix}`, { topic });
}

/** Without a serializer, bytes are written unchanged and text as UTF-8. */
function plain(part: string, value: unknown, topic: string): Uint8Array | null {
  if (value === null || value === undefined) return null;
  if (typeof value === 'string') {
    if (value.isWellFormed()) return Buffer.from(value);
    throw new SerializationError(`the ${part} has ${halfOfPair}`, { topic });
  }
  if (value instanceof Uint8Array) return value;
  const wanted = `${part} must be text or bytes, or needs a serializer`;
  throw new SerializationError(`${typeof value === 'object' ? 'an' : 'a'} ${typeof value} as ${wanted}`, { topic });
}

function headerList(headers: HeadersInput | undefined): [name: string, value: Uint8Array | string | null][] {
  if (headers === undefined) return [];
  return pairsOf(headers).map(([name, value]) => [name, value]);
}

/** As in KafkaJS, a name with several values may have a list. */
function pairsOf(headers: HeadersInput): readonly (readonly [name: string, value: HeaderValue])[] {
  if (Array.isArray(headers)) return headers;
  const entries = Symbol.iterator in headers ? [...headers] : Object.entries(headers);
  return entries.flatMap((entry) =>
    Array.isArray(entry?.[1])
      ? entry[1].map((one): [string, HeaderValue] => [entry[0], one])
      : [entry as readonly [string, HeaderValue]],
  );
}

function encodeHeaders(headers: HeadersInput, topic: string): HeaderEntry[] {
  return pairsOf(headers).map((entry) => {
    if (!Array.isArray(entry) || typeof entry[0] !== 'string') {
      throw noHeadersError(topic);
    }
    const [name, value] = entry;
    // A header often holds a message that was cut at any place, and must not keep a dead letter from being written.
    return [
      name,
      typeof value === 'string' ? Buffer.from(value) : plain(`value of the header '${name}'`, value, topic),
    ];
  });
}

function noHeadersError(topic: string): SerializationError {
  return new SerializationError('headers are a list of [name, value] pairs or an object', { topic });
}
