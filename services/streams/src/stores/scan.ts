import type { Window } from '../record.ts';
import type { Range, Row, Rows } from './rows.ts';
import type { Segments } from './segments.ts';
import type { Span } from './timed-keys.ts';

/** What a query asks of a store, in bytes. */
export interface Scan extends Range<Buffer> {
  /** Only this key, instead of `from` and `to`. */
  readonly key?: Buffer | undefined;
  /** Windows that start in these times, sessions that overlap them. */
  readonly timeFrom: number;
  readonly timeTo: number;
  readonly asOf?: number | undefined;
  /** The place at which an earlier scan has ended. The scan begins there. */
  readonly resume?: Buffer | undefined;
}

/** A row that a query has found, in bytes. */
export interface FoundRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly timestamp: number;
  readonly window?: Window | undefined;
  readonly validTo?: number | undefined;
}

/** Rows in the order of their places. Those that do not match come as undefined, so that a query can bound its work. */
export type Scanned = Iterable<readonly [place: Buffer, row: FoundRow | undefined]>;

/** A store that answers queries. */
export interface ScannableStore {
  scan(scan: Scan): Scanned;
}

/** What is left of a range of places for a scan that may go on from an earlier one. */
function remaining({ from, to }: Range<Buffer>, { resume, reverse }: Scan): Range<Buffer> {
  if (resume === undefined) return { from, to, reverse };
  if (reverse === true) return { from, to: to !== undefined && to.compare(resume) < 0 ? to : resume, reverse };
  return { from: from !== undefined && from.compare(resume) > 0 ? from : resume, to };
}

/** Scans a store whose places are its keys. */
export function* scanKeys(scan: Scan, rows: Rows, get: (key: Buffer) => Row<Buffer> | undefined): Scanned {
  if (scan.key === undefined) {
    for (const [key, row] of rows.range(remaining(scan, scan))) yield [key, { key, ...row }];
    return;
  }
  const row = get(scan.key);
  if (row !== undefined) yield [scan.key, { key: scan.key, ...row }];
}

/** Scans the rows of segments that have these times. `read` returns undefined for one that does not match. */
export function* scanSegments(
  scan: Scan,
  segments: Segments,
  times: Span,
  read: (place: Buffer, row: Row<Buffer>) => FoundRow | undefined,
): Scanned {
  const span = { from: Math.max(times.from, segments.earliest), to: times.to };
  const bounds = scan.key === undefined ? {} : segments.boundsOf(scan.key, span);
  for (const [place, row] of segments.byKey(remaining(bounds, scan), span)) {
    const time = segments.timeOf(place);
    const found = time >= span.from && time <= span.to ? read(place, row) : undefined;
    yield [place, scan.key === undefined || found?.key.length === scan.key.length ? found : undefined];
  }
}
