import { type ConsumerRecord, type Deserializers, RecordDeserializationError } from '../consumer-record.ts';
import { channels } from '../diagnostics/channels.ts';
import { ConfigError } from '../errors.ts';
import type { ClientLogger } from '../logger.ts';
import type { Lifetime } from '../rules/lifetime.ts';
import { type Content, copyOfContent } from '../rules/own-bytes.ts';
import type { AsyncDeserializer } from '../serialization/serde.ts';
import { messageOf } from '../thrown.ts';
import { ConsumerRecord as ReadRecord } from './read-record.ts';

/**
 * Determines how a record is handled if its key or value cannot be deserialized:
 * - `fail`: `poll` or the iteration throws `RecordDeserializationError`. The position stays at the record, and `seek`
 *   can move past it.
 * - `skip`: the record is skipped and counted.
 * - `raw`: the record is returned with its key and value as bytes, and with the error in `error`.
 */
export type DeserializationPolicy = 'fail' | 'skip' | 'raw';

/** Called for each record that cannot be deserialized. Returns the policy for that record. An error means `fail`. */
export type DeserializationErrorHandler = (
  error: RecordDeserializationError,
) => DeserializationPolicy | PromiseLike<DeserializationPolicy>;

const policyRule = "'fail', 'skip' or 'raw'";

/** Counters since the consumer was created. */
export interface DeserializationCounters {
  /** Records that were skipped because they could not be deserialized. */
  skippedRecords: number;
  /** Records that were returned as bytes because they could not be deserialized. */
  rawRecords: number;
}

/**
 * The first skipped records are logged individually and later records only occasionally, so that they cannot flood the
 * log.
 */
const skipsLogged = 10;
const skipsLoggedEvery = 1_000;

export interface RecordBytes {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
}

type Applied<K, V> = ReturnType<Deserializers<K, V>['apply']>;

const keysOfRawRecords = new WeakMap<RecordDeserializationError, unknown>();

/** A record that is returned as bytes because of its value keeps its place among the records of its key. */
export function orderingKey({ key, error }: ConsumerRecord<unknown, unknown>): unknown {
  return error !== undefined && keysOfRawRecords.has(error) ? keysOfRawRecords.get(error) : key;
}

/** Applies the application's deserializers, and its policy when they fail. */
export class GuardedDeserializers<K, V> implements Deserializers<K, V> {
  readonly #key: AsyncDeserializer<K> | undefined;
  readonly #value: AsyncDeserializer<V> | undefined;
  readonly #onError: DeserializationPolicy | DeserializationErrorHandler;
  readonly #logger: ClientLogger;
  readonly #name: { readonly clientId: string; readonly groupId: string };
  readonly counters: DeserializationCounters = { skippedRecords: 0, rawRecords: 0 };
  readonly #lifetime: Lifetime | undefined;
  #keepsBytes = false;

  constructor(
    parts: { readonly key?: AsyncDeserializer<K> | undefined; readonly value?: AsyncDeserializer<V> | undefined },
    onError: DeserializationPolicy | DeserializationErrorHandler,
    { logger, ...name }: { readonly logger: ClientLogger; readonly clientId: string; readonly groupId: string },
    lifetime?: Lifetime,
  ) {
    this.#lifetime = lifetime;
    this.#name = name;
    this.#key = parts.key;
    this.#value = parts.value;
    this.#onError = onError;
    this.#logger = logger;
    if (typeof onError === 'function' || isPolicy(onError)) return;
    throw new ConfigError(`'onDeserializationError' must be a function, ${policyRule}, not '${String(onError)}'`);
  }

