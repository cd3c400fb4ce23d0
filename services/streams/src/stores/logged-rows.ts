import type { Change, StreamRecord } from '../record.ts';
import type { Row, Rows } from './rows.ts';
import type { StoreHost } from './store-definition.ts';

/** Rows by their keys alone. */
export type KeyedRows = Pick<Rows, 'get' | 'set' | 'delete'>;

/** Gets the merged updates of a store when its cache is flushed. */
export interface FlushListener<K, V> {
  readonly wantsOldValues: boolean;
  forward(record: StreamRecord<K, Change<V>>): void;
}

/** The way of a store's updates into its rows and its changelog. */
export interface LoggedRows {
  get(key: Buffer): Row<Buffer> | undefined;
  /** The row without the updates that are held back. */
  forwarded(key: Buffer): Row<Buffer> | undefined;
  put(key: Buffer, value: Buffer | null, timestamp: number): void;
  /** Brings the rows up to date, before they are read in another way than by `get`. */
  settle(): void;
  /** Logs and forwards the updates that were held back. */
  flush(): void;
  /** False: no update is held back, so the caller forwards each itself. */
  listen(listener: FlushListener<Buffer, Buffer>): boolean;
}

/** Logs every update at once. */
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

  flush(): void {}

  listen(): boolean {
    return false;
  }
}

/** Sets a row; null deletes it. */
export function write(rows: KeyedRows, key: Buffer, value: Buffer | null, timestamp: number): void {
  if (value === null) rows.delete(key);
  else rows.set(key, { value, timestamp });
}
