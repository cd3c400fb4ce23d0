import type { Duration } from '../duration.ts';
import { checked, durationOption } from '../option-checks.ts';
import { compactedAfter } from './changelog-configs.ts';
import type { KeyedRow, TableStore } from './key-value-store.ts';
import { write } from './logged-rows.ts';
import type { Row, Rows } from './rows.ts';
import { type Scan, type ScannableStore, type Scanned, scanKeys } from './scan.ts';
import { Segments } from './segments.ts';
import { checkStoreSerdes, StoreCodec, type StoreSerdes } from './store-codec.ts';
import type { RestorableStore, RestoredChange, StoreChange, StoreDefinition, StoreHost } from './store-definition.ts';
import { keyWithTime } from './timed-keys.ts';

/** A version of a row. It is valid from its timestamp until the next version. */
export interface VersionedRow<V> extends Row<V> {
  /** The timestamp of the next version. Undefined for the latest version. */
  readonly validTo?: number | undefined;
}

/**
 * A store that also retains earlier values. The value with the highest timestamp is current, not the last one written.
 */
export interface VersionedStore<K, V> extends TableStore<K, V> {
  /**
   * Returns the latest value, or the value as of a time. Beyond the history retention, only the latest value is found.
   */
  get(key: K, asOf?: number): V | undefined;
  /** Like `get`, but also returns the period of validity. */
  row(key: K, asOf?: number): VersionedRow<V> | undefined;
  /**
   * Adds a version; null is a deletion. Returns the timestamp of the next version, or -1 if this is the latest one.
   * Returns undefined if the version was dropped because it is older than the history retention.
   */
  put(key: K, value: V | null, timestamp?: number): number | undefined;
  /** Deletes the key as of a timestamp, and returns the value that it had at that time. */
  delete(key: K, timestamp?: number): V | undefined;
}

/** Options of a versioned store. */
export interface VersionedStoreOptions {
  /** Versions can be read and written up to this long before the store's highest timestamp. */
  readonly historyRetention: Duration;
}

/** The result of `put` for the latest version. */
export const latestVersion = -1;

/** Defines a versioned key-value store. It has no record cache, because every version must be kept. */
export function versioned<const Name extends string, K, V>(
  name: Name,
  serdes: StoreSerdes<K, V>,
  options: VersionedStoreOptions,
): StoreDefinition<Name, VersionedStore<K, V>> {
  const owner = `the store ${name}`;
  checkStoreSerdes(name, serdes);
  const { historyRetention } = checked(owner, options, [], ['historyRetention']);
  const historyMs = durationOption(owner, 'historyRetention', historyRetention);
  return {
    name,
    topicConfigs: compactedAfter(historyMs),
    timing: { grace: historyMs },
    queryable: { kind: 'versioned', serdes },
    open: (host) => new LoggedVersionedStore(host, new StoreCodec(serdes, host.changelogTopic), historyMs),
  };
}

/** A history entry for a period in which the key had no value. */
const absent: Row<Buffer> = { value: Buffer.alloc(0), timestamp: -1 };

/**
 * The history has a row for each key and timestamp at which a version starts. That row holds the version that ends
 * there, so it can expire by its own timestamp, and the first row after a given time holds the value at that time.
 */
export class LoggedVersionedStore<K, V> implements VersionedStore<K, V>, RestorableStore, ScannableStore {
  readonly #host: StoreHost;
  readonly #codec: StoreCodec<K, V>;
  readonly #latest: Rows;
  readonly #history: Segments;

  constructor(host: StoreHost, codec: StoreCodec<K, V>, historyMs: number) {
    this.#host = host;
    this.#codec = codec;
    this.#latest = host.openRows();
    this.#history = new Segments(host, historyMs + 1, 8);
  }

  get(key: K, asOf?: number): V | undefined {
    return this.row(key, asOf)?.value;
  }

  row(key: K, asOf?: number): VersionedRow<V> | undefined {
    const row = this.#at(this.#codec.keyBytes(key), asOf);
    return row && { ...row, value: this.#codec.value(row.value) as V };
  }

  put(key: K, value: V | null, timestamp: number = this.#host.current().timestamp): number | undefined {
    const change = { key: this.#codec.keyBytes(key), value: this.#codec.valueBytes(value), timestamp };
    const validTo = this.#insert(change);
    if (validTo === undefined) return undefined;
    this.#host.logChange(change);
    // Compaction keeps the last record of a key, which must therefore be its latest version.
    if (validTo !== latestVersion) this.#host.logChange(this.#latestChange(change.key, validTo));
    return validTo;
  }

  delete(key: K, timestamp: number = this.#host.current().timestamp): V | undefined {
    const present = this.get(key, timestamp);
    return this.put(key, null, timestamp) === undefined ? undefined : present;
  }

  *all(): Iterable<KeyedRow<K, V>> {
    for (const [key, row] of this.#latest.range({})) yield { key: this.#codec.key(key), ...this.#codec.row(row) };
  }

  restore(change: RestoredChange): void {
    this.#insert(change);
  }

  scan(scan: Scan): Scanned {
    return scanKeys(scan, this.#latest, (key) => this.#at(key, scan.asOf));
  }

  #at(key: Buffer, asOf: number | undefined): VersionedRow<Buffer> | undefined {
    const latest = this.#latest.get(key);
    if (asOf === undefined || (latest !== undefined && latest.timestamp <= asOf)) return latest;
    const next = asOf < this.#history.earliest ? undefined : this.#after(key, asOf);
    if (next === undefined || next[1].timestamp === absent.timestamp || next[1].timestamp > asOf) return undefined;
    return { ...next[1], validTo: this.#history.timeOf(next[0]) };
  }

  #insert({ key, value, timestamp }: RestoredChange): number | undefined {
    if (timestamp < this.#history.earliest) return undefined;
    const latest = this.#latest.get(key);
    const since = latest?.timestamp ?? Number.POSITIVE_INFINITY;
    const next = since <= timestamp ? undefined : this.#after(key, timestamp);
    // The retention was increased, and the history for this time has already been deleted.
    if (next === undefined && latest !== undefined && since > timestamp) return undefined;
    const beginning = keyWithTime(key, timestamp, 8);
    if (since < timestamp || this.#history.get(beginning) === undefined)
      this.#history.set(beginning, next?.[1] ?? latest ?? absent);
    if (next === undefined) {
      write(this.#latest, key, value, timestamp);
      return latestVersion;
    }
    this.#history.set(next[0], value === null ? absent : { value, timestamp });
    return this.#history.timeOf(next[0]);
  }

  /** The key has a version at `since` or later. If it has no latest row, the last of these is a deletion. */
  #latestChange(key: Buffer, since: number): StoreChange {
    const latest = this.#latest.get(key);
    if (latest !== undefined) return { key, value: Buffer.from(latest.value), timestamp: latest.timestamp };
    const [last] = this.#history.ofKey(key, { from: since, to: Number.MAX_SAFE_INTEGER }, true);
    return { key, value: null, timestamp: this.#history.timeOf(last![0]) };
  }

  #after(key: Buffer, time: number): readonly [Buffer, Row<Buffer>] | undefined {
    const [next] = this.#history.ofKey(key, { from: time + 1, to: Number.MAX_SAFE_INTEGER });
    return next;
  }
}