  /** Makes `bytesOf` return the original bytes of all records from now on. Returns whether that is a change. */
  keepBytes(): boolean {
    if (this.#keepsBytes || (this.#key ?? this.#value) === undefined) return false;
    this.#keepsBytes = true;
    return true;
  }

  bytesOf(record: object): RecordBytes | undefined {
    return ReadRecord.originalOf(record);
  }

  /**
   * Returns a function that undoes all later changes to the record, also inside its bytes and objects. Objects cannot
   * be copied in general, so they are deserialized again. If that fails, the result has bytes and a new `error`.
   * Requires `keepBytes`.
   */
  preserve(record: ConsumerRecord<K, V>): () => Promise<ConsumerRecord<K, V>> {
    // Naming the fields is several times faster than spreading the record.
    const { topic, partition, offset, timestamp, timestampType, leaderEpoch, key, value } = record;
    const fields = { topic, partition, offset, timestamp, timestampType, leaderEpoch, key, value };
    const { error: firstError } = record;
    const kept = ReadRecord.originalOf(record);
    const original = kept ?? copyOfContent(record as Content);
    return async () => {
      const raw = { ...fields, ...(firstError && { error: firstError }), ...copyOfContent(original) };
      const content: { key: unknown; value: unknown } = { key: fields.key, value: fields.value };
      for (const [part, deserializer] of [
        ['key', this.#key],
        ['value', this.#value],
      ] as const) {
        try {
          if (typeof fields[part] === 'object') content[part] = await deserialized(kept && deserializer, raw, part);
        } catch (error) {
          return undecodable<K, V>(record, { ...fields, ...copyOfContent(original) }, part, error);
        }
      }
      const restored = Object.isFrozen(record) ? ReadRecord.blankOf(record) : record;
      return Object.assign(restored, raw, content) as ConsumerRecord<K, V>;
    };
  }

  apply(raw: ConsumerRecord): Applied<K, V> {
    if (this.#key === undefined && this.#value === undefined) return raw as unknown as ConsumerRecord<K, V>;
    if (this.#keepsBytes) ReadRecord.keep(raw, copyOfContent(raw));
    let key: unknown;
    try {
      key = deserialized(this.#key, raw, 'key');
    } catch (error) {
      return this.#failed(raw, 'key', error);
    }
    if (!isThenable(key)) return this.#withKey(raw, key);
    return Promise.resolve(key).then(
      (awaited) => this.#withKey(raw, awaited),
      (error: unknown) => this.#failed(raw, 'key', error),
    );
  }

  #withKey(raw: ConsumerRecord, key: unknown): Applied<K, V> {
    let value: unknown;
    try {
      value = deserialized(this.#value, raw, 'value');
    } catch (error) {
      return this.#failed(raw, 'value', error, key);
    }
    if (!isThenable(value)) return this.#completed(raw, key, value);
    return Promise.resolve(value).then(
      (awaited) => this.#completed(raw, key, awaited),
      (error: unknown) => this.#failed(raw, 'value', error, key),
    );
  }

  #completed(raw: ConsumerRecord, key: unknown, value: unknown): ConsumerRecord<K, V> {
    // Changes the record in place, which saves an object per record.
    return Object.assign(raw as ConsumerRecord<never, never>, { key, value }) as ConsumerRecord<K, V>;
  }

  #failed(raw: ConsumerRecord, part: 'key' | 'value', cause: unknown, key?: unknown): Applied<K, V> {
    const unchanged = undecodable<K, V>(raw, raw, part, cause);
    const { error } = unchanged;
    if (this.#lifetime?.onFailure(true) === 'release') throw error;
    if (key !== undefined) keysOfRawRecords.set(error, key);
    const result = typeof this.#onError === 'function' ? this.#onError(error) : this.#onError;
    if (!isThenable(result)) return this.#follow(result, error, unchanged);
    return Promise.resolve(result).then((awaited) => this.#follow(awaited, error, unchanged));
  }

  #follow(
    policy: unknown,
    error: RecordDeserializationError,
    raw: ConsumerRecord<K, V>,
  ): ConsumerRecord<K, V> | undefined {
    if (!isPolicy(policy)) {
      const { topic, partition } = raw;
      const message = `onDeserializationError did not return ${policyRule} for this error: ${error.message}`;
      throw new ConfigError(message, { topic, partition, cause: error });
    }
    if (channels.undecodable.hasSubscribers) channels.undecodable.publish({ ...this.#name, error, policy });
    if (policy === 'fail') throw error;
    if (policy === 'raw') {
      this.counters.rawRecords++;
      return raw;
    }
    const count = ++this.counters.skippedRecords;
    if (count > skipsLogged && count % skipsLoggedEvery !== 0) return undefined;
    const fields = { err: error, topic: raw.topic, partition: raw.partition, offset: String(raw.offset) };
    this.#logger.warn({ ...fields, ...this.counters }, 'skipped a record that cannot be deserialized');
    return undefined;
  }
}

function isPolicy(value: unknown): value is DeserializationPolicy {
  return value === 'fail' || value === 'skip' || value === 'raw';
}

function deserialized(
  deserializer: AsyncDeserializer<unknown> | undefined,
  raw: ConsumerRecord,
  part: 'key' | 'value',
): unknown {
  const bytes = raw[part];
  if (bytes === null || deserializer === undefined) return bytes;
  return deserializer.deserialize(bytes, { topic: raw.topic, part, headers: raw.headers });
}

function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && typeof (value as PromiseLike<unknown> | null)?.then === 'function';
}

/** Returns the record as bytes. It is not that of the error, which an error handler may change to forward it. */
function undecodable<K, V>(
  read: object,
  raw: ConsumerRecord,
  part: 'key' | 'value',
  cause: unknown,
): Required<ConsumerRecord<K, V>> {
  const { topic, partition, offset } = raw;
  const reason = messageOf(cause);
  const message = `the ${part} of the record at offset ${offset} of ${topic}-${partition} cannot be deserialized: ${reason}`;
  const error = new RecordDeserializationError(message, { topic, partition, offset, cause, origin: part, record: raw });
  return Object.assign(ReadRecord.blankOf(read), raw, { error }) as unknown as Required<ConsumerRecord<K, V>>;
}
