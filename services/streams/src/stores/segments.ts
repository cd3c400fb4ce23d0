import { int64, readInt64 } from '../serialization/int64.ts';
import type { Range, Row, Rows, StoreStorage } from './rows.ts';
import { keyWithTime, type Span } from './timed-keys.ts';

type Found = readonly [key: Buffer, row: Row<Buffer>];

/** The minimum length of a segment, as in Java. */
const segmentMinMs = 60_000;
const indexRow: Row<Buffer> = { value: Buffer.alloc(0), timestamp: 0 };

interface Segment {
  readonly start: number;
  readonly rows: Rows;
  /** The same keys with their suffix moved to the front. Exists only in stores that are read by time. */
  index: Rows | undefined;
}

/**
 * Rows that expire after a retention period, and whose key suffix starts with a timestamp. Rows are grouped by time
 * into segments, which are dropped as a whole. A row expires at the exact millisecond, even if its segment still
 * exists, because results depend on the expiry.
 */
export class Segments {
  readonly #storage: StoreStorage;
  readonly #retentionMs: number;
  readonly #segmentMs: number;
  readonly #suffixBytes: number;
  readonly #keepsExpired: boolean;
  /** Ordered by time. The list is replaced rather than modified, so that it can be iterated during writes. */
  #segments: readonly Segment[];
  #latest: number;

