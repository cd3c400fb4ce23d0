import { partitionForKey } from '@naru/client';
import { withoutWindow } from '../serialization/windowed-serdes.ts';
import { StoreCodec, type StoreSerdes } from '../stores/store-codec.ts';
import type { StoreKind } from '../stores/store-definition.ts';
import { InvalidQueryError, StoreElsewhereError, StoreNotReadyError, UnknownStoreError } from './errors.ts';
import type { Page, PageRequest, QueriedRow, QueryOptions, StoreLocation } from './options.ts';
import { asBuffer, mergeResults, type PlacedRow, type Query, scannedRowsMax } from './query.ts';
import type { QuerySource } from './query-source.ts';

/** Returns the names of the queryable stores. */
export function queryableStores(source: QuerySource): string[] {
  return [...source.stores].flatMap(([name, { definition }]) => (definition.queryable === undefined ? [] : name));
}

/** Validates the queries of a store, sends them to its partitions, and deserializes the results. */
export class QueriedStore<K, V> {
  readonly name: string;
  readonly kind: StoreKind;
  readonly #source: QuerySource;
  readonly #codec: StoreCodec<K, V>;
  readonly #partitionKey: ((key: Buffer) => Buffer) | undefined;

  constructor(source: QuerySource, name: string) {
    const store = source.stores.get(name);
    if (store?.definition.queryable === undefined) throw new UnknownStoreError(name, queryableStores(source));
    const { kind, serdes } = store.definition.queryable;
    this.name = name;
    this.kind = kind;
    this.#source = source;
    this.#codec = new StoreCodec(serdes as StoreSerdes<K, V>, store.changelogTopic);
    this.#partitionKey = withoutWindow(serdes.key);
  }

  get hasWindows(): boolean {
    return this.kind === 'window' || this.kind === 'session';
  }

  locations(): readonly StoreLocation[] {
    const locations = this.#source.locations(this.name);
    if (locations.length === 0) throw new StoreNotReadyError(this.name);
    return locations;
  }

  locationOf(key: K): StoreLocation {
    const bytes = this.keyBytes(key);
    const locations = this.locations();
    const location = locations[this.#partitionOf(bytes, locations.length)]!;
    return { ...location, standbys: [...location.standbys] };
  }

  #partitionOf(key: Buffer, partitions: number): number {
    return partitionForKey(this.#partitionKey?.(key) ?? key, partitions);
  }

  keyBytes(key: K): Buffer {
    try {
      return this.#codec.keyBytes(key);
    } catch (cause) {
      throw new InvalidQueryError(`invalid key for the store ${this.name}: ${(cause as Error).message}`, { cause });
    }
  }

  keyOf(bytes: Uint8Array): K {
    return this.#codec.key(asBuffer(bytes));
  }

  async page(request: PageRequest<K>, options: QueryOptions): Promise<Page<K, V>> {
    const cursor = request.after === undefined ? undefined : readCursor(request.after);
    const query = this.#queryOf(request, options, cursor?.place);
    const partitions = this.#partitions(query.key && asBuffer(query.key), options, cursor?.partitions);
    const results = await Promise.all(partitions.map((partition) => this.#source.run(this.name, query, partition)));
    if (!results.every((result) => result !== undefined)) throw new StoreNotReadyError(this.name);
    const { rows, next } = mergeResults(results, query);
    return { rows: rows.map((row) => this.#read(row)), next: next && writeCursor(partitions, next), partitions };
  }

  #queryOf(request: PageRequest<K>, { uncommitted, stale }: QueryOptions, after: Buffer | undefined): Query {
    const { timeFrom, timeTo, asOf, reverse, limit = 1_000 } = request;
    const key = request.key === undefined ? undefined : this.keyBytes(request.key);
    const from = request.from === undefined ? undefined : this.keyBytes(request.from);
    const to = request.to === undefined ? undefined : this.keyBytes(request.to);
    if (!Number.isInteger(limit) || limit < 1 || limit > scannedRowsMax)
      throw new InvalidQueryError(`limit must be a whole number from 1 to ${scannedRowsMax}, not ${limit}`);
    checkTime('timeFrom', timeFrom);
    checkTime('timeTo', timeTo);
    checkTime('asOf', asOf);
    if ((from ?? to) !== undefined && key !== undefined)
      throw new InvalidQueryError('specify either key, or from and to');
    if ((from ?? to) !== undefined && this.hasWindows)
      throw new InvalidQueryError(`${this.name} is a ${this.kind} store: query one key or all keys, not a range`);
    if ((timeFrom ?? timeTo) !== undefined && !this.hasWindows)
      throw new InvalidQueryError(`${this.name} has no windows: remove timeFrom and timeTo`);
    if (asOf !== undefined && (this.kind !== 'versioned' || key === undefined))
      throw new InvalidQueryError('asOf needs a key and a versioned store');
    return { store: this.name, key, from, to, timeFrom, timeTo, asOf, reverse, after, limit, uncommitted, stale };
  }

  #partitions(key: Buffer | undefined, { partition, stale }: QueryOptions, pinned: number[] | undefined): number[] {
    const locations = this.locations();
    const isHere = ({ local }: StoreLocation): boolean => local === 'active' || (local === 'standby' && stale === true);
    const only = partition ?? (key && this.#partitionOf(key, locations.length));
    const wanted = only === undefined ? (pinned ?? locations.filter(isHere).map((one) => one.partition)) : [only];
    for (const one of wanted) {
      const location = locations[one];
      if (location === undefined)
        throw new InvalidQueryError(`${this.name} has partitions 0 to ${locations.length - 1}, not ${one}`);
      if (!isHere(location)) throw new StoreElsewhereError(this.name, location);
    }
    return wanted;
  }

  #read({ key, value, timestamp, window, validTo }: PlacedRow): QueriedRow<K, V> {
    const row = { key: this.keyOf(key), value: this.#codec.value(asBuffer(value)) as V, timestamp };
    if (window !== undefined) return { key: row.key, value: row.value, timestamp, window };
    return validTo === undefined ? row : { ...row, validTo };
  }
}

function checkTime(name: string, time = 0): void {
  if (!Number.isSafeInteger(time) || time < 0)
    throw new InvalidQueryError(`${name} must be whole milliseconds since the epoch, not ${time}`);
}

/** A cursor lists its partitions, so that a migration between two pages causes an error rather than missing rows. */
function writeCursor(partitions: readonly number[], place: Uint8Array): string {
  return `${partitions.join('-')}.${asBuffer(place).toString('base64url')}`;
}

function readCursor(cursor: string): { readonly partitions: number[]; readonly place: Buffer } {
  const [, partitions, place] = /^(\d+(?:-\d+)*)\.([\w-]*)$/.exec(cursor) ?? [];
  if (partitions === undefined || place === undefined)
    throw new InvalidQueryError("after must be the 'next' of an earlier page");
  return { partitions: [...new Set(partitions.split('-').map(Number))], place: Buffer.from(place, 'base64url') };
}
