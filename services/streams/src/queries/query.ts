import type { FoundRow, ScannableStore } from '../stores/scan.ts';
import type { TaskState } from '../stores/task-state.ts';

/** A question to one store of one task. It survives a structured clone, and so does the answer. */
export interface Query {
  readonly store: string;
  readonly key?: Uint8Array | undefined;
  readonly from?: Uint8Array | undefined;
  readonly to?: Uint8Array | undefined;
  readonly timeFrom?: number | undefined;
  readonly timeTo?: number | undefined;
  readonly asOf?: number | undefined;
  readonly reverse?: boolean | undefined;
  /** `next` of the page before. */
  readonly after?: Uint8Array | undefined;
  readonly limit: number;
  /** Also read what is not committed. */
  readonly uncommitted?: boolean | undefined;
  /** A standby, or a task that is still restoring, may answer. */
  readonly stale?: boolean | undefined;
}

/** A row with its place in the order of the store. */
export interface PlacedRow extends FoundRow {
  readonly place: Uint8Array;
}

export interface QueryResult {
  readonly rows: readonly PlacedRow[];
  /** The last place that was looked at, if more may follow. */
  readonly next: Uint8Array | undefined;
}

/** A query runs on the thread of its task and holds up its records, so a page ends at these limits. */
export const scannedRowsMax = 10_000;
const pageBytesMax = 1024 * 1024;

/** Reads one page. */
export function runQuery(state: TaskState, query: Query): QueryResult {
  const { store: name, timeFrom = 0, timeTo = Number.MAX_SAFE_INTEGER, asOf, reverse, limit } = query;
  const store = (query.uncommitted === true ? state.store(name) : state.committedStore(name)) as ScannableStore;
  const [key, from, to, resume] = [query.key, query.from, query.to, query.after].map(
    (bytes) => bytes && asBuffer(bytes),
  );
  const rows: PlacedRow[] = [];
  let [scanned, bytes] = [0, 0];
  let last: Buffer | undefined;
  for (const [place, row] of store.scan({ key, from, to, resume, timeFrom, timeTo, asOf, reverse })) {
    if (resume?.equals(place)) continue;
    if (rows.length >= limit || scanned++ >= scannedRowsMax || bytes >= pageBytesMax) return { rows, next: last };
    last = place;
    if (row === undefined) continue;
    rows.push({ ...row, place });
    bytes += place.length + row.value.length;
  }
  return { rows, next: undefined };
}

/** The first page of the results of several partitions together. */
export function mergeResults(results: readonly QueryResult[], { limit, reverse }: Query): QueryResult {
  const order = (a: Uint8Array, b: Uint8Array): number =>
    reverse === true ? Buffer.compare(b, a) : Buffer.compare(a, b);
  const all = results.flatMap(({ rows }) => rows).sort((a, b) => order(a.place, b.place));
  const ends = results.flatMap(({ next }) => (next === undefined ? [] : [next]));
  if (all.length > limit) ends.push(all[limit - 1]!.place);
  // Beyond the earliest end, a partition may have rows that it has not told yet.
  const [next] = ends.sort(order);
  return { rows: next === undefined ? all : all.filter(({ place }) => order(place, next) <= 0), next };
}

/** A Buffer arrives in another thread as a plain Uint8Array. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
