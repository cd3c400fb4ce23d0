import type { Change, StreamRecord } from '../record.ts';
import type { Row, Rows } from './rows.ts';
import type { StoreHost } from './store-definition.ts';

/** Access to rows by key, without ranges. */
export type KeyedRows = Pick<Rows, 'get' | 'set' | 'delete'>;

/** Receives the merged updates of a store when its cache is flushed. */
export interface FlushListener<K, V> {
  readonly wantsOldValues: boolean;
  forward(record: StreamRecord<K, Change<V>>): void;
}

/** Applies the updates of a store to its rows and its changelog. */
export interface LoggedRows {
  get(key: Buffer): Row<Buffer> | undefined;
  /** Returns the row without its cached updates. */
  forwarded(key: Buffer): Row<Buffer> | undefined;
  put(key: Buffer, value: Buffer | null, timestamp: number): void;
  /** Writes cached updates to the rows. Call it before any read other than `get`. */
  settle(): void;
  /** Logs and forwards the cached updates. */
  /** Each step flushes one cached update. */
  flushSteps(): Iterable<void>;
  /** Returns false if updates are not cached, in which case the caller must forward each update. */
  listen(listener: FlushListener<Buffer, Buffer>): boolean;
}

/** Logs every update immediately. */
export class UncachedRows implements LoggedRows {
  readonly #host: StoreHost;
  readonly #rows: KeyedRows;

  constructor(host: StoreHost, rows: KeyedRows) {
    this.#host = host;
    this.#rows = rows;
  }

  get(key: Buffer): Row<Buffer> | undefined {
    return this.#rows.get(key);
  }

  forwarded(key: Buffer): Row<Buffer> | undefined {
    return this.#rows.get(key);
  }

  put(key: Buffer, value: Buffer | null, timestamp: number): void {
    this.#host.logChange({ key, value, timestamp });
    write(this.#rows, key, value, timestamp);
  }

  settle(): void {}

  *flushSteps(): Iterable<void> {}

  listen(): boolean {
    return false;
  }
}

/** Sets a row; null deletes it. */
export function write(rows: KeyedRows, key: Buffer, value: Buffer | null, timestamp: number): void {
  if (value === null) rows.delete(key);
  else rows.set(key, { value, timestamp });
}
