import type { Change, StreamRecord } from '../record.ts';
import { readInt64 } from '../serialization/int64.ts';
import { decodeBufferValue, encodeBufferValue, formatVersion } from './buffer-value.ts';
import { compacted } from './changelog-configs.ts';
import type { Row, Rows } from './rows.ts';
import { StoreCodec, type StoreSerdes } from './store-codec.ts';
import type { JoinedStore, RestorableStore, RestoredChange, StoreDefinition, StoreHost } from './store-definition.ts';
import { nowhere, type Span, timeWithKey } from './timed-keys.ts';

/** Buffers the suppressed updates of a table, one for each row. */
export interface SuppressionBuffer<K, V> {
  readonly size: number;
  readonly bytes: number;
  /** Updates are emitted in the order of `time`. A row keeps its position when it is updated again. */
  put(time: number, key: K, change: Change<V>): void;
  /** Removes and returns updates, earliest first, while they are due. Their old values are the last emitted ones. */
  takeWhile(isDue: (time: number) => boolean): Iterable<StreamRecord<K, Change<V>>>;
  /** Returns the value of a row before its suppressed updates, or undefined if it has no such updates. */
  before(key: K): { readonly value: V | null } | undefined;
  /** Writes the changes since the last call to the changelog topic. */
  flush(): void;
}

export function suppressionBuffer<K, V>(
  name: string,
  serdes: StoreSerdes<K, V>,
): StoreDefinition<string, SuppressionBuffer<K, V>> {
  const open = (host: StoreHost) => new LoggedBuffer(host, new StoreCodec(serdes, host.changelogTopic));
  return { name, topicConfigs: compacted, open };
}

const nothing: Row<Buffer> = { value: Buffer.alloc(0), timestamp: 0 };

class LoggedBuffer<K, V> implements SuppressionBuffer<K, V>, RestorableStore, JoinedStore {
  readonly #host: StoreHost;
  readonly #codec: StoreCodec<K, V>;
  /** Maps each key to its changelog value, which includes the time from which its delay is measured. */
  readonly #buffered: Rows;
  /** An index without values. Each key consists of that time and the row's key. */
  readonly #order: Rows;
  /** The changelog records that the next flush writes, by their keys. */
  readonly #changed = new Map<string, { readonly key: Buffer; readonly value: Buffer | null }>();
  /** No update is earlier. This bound lets most records skip the index lookup. */
  #earliest = 0;

  constructor(host: StoreHost, codec: StoreCodec<K, V>) {
    this.#host = host;
    this.#codec = codec;
    this.#buffered = host.openRows();
    this.#order = host.openRows(0);
  }

  get size(): number {
    return this.#host.numbers.get('size') ?? 0;
  }

  get bytes(): number {
    return this.#host.numbers.get('bytes') ?? 0;
  }

  put(given: number, key: K, change: Change<V>): void {
    const bytes = this.#codec.keyBytes(key);
    const known = this.#buffered.get(bytes);
    const oldValue = this.#codec.valueBytes(change.oldValue);
    const newValue = this.#codec.valueBytes(change.newValue);
    const before = known === undefined ? oldValue : decodeBufferValue(known.value).before;
    const time = known?.timestamp ?? given;
    const value = encodeBufferValue({ record: this.#host.current(), before, oldValue, newValue, time });
    this.#replace(bytes, known, { value, timestamp: time });
    this.#changed.set(bytes.toString('latin1'), { key: bytes, value });
  }

  restore({ key, value, headers = [] }: RestoredChange): void {
    const version = headers.findLast(([name]) => name === 'v')?.[1]?.[0] ?? formatVersion;
    if (value !== null && version !== formatVersion)
      throw new RangeError(
        `${this.#host.changelogTopic} has a record of format ${version}; only ${formatVersion} can be read`,
      );
    this.#replace(
      key,
      this.#buffered.get(key),
      value === null ? undefined : { value, timestamp: decodeBufferValue(value).time },
    );
  }

  *takeWhile(isDue: (time: number) => boolean): Iterable<StreamRecord<K, Change<V>>> {
    if (!isDue(this.#earliest)) return;
    for (const [place] of this.#order.range({})) {
      this.#earliest = readInt64(place, 0);
      if (!isDue(this.#earliest)) return;
      const key = place.subarray(8);
      const buffered = this.#buffered.get(key)!;
      this.#replace(key, buffered, undefined);
      this.#changed.set(key.toString('latin1'), { key, value: null });
      const { record, before, newValue } = decodeBufferValue(buffered.value);
      const value = { newValue: this.#codec.value(newValue), oldValue: this.#codec.value(before) };
      const { timestamp, headers } = record;
      yield { key: this.#codec.key(key), value, timestamp, headers };
    }
  }

  before(key: K): { readonly value: V | null } | undefined {
    const buffered = this.#buffered.get(this.#codec.keyBytes(key));
    return buffered && { value: this.#codec.value(decodeBufferValue(buffered.value).before) };
  }

  /** The time of an update is within its window, and a restoration may deliver overlapping windows in any order. */
  pendingWindows(retention: number): Span {
    const [[first], [last]] = [this.#order.range({}), this.#order.range({ reverse: true })];
    return first && last ? { from: readInt64(first[0], 0) - 2 * retention, to: readInt64(last[0], 0) } : nowhere;
  }

  flush(): void {
    for (const { key, value } of this.#changed.values()) {
      if (value === null) this.#host.logChange({ key, value });
      else this.#host.logChange({ key, value, headers: [['v', Buffer.of(formatVersion)]] });
    }
    this.#changed.clear();
  }

  #replace(key: Buffer, old: Row<Buffer> | undefined, row: Row<Buffer> | undefined): void {
    const sizeOf = (one: Row<Buffer> | undefined): number => (one === undefined ? 0 : key.length + one.value.length);
    this.#host.numbers.set('bytes', this.bytes + sizeOf(row) - sizeOf(old));
    this.#host.numbers.set('size', this.size + Number(row !== undefined) - Number(old !== undefined));
    if (row === undefined) this.#buffered.delete(key);
    else this.#buffered.set(key, row);
    if (old?.timestamp === row?.timestamp) return;
    if (old !== undefined) this.#order.delete(timeWithKey(old.timestamp, key));
    if (row === undefined) return;
    this.#order.set(timeWithKey(row.timestamp, key), nothing);
    this.#earliest = Math.min(this.#earliest, row.timestamp);
  }
}
