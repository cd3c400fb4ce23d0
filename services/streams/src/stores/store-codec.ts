import { TopologyError } from '../errors.ts';
import { checked } from '../option-checks.ts';
import { fromBytes, synchronousSerdeHint, toBytes, type WriteContext } from '../serialization/bytes.ts';
import type { SerdeOf } from '../serialization/serde-of.ts';
import type { Row } from './rows.ts';

/** Serdes of the keys and values in a store. */
export interface StoreSerdes<K, V> {
  readonly key: SerdeOf<K>;
  readonly value: SerdeOf<V>;
}

/** Throws if a serde is missing or has an `async` method. Other promises are detected when they are returned. */
export function checkStoreSerdes(store: string, serdes: StoreSerdes<unknown, unknown>): void {
  checked(`The store ${store}`, serdes, [], ['key', 'value']);
  for (const part of ['key', 'value'] as const) {
    const { serialize, deserialize } = serdes[part];
    if ([serialize, deserialize].some((method) => method?.constructor.name === 'AsyncFunction'))
      throw new TopologyError(
        `The ${part} serde of the store ${store} is asynchronous, but ${synchronousSerdeHint(part)}`,
      );
  }
}

/** Converts keys and values of a store into the bytes that it keeps and logs. */
export class StoreCodec<K, V> {
  readonly #serdes: StoreSerdes<K, V>;
  readonly #topic: string;
  /** An aggregation reads and then writes the same key. Object keys are not cached, because they are mutable. */
  #lastKey: K | undefined;
  #lastBytes: Buffer | undefined;

  constructor(serdes: StoreSerdes<K, V>, topic: string) {
    this.#serdes = serdes;
    this.#topic = topic;
  }

  keyBytes(key: K): Buffer {
    if (this.#lastBytes !== undefined && Object.is(key, this.#lastKey)) return this.#lastBytes;
    const bytes = toBytes(this.#serdes.key, key as never, this.#context('key'));
    if (bytes === null) throw new TypeError('a key in a store cannot be null');
    const isPrimitive = typeof key !== 'object';
    this.#lastKey = isPrimitive ? key : undefined;
    this.#lastBytes = isPrimitive ? bytes : undefined;
    return bytes;
  }

  valueBytes(value: V | null): Buffer | null {
    return toBytes(this.#serdes.value, value as never, this.#context('value'));
  }

  key(bytes: Buffer): K {
    return fromBytes(this.#serdes.key, bytes, this.#context('key')) as K;
  }

  value(bytes: Buffer | null): V | null {
    return fromBytes(this.#serdes.value, bytes, this.#context('value'));
  }

  row({ value, timestamp }: Row<Buffer>): Row<V> {
    return { value: this.value(value) as V, timestamp };
  }

  #context(part: 'key' | 'value'): WriteContext & { readonly headers: [] } {
    return { topic: this.#topic, part, headers: [], isReadBack: true };
  }
}
