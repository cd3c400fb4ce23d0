import type { ConsumedHeader } from '@naru/client';

/** A record on its way through a topology. Operators do not change it: they forward a new one. */
export interface StreamRecord<K, V> {
  readonly key: K;
  readonly value: V;
  /** Milliseconds since the epoch. */
  readonly timestamp: number;
  readonly headers: readonly ConsumedHeader[];
}

/** The record with another value. */
export function withValue<K, V>({ key, timestamp, headers }: StreamRecord<K, unknown>, value: V): StreamRecord<K, V> {
  return { key, value, timestamp, headers };
}

/** A span of time in milliseconds since the epoch. */
export interface Window {
  readonly start: number;
  readonly end: number;
}

/** A key in a window: what aggregates of windows are stored by. */
export interface Windowed<K> {
  readonly key: K;
  readonly window: Window;
}

/** What a table passes on for a changed row. Null: there is no row. */
export interface Change<V> {
  readonly newValue: V | null;
  /** Also null when no child has asked for old values. */
  readonly oldValue: V | null;
  /** False: a versioned store has a later version of the row, so joins and groupings skip this one. Default: true. */
  readonly isLatest?: boolean | undefined;
}
