import { batchesOf, readMarker } from '@naru/record';
import { releaseAll } from '@naru/runtime';
import { isCompacted } from '../../log/log-config.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { readBatches } from '../../log/segment/segment-reader.ts';

/** `to` is exclusive. */
interface Span {
  readonly from: number;
  readonly to: number;
}

interface Batch extends Span {
  readonly recordsCount: number;
  /** Set for the records and the marker of a transaction. */
  readonly producerId: number | undefined;
  readonly outcome: 'commit' | 'abort' | undefined;
}

/** The survey of a deletion covers its end, where the groups that have nothing left to read are positioned. */
const surveyBytesMax = 4 * 1024 * 1024;
const readBytes = 256 * 1024;
const gapsMax = 2_000;
const missesMax = 64;

/**
 * What a leader remembers about its recent deletions, so that the losses of groups are counted in records and not in
 * offsets. An offset about which nothing is known counts as a record.
 */
export class DeletedRecords {
  /** A client has asked for the deletion of the records below this offset. */
  requestedEnd = 0;
  /** Ascending spans of transaction markers, aborted records and compacted records. */
  #gaps: readonly Span[] = [];
  /** The deleted offsets that consumers have asked for. */
  #misses: readonly Span[] = [];
  #surveyed: Span = { from: 0, to: 0 };
  /** The monotonic time of the last survey. */
  surveyedMs = 0;

  recordsIn(from: number, to: number): number {
    const overlap = (gap: Span): number => Math.max(0, Math.min(to, gap.to) - Math.max(from, gap.from));
    return this.#gaps.reduce((count, gap) => count - overlap(gap), Math.max(0, to - from));
  }

  /** Whether this broker was the leader when the offsets were deleted. */
  knows(from: number, to: number): boolean {
    return this.#surveyed.from <= from && to <= this.#surveyed.to;
  }

  /** Called when a consumer's offset is out of range. */
  missed(from: number, logStartOffset: number): void {
    if (from < 0 || from >= logStartOffset) return;
    const others = this.#misses.filter((miss) => miss.from !== from);
    this.#misses = [...others, { from, to: logStartOffset }].slice(-missesMax);
  }

  /** The records of a span that a consumer came too late for. */
  missedIn(from: number, to: number): number {
    const first = Math.min(to, ...this.#misses.filter((miss) => miss.to > from).map((miss) => miss.from));
    return this.recordsIn(Math.max(from, first), to);
  }

  /** Called before the records below `end` are deleted. */
  async survey(log: PartitionLog, end: number, nowMs: number): Promise<void> {
    const from = Math.max(log.logStartOffset, this.#surveyed.to);
    if (end <= from) return;
    this.#surveyed = { from: from === this.#surveyed.to ? this.#surveyed.from : from, to: end };
    this.surveyedMs = nowMs;
    const found = await gapsIn(log, { from, to: end });
    this.#gaps = [...this.#gaps, ...found].sort((a, b) => a.from - b.from).slice(-gapsMax);
  }
}

/** Walks backwards, so that the marker of a transaction comes before its records. */
async function gapsIn(log: PartitionLog, span: Span): Promise<Span[]> {
  const gaps: Span[] = [];
  const outcomes = new Map<number | undefined, Batch['outcome']>();
  const budget = { bytes: surveyBytesMax };
  /** The lowest offset that is known to hold a record. */
  let lowest = span.to;
  let to = span.to;
  for (let length = 1; to > span.from && gaps.length < gapsMax; length *= 4) {
    const from = Math.max(span.from, to - length);
    const batches = await batchesIn(log, { from, to }, budget);
    if (batches === undefined) break;
    to = Math.min(from, batches[0]?.from ?? from);
    for (const batch of batches.toReversed()) {
      if (batch.outcome !== undefined) outcomes.set(batch.producerId, batch.outcome);
      if (batch.recordsCount === 0 || outcomes.get(batch.producerId) === 'abort') continue;
      if (batch.to < lowest) gaps.push({ from: batch.to, to: lowest });
      // The header does not say which records compaction has kept. It tends to keep the later ones.
      lowest = Math.min(lowest, batch.to - batch.recordsCount);
    }
    // A log that ends with an ordinary batch costs only one small read.
    const isOrdinary = batches.length > 0 && batches.every(({ producerId }) => producerId === undefined);
    if (length === 1 && isOrdinary && !isCompacted(log.config)) break;
  }
  return [...gaps, { from: Math.max(to, span.from), to: lowest }].filter((gap) => gap.from < gap.to);
}

/**
 * Returns undefined if the budget is used up or a batch is damaged. It reads the segments directly, because damage in
 * records that are about to be deleted must not take the log offline.
 */
async function batchesIn(log: PartitionLog, span: Span, budget: { bytes: number }): Promise<Batch[] | undefined> {
  const batches: Batch[] = [];
  for (let offset = span.from; offset < span.to; ) {
    const segment = log.segments.find(({ nextOffset, isEmpty }) => nextOffset > offset && !isEmpty);
    if (segment === undefined || budget.bytes <= 0) return undefined;
    const maxBytes = Math.min(readBytes, (span.to - offset) * 1024);
    const read = await readBatches(segment, Math.max(offset, segment.baseOffset), maxBytes, log.logEndOffset);
    if (read.kind !== 'batches' || read.sizeBytes === 0) return undefined;
    for (const { header, bytes } of batchesOf(Buffer.concat(read.records))) {
      if (header.baseOffset >= span.to) break;
      batches.push({
        from: header.baseOffset,
        to: header.lastOffset + 1,
        recordsCount: header.isControl ? 0 : header.recordsCount,
        producerId: header.isTransactional ? header.producerId : undefined,
        outcome: header.isControl ? readMarker(bytes)?.outcome : undefined,
      });
    }
    releaseAll(read.records);
    budget.bytes -= read.sizeBytes;
    offset = read.nextOffset;
  }
  return batches;
}
