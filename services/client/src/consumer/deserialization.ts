import { channels } from '../diagnostics/channels.ts';
import type { ClientLogger } from '../logger.ts';
import type { AsyncDeserializer } from '../serialization/serde.ts';
import { type ConsumerRecord, type Deserializers, RecordDeserializationError } from './consumer-record.ts';

/**
 * Determines how a record is handled if its key or value cannot be deserialized:
 * - `fail`: `poll` or the iteration throws `RecordDeserializationError`. The position stays at the record, and `seek`
 *   can move past it.
 * - `skip`: the record is skipped and counted.
 * - `raw`: the record is returned with its key and value as bytes, and with the error in `error`.
 */
export type DeserializationPolicy = 'fail' | 'skip' | 'raw';

/** Called for each record that cannot be deserialized. Returns the policy for that record, and must not throw. */
export type DeserializationErrorHandler = (error: RecordDeserializationError) => DeserializationPolicy;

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

/** Applies the application's deserializers, and its policy when they fail. */
export class GuardedDeserializers<K, V> implements Deserializers<K, V> {
  readonly #key: AsyncDeserializer<K> | undefined;
  readonly #value: AsyncDeserializer<V> | undefined;
  readonly #onError: DeserializationPolicy | DeserializationErrorHandler;
  readonly #logger: ClientLogger;
  readonly #name: { readonly clientId: string; readonly groupId: string };
  readonly counters: DeserializationCounters = { skippedRecords: 0, rawRecords: 0 };
  /**
   * The bytes of the records returned since `keepBytes`. They are kept as long as the application references the
   * records.
   */
  #bytes: WeakMap<object, RecordBytes> | undefined;

  constructor(
    parts: { readonly key?: AsyncDeserializer<K> | undefined; readonly value?: AsyncDeserializer<V> | undefined },
    onError: DeserializationPolicy | DeserializationErrorHandler,
    { logger, ...name }: { readonly logger: ClientLogger; readonly clientId: string; readonly groupId: string },
  ) {
    this.#name = name;
    this.#key = parts.key;
    this.#value = parts.value;
    this.#onError = onError;
    this.#logger = logger;
  }

  /** Makes `bytesOf` return the original bytes of all records from now on, so that they can be written unchanged. */
  keepBytes(): void {
    this.#bytes ??= new WeakMap();
  }

  bytesOf(record: object): RecordBytes | undefined {
    return this.#bytes?.get(record);
  }

  apply(raw: ConsumerRecord): Applied<K, V> {
    if (this.#key === undefined && this.#value === undefined) return raw as unknown as ConsumerRecord<K, V>;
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
      return this.#failed(raw, 'value', error);
    }
    if (!isThenable(value)) return this.#completed(raw, key, value);
    return Promise.resolve(value).then(
      (awaited) => this.#completed(raw, key, awaited),
      (error: unknown) => this.#failed(raw, 'value', error),
    );
  }

  #completed(raw: ConsumerRecord, key: unknown, value: unknown): ConsumerRecord<K, V> {
    this.#bytes?.set(raw, { key: raw.key, value: raw.value });
    // Changes the record in place, which saves an object per record.
    return Object.assign(raw as ConsumerRecord<never, never>, { key, value }) as ConsumerRecord<K, V>;
  }

  #failed(raw: ConsumerRecord, part: 'key' | 'value', cause: unknown): ConsumerRecord<K, V> | undefined {
    const { topic, partition, offset } = raw;
    const reason = cause instanceof Error ? cause.message : String(cause);
    const message = `the ${part} of the record at offset ${offset} of ${topic}-${partition} cannot be deserialized: ${reason}`;
    const error = new RecordDeserializationError(message, {
      topic,
      partition,
      offset,
      cause,
      origin: part,
      record: raw,
    });
    const policy = typeof this.#onError === 'function' ? this.#onError(error) : this.#onError;
    if (channels.undecodable.hasSubscribers) channels.undecodable.publish({ ...this.#name, error, policy });
    switch (policy) {
      case 'fail':
        throw error;
      case 'skip':
        this.counters.skippedRecords++;
        if (this.counters.skippedRecords <= skipsLogged || this.counters.skippedRecords % skipsLoggedEvery === 0)
          this.#logger.warn(
            { err: error, topic, partition, offset: String(offset), ...this.counters },
            'skipped a record that cannot be deserialized',
          );
        return undefined;
      case 'raw':
        this.counters.rawRecords++;
        return Object.assign(Object.create(Object.getPrototypeOf(raw)), raw, { error });
    }
  }
}

function deserialized<T>(
  deserializer: AsyncDeserializer<T> | undefined,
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