  /** With `keepsExpired`, the owner decides when an expired segment is deleted. */
  constructor(storage: StoreStorage, retentionMs: number, suffixBytes: number, keepsExpired = false) {
    this.#keepsExpired = keepsExpired;
    this.#storage = storage;
    this.#retentionMs = retentionMs;
    this.#suffixBytes = suffixBytes;
    // Rows on disk stay in their segments when the application changes the retention.
    this.#segmentMs = storage.numbers.get('segment') ?? Math.max(Math.floor(retentionMs / 2), segmentMinMs);
    storage.numbers.set('segment', this.#segmentMs);
    this.#latest = storage.numbers.get('latest') ?? -1;
    const parts = storage.parts().sort((a, b) => a - b);
    this.#segments = parts
      .filter((part) => part >= 0)
      .map((start) => ({
        start,
        rows: storage.openRows(start),
        index: parts.includes(indexPart(start)) ? storage.openRows(indexPart(start)) : undefined,
      }));
  }

  /** The earliest timestamp that has not expired. */
  get earliest(): number {
    return Math.max(0, this.#latest - this.#retentionMs + 1);
  }

  /** The highest timestamp that was written, or -1. */
  get latest(): number {
    return this.#latest;
  }

  /** The start of the newest segment, or -1. */
  get lastStart(): number {
    return this.#segments.at(-1)?.start ?? -1;
  }

  /** Returns the spans of the segments in which all rows have expired, oldest first. */
  expiredSegments(): Span[] {
    const expired = this.#segments.filter((segment) => this.#hasExpired(segment));
    return expired.map(({ start }) => ({ from: start, to: start + this.#segmentMs - 1 }));
  }

  deleteSegment(start: number): void {
    this.#storage.dropRows(start);
    this.#storage.dropRows(indexPart(start));
    this.#segments = this.#segments.filter((segment) => segment.start !== start);
  }

  timeOf(key: Buffer): number {
    return readInt64(key, -this.#suffixBytes);
  }

  /** Also finds an expired row whose segment still exists. */
  get(key: Buffer): Row<Buffer> | undefined {
    return this.#find(this.timeOf(key))?.rows.get(key);
  }

  /** Ignores a row that has already expired. */
  set(key: Buffer, row: Row<Buffer>): void {
    const segment = this.#forWriting(this.timeOf(key));
    segment?.rows.set(key, row);
    segment?.index?.set(rotated(key, -this.#suffixBytes), indexRow);
  }

  delete(key: Buffer): void {
    const segment = this.#forWriting(this.timeOf(key));
    segment?.rows.delete(key);
    segment?.index?.delete(rotated(key, -this.#suffixBytes));
  }

  /** Returns the range that contains the rows of a key (without its suffix). The range may also contain longer keys. */
  boundsOf(key: Buffer, { from, to }: Span, reverse = false): Range<Buffer> {
    return { from: this.#bound(key, Math.ceil(from), 0), to: this.#bound(key, Math.floor(to), 0xff), reverse };
  }

  /** Iterates over the rows of a key (without its suffix) in timestamp order. */
  *ofKey(key: Buffer, times: Span, reverse = false): Iterable<Found> {
    const span = { from: Math.max(times.from, this.earliest), to: times.to };
    const segments = this.#within(span);
    if (segments.length === 0) return;
    const bounds = this.boundsOf(key, span, reverse);
    const length = key.length + this.#suffixBytes;
    for (const { rows } of reverse ? segments.reverse() : segments)
      for (const found of rows.range(bounds)) if (found[0].length === length) yield found;
  }

  /** Iterates over the segments, each in key order. */
  *all(): Iterable<Found> {
    for (const { rows } of this.#segments)
      for (const found of rows.range({})) if (this.timeOf(found[0]) >= this.earliest) yield found;
  }

  /** Iterates over the rows of all keys in timestamp order. The first call for a segment builds its index. */
  *byTime(times: Span): Iterable<Found> {
    const span = { from: Math.max(times.from, this.earliest), to: Math.min(times.to, Number.MAX_SAFE_INTEGER) };
    for (const segment of this.#within(span)) {
      if (!this.#segments.includes(segment)) continue;
      segment.index ??= this.#buildIndex(segment);
      for (const [indexed] of segment.index.range({ from: int64(span.from), to: int64(span.to + 1) })) {
        const key = rotated(indexed, this.#suffixBytes);
        const row = segment.rows.get(key);
        if (row !== undefined) yield [key, row];
      }
    }
  }

  /** Iterates in key order over the segments that overlap a time range. Includes expired rows. */
  *byKey(keys: Range<Buffer>, times: Span): Iterable<Found> {
    const direction = keys.reverse === true ? -1 : 1;
    const walks = this.#within(times).map(({ rows }) => rows.range(keys)[Symbol.iterator]());
    const heads = walks.map((walk): Found | undefined => walk.next().value);
    for (;;) {
      let first: Found | undefined;
      for (const head of heads) if (head && (!first || head[0].compare(first[0]) * direction < 0)) first = head;
      if (first === undefined) return;
      yield first;
      const index = heads.indexOf(first);
      heads[index] = walks[index]!.next().value;
    }
  }

  #bound(key: Buffer, time: number, filler: number): Buffer {
    const bytes = keyWithTime(key, Math.min(Math.max(0, time), Number.MAX_SAFE_INTEGER), this.#suffixBytes);
    for (let i = key.length + 8; i < bytes.length; i++) bytes[i] = filler;
    return bytes;
  }

  #within({ from, to }: Span): Segment[] {
    return this.#segments.filter(({ start }) => from <= to && start <= to && start + this.#segmentMs > from);
  }

  #find(time: number): Segment | undefined {
    return this.#segments.findLast(({ start }) => start <= time && time < start + this.#segmentMs);
  }

  #forWriting(time: number): Segment | undefined {
    if (time > this.#latest) this.#advance(time);
    if (time < this.earliest) return undefined;
    const known = this.#find(time);
    if (known !== undefined) return known;
    const start = time - (time % this.#segmentMs);
    const segment: Segment = { start, rows: this.#storage.openRows(start), index: undefined };
    if (this.#storage.numbers.has('indexed')) segment.index = this.#buildIndex(segment);
    this.#segments = [...this.#segments, segment].sort((a, b) => a.start - b.start);
    return segment;
  }

  #advance(time: number): void {
    this.#latest = time;
    this.#storage.numbers.set('latest', time);
    for (const segment of this.#segments) {
      if (this.#keepsExpired || !this.#hasExpired(segment)) return;
      this.deleteSegment(segment.start);
    }
  }

  #hasExpired({ start }: Segment): boolean {
    return start + this.#segmentMs <= this.earliest;
  }

  #buildIndex({ start, rows }: Segment): Rows {
    this.#storage.numbers.set('indexed', 1);
    const index = this.#storage.openRows(indexPart(start));
    for (const [key] of rows.range({})) index.set(rotated(key, -this.#suffixBytes), indexRow);
    return index;
  }
}

function indexPart(start: number): number {
  return -start - 1;
}

function rotated(bytes: Buffer, at: number): Buffer {
  const result = Buffer.allocUnsafe(bytes.length);
  for (let i = 0; i < bytes.length; i++) result[i] = bytes[(i + at + bytes.length) % bytes.length]!;
  return result;
}
