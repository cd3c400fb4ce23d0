import type { ConsumedHeader } from '@naru/client';
import { type ByteText, bytesOf, textOf } from '../storage/byte-text.ts';
import { type FlushListener, type KeyedRows, type LoggedRows, write } from './logged-rows.ts';
import type { Row } from './rows.ts';
import type { CacheHost, StoreHost } from './store-definition.ts';

/** About what Java counts for an entry besides key and value, so that a cache of the same size merges as much. */
const entryBytes = 64;
const noHeaders: readonly never[] = [];

/** The last update of a key, and where its record came from. It is changed in place, which spares the collector. */
class Update {
  readonly key: ByteText;
  value: ByteText | null = null;
  timestamp = 0;
  /** The value at the last flush. Undefined: the rows still have it. */
  before: ByteText | null | undefined = undefined;
  isSettled = true;
  sequence = 0;
  bytes = 0;
  topic = '';
  partition = 0;
  offset = 0;
  recordTime = 0;
  headers: readonly (readonly [string, ByteText | null])[] = noHeaders;

  constructor(key: ByteText) {
    this.key = key;
  }
}

/** Merges the updates of each key until `flush`. Only the last one reaches the changelog and the table's children. */
export class RecordCache implements LoggedRows {
  readonly #host: StoreHost;
  readonly #cache: CacheHost;
  readonly #rows: KeyedRows;
  readonly #updates = new Map<ByteText, Update>();
  #unsettled: Update[] = [];
  #sequence = 0;
  #listener: FlushListener<Buffer, Buffer> | undefined;

  constructor(host: StoreHost, cache: CacheHost, rows: KeyedRows) {
    this.#host = host;
    this.#cache = cache;
    this.#rows = rows;
  }

  get(key: Buffer): Row<Buffer> | undefined {
    const update = this.#unsettled.length === 0 ? undefined : this.#updates.get(textOf(key));
    if (update === undefined || update.isSettled) return this.#rows.get(key);
    return update.value === null ? undefined : { value: bytesOf(update.value), timestamp: update.timestamp };
  }

  put(key: Buffer, value: Buffer | null, timestamp: number): void {
    const record = this.#host.current();
    const text = textOf(key);
    let update = this.#updates.get(text);
    if (update === undefined) {
      update = new Update(text);
      this.#updates.set(text, update);
    }
    if (update.isSettled) this.#unsettled.push(update);
    update.isSettled = false;
    update.value = value && textOf(value);
    // As in Java, a cached tombstone has no time of its own.
    update.timestamp = value === null ? record.timestamp : timestamp;
    update.sequence = this.#sequence++;
    update.topic = record.topic;
    update.partition = record.partition;
    update.offset = Number(record.offset);
    update.recordTime = record.timestamp;
    update.headers =
      record.headers.length === 0 ? noHeaders : record.headers.map(([name, one]) => [name, one && textOf(one)]);
    let bytes = entryBytes + key.length + (value?.length ?? 0);
    for (const [name, one] of update.headers) bytes += name.length + (one?.length ?? 0);
    this.#cache.total.bytes += bytes - update.bytes;
    update.bytes = bytes;
  }

  settle(): void {
    for (const update of this.#unsettled) if (!update.isSettled) this.#store(update, bytesOf(update.key), true);
    this.#unsettled = [];
  }

  /** In the order of the last updates. Children may read and write the store meanwhile. */
  flush(): void {
    while (this.#updates.size > 0)
      for (const update of [...this.#updates.values()].sort((a, b) => a.sequence - b.sequence)) this.#emit(update);
    this.#unsettled = [];
    this.#sequence = 0;
  }

  listen(listener: FlushListener<Buffer, Buffer>): boolean {
    this.#listener = listener;
    return true;
  }

  #emit(update: Update): void {
    const listener = this.#listener;
    const wantsOld = listener?.wantsOldValues === true;
    const key = bytesOf(update.key);
    if (!update.isSettled) this.#store(update, key, wantsOld || update.value === null);
    this.#updates.delete(update.key);
    this.#cache.total.bytes -= update.bytes;
    const { before = null, timestamp, topic, partition } = update;
    // The row came and went between two flushes.
    if (update.value === null && before === null) return;
    const value = nullableBytes(update.value);
    const headers = update.headers.map(([name, one]): ConsumedHeader => [name, nullableBytes(one)]);
    this.#cache.as({ topic, partition, offset: BigInt(update.offset), timestamp: update.recordTime, headers }, () => {
      this.#host.logChange({ key, value, timestamp });
      listener?.forward({
        key,
        value: { newValue: value, oldValue: wantsOld ? nullableBytes(before) : null },
        timestamp,
        headers,
      });
    });
  }

  #store(update: Update, key: Buffer, needsBefore: boolean): void {
    if (needsBefore && update.before === undefined) {
      const row = this.#rows.get(key);
      update.before = row === undefined ? null : textOf(row.value);
    }
    write(this.#rows, key, nullableBytes(update.value), update.timestamp);
    update.isSettled = true;
  }
}

function nullableBytes(text: ByteText | null): Buffer | null {
  return text === null ? null : bytesOf(text);
}
