import type { FoundRow, ScannableStore } from '../stores/scan.ts';
import type { TaskState } from '../stores/task-state.ts';

/** A query of one store in one task. The query and its result can be copied by structured clone. */
export interface Query {
  readonly store: string;
  readonly key?: Uint8Array | undefined;
  readonly from?: Uint8Array | undefined;
  readonly to?: Uint8Array | undefined;
  readonly timeFrom?: number | undefined;
  readonly timeTo?: number | undefined;
  readonly asOf?: number | undefined;
  readonly reverse?: boolean | undefined;
  /** The `next` cursor of the previous page. */
  readonly after?: Uint8Array | undefined;
  readonly limit: number;
  /** Includes uncommitted updates. */
  readonly uncommitted?: boolean | undefined;
  /** Allows reads from standby and restoring tasks. */
  readonly stale?: boolean | undefined;
}

/** A row with its position in the order of the store. */
export interface PlacedRow extends FoundRow {
  readonly place: Uint8Array;
}

export interface QueryResult {
  readonly rows: readonly PlacedRow[];
  /** The last position that was scanned, if more rows may follow. */
  readonly next: Uint8Array | undefined;
}

/** A query runs on the thread of its task and blocks processing, so a page ends at these limits. */
export const scannedRowsMax = 10_000;
const pageBytesMax = 1024 * 1024;

/** Reads one page. */
export function runQuery(state: TaskState, query: Query): QueryResult {
  const { store: name, timeFrom = 0, timeTo = Number.MAX_SAFE_INTEGER, asOf, reverse, limit } = query;
  const store = (query.uncommitted === true ? state.store(name) : state.committedStore(name)) as ScannableStore;
  const key = query.key && asBuffer(query.key);
  const from = query.from && asBuffer(query.from);
  const to = query.to && asBuffer(query.to);
  const resume = query.after && asBuffer(query.after);
  const rows: PlacedRow[] = [];
  let [scanned, bytes] = [0, 0];
  let last: Buffer | undefined;
  for (const [place, row] of store.scan({ key, from, to, resume, timeFrom, timeTo, asOf, reverse })) {
    if (resume?.equals(place)) continue;
    if (rows.length >= limit || scanned++ >= scannedRowsMax || bytes >= pageBytesMax) return { rows, next: last };
    last = place;
    if (row === undefined) continue;
    const { value, timestamp, window, validTo } = row;
    rows.push({ key: row.key, value, timestamp, window, validTo, place });
    bytes += place.length + row.value.length;
  }
  return { rows, next: undefined };
}

/** Merges the results of several partitions into one page. */
export function mergeResults(results: readonly QueryResult[], { limit, reverse }: Query): QueryResult {
  if (results.length === 1) return results[0]!;
  const order = (a: Uint8Array, b: Uint8Array): number =>
    reverse === true ? Buffer.compare(b, a) : Buffer.compare(a, b);
  const all = results.flatMap(({ rows }) => rows).sort((a, b) => order(a.place, b.place));
  const ends = results.flatMap(({ next }) => (next === undefined ? [] : [next]));
  if (all.length > limit) ends.push(all[limit - 1]!.place);
  // Beyond the earliest end, a partition may have rows that it has not returned yet.
  const [next] = ends.sort(order);
  return { rows: next === undefined ? all : all.filter(({ place }) => order(place, next) <= 0), next };
}

/** A Buffer arrives in another thread as a plain Uint8Array. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
