import { checked, durationOption } from '../option-checks.ts';
import type { Window, Windowed } from '../record.ts';
import { readInt64 } from '../serialization/int64.ts';
import { compactedFor } from './changelog-configs.ts';
import type { KeyedRow, TableStore } from './key-value-store.ts';
import type { Row } from './rows.ts';
import { type Scan, type ScannableStore, type Scanned, scanSegments } from './scan.ts';
import { SegmentedStore } from './segmented-store.ts';
import { checkStoreSerdes, StoreCodec, type StoreSerdes } from './store-codec.ts';
import type { StoreDefinition, StoreHost } from './store-definition.ts';
import { keyWithTime, type Span, writeTime } from './timed-keys.ts';

/** A store of session aggregates. The retention of a session is measured from its end. */
export interface SessionStore<K, V> extends TableStore<Windowed<K>, V> {
  /** @internal Windows that end at or before this time have expired; -1 if none has. */
  readonly forgottenUntil: number;
  /** Iterates over the sessions of a key that overlap a time span, earliest first. */
  findSessions(key: K, span: Span): Iterable<KeyedRow<Windowed<K>, V>>;
  /** Iterates over the sessions of all keys that end in a time span, ordered by their end. */
  endedIn(ends: Span): Iterable<KeyedRow<Windowed<K>, V>>;
}

/** Defines a session store. The retention is in milliseconds. */
export function session<const Name extends string, K, V>(
  name: Name,
  serdes: StoreSerdes<K, V>,
  options: { readonly retention: number },
): StoreDefinition<Name, SessionStore<K, V>> {
  const owner = `the store ${name}`;
  checkStoreSerdes(name, serdes);
  const retention = durationOption(owner, 'retention', checked(owner, options, [], ['retention']).retention);
  const open = (host: StoreHost) =>
    new LoggedSessionStore(host, new StoreCodec(serdes, host.changelogTopic), retention, suffixBytes);
  return {
    name,
    ...compactedFor(retention),
    timing: { grace: retention },
    queryable: { kind: 'session', serdes },
    open,
  };
}

/** The bytes after the key: end and start. */
const suffixBytes = 16;

class LoggedSessionStore<K, V> extends SegmentedStore<K, V> implements SessionStore<K, V>, ScannableStore {
  /** The timestamp of a session is its end. The change has the timestamp of the record. */
  override put(key: Windowed<K>, value: V | null): void {
    super.put(key, value);
  }

  findSessions(key: K, span: Span): Iterable<KeyedRow<Windowed<K>, V>> {
    return this.read(this.#overlapping(this.codec.keyBytes(key), span));
  }

  endedIn(ends: Span): Iterable<KeyedRow<Windowed<K>, V>> {
    return this.read(this.rows.byTime(ends));
  }

  get forgottenUntil(): number {
    return this.earliest - 1;
  }

  scan(scan: Scan): Scanned {
    this.logged.settle();
    return scanSegments(scan, this.rows, { from: scan.timeFrom, to: Number.MAX_SAFE_INTEGER }, (place, { value }) => {
      const window = windowOf(place);
      if (window.start > scan.timeTo) return undefined;
      return { key: place.subarray(0, -suffixBytes), value, timestamp: window.end, window };
    });
  }

  protected retainedFrom({ end }: Window): number {
    return end;
  }

  protected keyBytes({ key, window }: Windowed<K>): Buffer {
    const bytes = keyWithTime(this.codec.keyBytes(key), window.end, suffixBytes);
    writeTime(window.start, bytes, bytes.length - 8);
    return bytes;
  }

  protected keyOf(bytes: Buffer): Windowed<K> {
    return { key: this.codec.key(bytes.subarray(0, -suffixBytes)), window: windowOf(bytes) };
  }

  protected override timeOf({ window }: Windowed<K>): number {
    return window.end;
  }

  *#overlapping(key: Buffer, { from, to }: Span): Iterable<readonly [Buffer, Row<Buffer>]> {
    for (const found of this.rows.ofKey(key, { from, to: Number.MAX_SAFE_INTEGER }))
      if (readInt64(found[0], -8) <= to) yield found;
  }
}

function windowOf(bytes: Buffer): Window {
  return { start: readInt64(bytes, -8), end: readInt64(bytes, -suffixBytes) };
}
