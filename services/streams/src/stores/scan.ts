import type { Window } from '../record.ts';
import type { Range, Row, Rows } from './rows.ts';
import type { Segments } from './segments.ts';
import type { Span } from './timed-keys.ts';

/** A query of a store, with serialized keys. */
export interface Scan extends Range<Buffer> {
  /** Only this key, instead of `from` and `to`. */
  readonly key?: Buffer | undefined;
  /** Selects the windows that start in this time range, or the sessions that overlap it. */
  readonly timeFrom: number;
  readonly timeTo: number;
  readonly asOf?: number | undefined;
  /** The position at which an earlier scan ended and this scan starts. */
  readonly resume?: Buffer | undefined;
}

/** A serialized row that a query has found. */
export interface FoundRow {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly timestamp: number;
  readonly window?: Window | undefined;
  readonly validTo?: number | undefined;
}

/** Rows in position order. Rows that do not match are yielded as undefined, so that a query can bound its work. */
export type Scanned = Iterable<readonly [place: Buffer, row: FoundRow | undefined]>;

/** A queryable store. */
export interface ScannableStore {
  scan(scan: Scan): Scanned;
}

/** Returns the part of a range that remains after an earlier scan, if any. */
function remaining({ from, to }: Range<Buffer>, { resume, reverse }: Scan): Range<Buffer> {
  if (resume === undefined) return { from, to, reverse };
  if (reverse === true) return { from, to: to !== undefined && to.compare(resume) < 0 ? to : resume, reverse };
  return { from: from !== undefined && from.compare(resume) > 0 ? from : resume, to };
}

/** Scans a store in which the position of a row is its key. */
export function* scanKeys(scan: Scan, rows: Rows, get: (key: Buffer) => Row<Buffer> | undefined): Scanned {
  if (scan.key === undefined) {
    for (const [key, row] of rows.range(remaining(scan, scan)))
      yield [key, { key, value: row.value, timestamp: row.timestamp }];
    return;
  }
  const row = get(scan.key);
  if (row !== undefined) yield [scan.key, { key: scan.key, ...row }];
}

/** Scans the segments that overlap a time range. `read` returns undefined for a row that does not match. */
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
