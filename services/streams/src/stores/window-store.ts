import { checked, durationOption } from '../option-checks.ts';
import type { Window, Windowed } from '../record.ts';
import { compactedFor } from './changelog-configs.ts';
import type { KeyedRow, TableStore } from './key-value-store.ts';
import { type Scan, type ScannableStore, type Scanned, scanSegments } from './scan.ts';
import { SegmentedStore } from './segmented-store.ts';
import { checkStoreSerdes, StoreCodec, type StoreSerdes } from './store-codec.ts';
import type { StoreDefinition, StoreHost } from './store-definition.ts';
import { type Span, timeBytes, timedKey } from './timed-keys.ts';

/** A store of windowed aggregates. */
export interface WindowStore<K, V> extends TableStore<Windowed<K>, V> {
  /** @internal Windows that end at or before this time have expired; -1 if none has. */
  readonly forgottenUntil: number;
  /** Iterates over the windows of a key that start in a time span, latest first if `reverse` is set. */
  fetch(key: K, starts: Span, reverse?: boolean): Iterable<KeyedRow<Windowed<K>, V>>;
  /** Iterates over the windows of all keys that start in a time span, ordered by their start. */
  fetchAll(starts: Span): Iterable<KeyedRow<Windowed<K>, V>>;
}

/** The size and retention of windows, in milliseconds. */
export interface WindowStoreOptions {
  readonly size: number;
  readonly retention: number;
}

/** Defines a store of fixed-size windows. */
export function window<const Name extends string, K, V>(
  name: Name,
  serdes: StoreSerdes<K, V>,
  given: WindowStoreOptions,
): StoreDefinition<Name, WindowStore<K, V>> {
  const owner = `the store ${name}`;
  checkStoreSerdes(name, serdes);
  checked(owner, given, [], ['size', 'retention']);
  const options = {
    size: durationOption(owner, 'size', given.size),
    retention: durationOption(owner, 'retention', given.retention),
  };
  const timing = { grace: Math.max(0, options.retention - options.size) };
  const open = (host: StoreHost) => new LoggedWindowStore(host, new StoreCodec(serdes, host.changelogTopic), options);
  return { name, ...compactedFor(options.retention), timing, queryable: { kind: 'window', serdes }, open };
}

class LoggedWindowStore<K, V> extends SegmentedStore<K, V> implements WindowStore<K, V>, ScannableStore {
  readonly #size: number;
  /** An aggregation reads and then writes the same window. */
  #last: { readonly key: Buffer; readonly start: number; readonly bytes: Buffer } | undefined;

  constructor(host: StoreHost, codec: StoreCodec<K, V>, { size, retention }: WindowStoreOptions) {
    super(host, codec, retention, timeBytes);
    this.#size = size;
  }

  fetch(key: K, starts: Span, reverse = false): Iterable<KeyedRow<Windowed<K>, V>> {
    return this.read(this.rows.ofKey(this.codec.keyBytes(key), starts, reverse));
  }

  fetchAll(starts: Span): Iterable<KeyedRow<Windowed<K>, V>> {
    return this.read(this.rows.byTime(starts));
  }

  get forgottenUntil(): number {
    return this.earliest === 0 ? -1 : this.earliest - 1 + this.#size;
  }

  scan(scan: Scan): Scanned {
    this.logged.settle();
    return scanSegments(scan, this.rows, { from: scan.timeFrom, to: scan.timeTo }, (place, row) => ({
      value: row.value,
      timestamp: row.timestamp,
      key: place.subarray(0, -timeBytes),
      window: this.#windowOf(place),
    }));
  }

  protected retainedFrom({ start }: Window): number {
    return start;
  }

  protected keyBytes({ key: given, window: { start } }: Windowed<K>): Buffer {
    const key = this.codec.keyBytes(given);
    if (this.#last?.key !== key || this.#last.start !== start) this.#last = { key, start, bytes: timedKey(key, start) };
    return this.#last.bytes;
  }

  protected keyOf(bytes: Buffer): Windowed<K> {
    return { key: this.codec.key(bytes.subarray(0, -timeBytes)), window: this.#windowOf(bytes) };
  }

  #windowOf(bytes: Buffer): Window {
    const start = this.rows.timeOf(bytes);
    return { start, end: start + this.#size };
  }
}
