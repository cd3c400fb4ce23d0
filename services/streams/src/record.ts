import type { ConsumedHeader } from '@naru/client';
import { deepCopy, Shared } from './deep-copy.ts';

/** A record in a topology. Operators do not modify a record; they forward a new one. */
export interface StreamRecord<K, V> {
  readonly key: K;
  readonly value: V;
  /** Milliseconds since the epoch. */
  readonly timestamp: number;
  readonly headers: readonly ConsumedHeader[];
}

/** Returns a copy of the record with another value. */
export function withValue<K, V>({ key, timestamp, headers }: StreamRecord<K, unknown>, value: V): StreamRecord<K, V> {
  return { key, value, timestamp, headers };
}

/** Copies bytes, which their owner may reuse. Other values stay shared: a function may rely on their identity. */
export function ownBytes<T>(value: T): T {
  if (!(value instanceof Uint8Array)) return value;
  return (Buffer.isBuffer(value) ? Buffer.from(value) : value.slice()) as T;
}

export function ownHeaders<Content>(headers: readonly (readonly [string, Content])[]): [string, Content][] {
  return headers.map(([name, content]) => [name, ownBytes(content)]);
}

/** Returns a record that shares neither its headers nor its bytes with the given one, nor with `isDeep` any object. */
export function ownRecord<Given extends StreamRecord<unknown, unknown>>(record: Given, isDeep = false): Given {
  const own = isDeep ? deepCopy : ownBytes;
  const { key, value, timestamp, headers } = record;
  const copied = Array.isArray(headers) ? ownHeaders(headers) : headers;
  return { ...record, key: own(key), value: own(value), timestamp, headers: copied };
}

/** A span of time in milliseconds since the epoch. */
export interface Window {
  readonly start: number;
  readonly end: number;
}

/** A key with its window. Windowed aggregates are stored under such keys. */
export interface Windowed<K> {
  readonly key: K;
  readonly window: Window;
}

/** The update that a table forwards for a row. A null value means that the row does not exist. */
export interface Change<V> {
  readonly newValue: V | null;
  /** Also null if no child has requested old values. */
  readonly oldValue: V | null;
  /** False if a versioned store has a later version of the row. Joins and groupings skip it then. Default: true. */
  readonly isLatest?: boolean | undefined;
  /** Set only upstream of a join of two views of one table. */
  readonly lineage?: Lineage | undefined;
}

/** The update of a row in one table, with the update of an upstream table that has caused it. */
export interface Lineage {
  readonly table: object;
  readonly before: unknown;
  readonly after: unknown;
  readonly timestamp: number;
  readonly parent: Lineage | undefined;
}

/** Returns a lineage that keeps its identity on all paths, and whose rows no function can change. @internal */
export function sharedLineage(given: Lineage): Lineage {
  return Object.assign(new Shared(), given, { before: deepCopy(given.before), after: deepCopy(given.after) });
}
