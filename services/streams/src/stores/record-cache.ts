import { CachedRecords } from './cached-records.ts';
import { RowMap } from './engine/row-map.ts';
import { type FlushListener, type KeyedRows, type LoggedRows, write } from './logged-rows.ts';
import type { Row } from './rows.ts';
import type { CacheHost, StoreHost } from './store-definition.ts';

/** Approximates Java's overhead for a cache entry, so that a cache of the same size merges as many updates. */
const entryBytes = 64;

/** Merges the updates of each key until a flush. Only the last one reaches the changelog and the table's children. */
export class RecordCache implements LoggedRows {
  readonly #host: StoreHost;
  readonly #cache: CacheHost;
  readonly #rows: KeyedRows;
  #updates: RowMap;
  #records = new CachedRecords();
  /** The values at the last flush, for keys whose rows have since been overwritten. */
  #before: RowMap;
  /** Indexed by update id. True if the update has not been written to the rows yet. */
  #isAhead: boolean[] = [];
  #ahead: number[] = [];
  #listener: FlushListener<Buffer, Buffer> | undefined;

  constructor(host: StoreHost, cache: CacheHost, rows: KeyedRows) {
    this.#host = host;
    this.#cache = cache;
    this.#rows = rows;
    this.#updates = new RowMap(cache.seed);
    this.#before = new RowMap(cache.seed);
  }

  get(key: Buffer): Row<Buffer> | undefined {
    const id = this.#ahead.length === 0 ? -1 : this.#updates.find(key);
    return id < 0 ? this.#rows.get(key) : this.#updates.row(id);
  }

  /** Without a listener, the table forwards its updates itself. */
  forwarded(key: Buffer): Row<Buffer> | undefined {
    return this.#listener === undefined ? this.get(key) : this.#flushed(key);
  }

  #flushed(key: Buffer): Row<Buffer> | undefined {
    const kept = this.#before.find(key);
    return kept < 0 ? this.#rows.get(key) : this.#before.row(kept);
  }

  put(key: Buffer, value: Buffer | null, timestamp: number): void {
    const record = this.#host.current();
    const id = this.#updates.set(key, value, timestamp);
    if (this.#isAhead[id] !== true) {
      this.#isAhead[id] = true;
      this.#ahead.push(id);
    }
    const { bytes } = this.#records;
    this.#records.set(id, record, entryBytes + key.length + (value?.length ?? 0));
    this.#cache.total.bytes += this.#records.bytes - bytes;
  }

  settle(): void {
    for (let id = this.#ahead.pop(); id !== undefined; id = this.#ahead.pop()) {
      if (!this.#isAhead[id]) continue;
      const key = this.#updates.key(id);
      if (this.#before.find(key) < 0) this.#keep(key, this.#rows.get(key));
      this.#store(id, key, this.#updates.row(id));
    }
  }

  /** Flushes keys in the order of their latest updates. Children may read and write the store during the flush. */
  *flushSteps(): Iterable<void> {
    if (this.#updates.size === 0) return;
    while (this.#records.bytes > 0) for (const id of this.#records.ids()) yield this.#emit(id);
    this.#updates = new RowMap(this.#cache.seed);
    if (this.#before.size > 0) this.#before = new RowMap(this.#cache.seed);
    this.#records = new CachedRecords();
    this.#isAhead = [];
    this.#ahead = [];
  }

  listen(listener: FlushListener<Buffer, Buffer>): boolean {
    this.#listener = listener;
    return true;
  }

  #emit(id: number): void {
    const wantsOld = this.#listener?.wantsOldValues === true;
    const key = this.#updates.key(id);
    const row = this.#updates.row(id);
    const value = row?.value ?? null;
    const before = wantsOld || row === undefined ? this.#flushed(key) : undefined;
    // A child may read or update the key during this flush.
    if (this.#before.find(key) >= 0) this.#keep(key, row);
    if (this.#isAhead[id]) this.#store(id, key, row);
    const { bytes } = this.#records;
    const record = this.#records.take(id);
    this.#cache.total.bytes += this.#records.bytes - bytes;
    // The row was created and deleted between two flushes.
    if (row === undefined && before === undefined) return;
    // As in Java, a cached tombstone has the time of its record.
    const { timestamp } = row ?? record;
    const change = { newValue: value, oldValue: wantsOld ? (before?.value ?? null) : null };
    this.#cache.as(record, () => {
      this.#host.logChange({ key, value, timestamp });
      this.#listener?.forward({ key, value: change, timestamp, headers: record.headers });
    });
  }

  #keep(key: Buffer, row: Row<Buffer> | undefined): void {
    this.#before.set(key, row?.value ?? null, row?.timestamp ?? 0);
  }

  #store(id: number, key: Buffer, row: Row<Buffer> | undefined): void {
    write(this.#rows, key, row?.value ?? null, row?.timestamp ?? 0);
    this.#isAhead[id] = false;
  }
}
