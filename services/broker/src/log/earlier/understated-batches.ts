/**
 * Releases before 0.7.0 stored the largest timestamp in the header of a batch as the producer sent it, for example as
 * -1. Such an *understated* batch is missing from the time index. It cannot be corrected, because replicas and backups
 * compare their bytes, so searches and retention look for these batches here. The results are kept only in memory.
 */
import { batchesOf, batchHeaderBytes, DecodeBudget, understatesTimestamp } from '@naru/record';
import { releaseAll, type TurnScheduler } from '@naru/runtime';
import type { LogBounds } from '../log-bounds.ts';
import type { DamagedBatch, TimestampOffset } from '../log-types.ts';
import { scanBatches } from '../segment/batch-scan.ts';
import type { Segment } from '../segment/segment.ts';
import { decodeMaxTimestamp, findTimestamp, readBatches, type TimestampTarget } from '../segment/segment-reader.ts';
import { headerIn } from '../segment/stored-header.ts';
import { TimeIndex } from '../segment/time-index.ts';

/** The default of `request.max.scanned.bytes`. */
const scannedBytesMax = 64 * 1024 * 1024;
const samplesMax = 32;
const sampleBytes = 8 * 1024;
/** The bytes that are read or decoded without a pause, and for one entry of the index. */
const stepBytes = 1024 * 1024;

/** Limits how much is read only to learn that segments have no understated batch, which is true of almost all. */
export class ScanBudget {
  #leftBytes: number;

  constructor(bytesMax: number = scannedBytesMax) {
    this.#leftBytes = bytesMax;
  }

  take(bytes: number): boolean {
    if (bytes > this.#leftBytes) return false;
    this.#leftBytes -= bytes;
    return true;
  }
}

/** Reads a segment at most once. If it exceeds the budget, only samples are read, including both ends. */
export async function hasUnderstatedBatches(segment: Segment, budget: ScanBudget): Promise<boolean> {
  if (segment.hasUnderstatedBatches !== undefined) return segment.hasUnderstatedBatches;
  const isFound = await (budget.take(segment.sizeBytes) ? isInAnyBatch(segment) : isInSamples(segment));
  // A follower may have appended such a batch in the meantime.
  segment.hasUnderstatedBatches ||= isFound;
  return segment.hasUnderstatedBatches;
}

async function isInAnyBatch(segment: Segment): Promise<boolean> {
  const from = { position: 0, offset: segment.baseOffset, end: segment.sizeBytes, mayHaveGaps: segment.mayHaveGaps };
  const found = 'understated';
  const { bad } = await scanBatches(await segment.file(), from, (header) =>
    understatesTimestamp(header) ? found : undefined,
  );
  // The samples also reach the batches behind a corrupt one.
  return bad !== undefined && (bad.reason === found || isInSamples(segment));
}

async function isInSamples(segment: Segment): Promise<boolean> {
  const [file, { offsets }] = [await segment.file(), await segment.content()];
  const length = Math.min(samplesMax, 2 + Math.floor(segment.sizeBytes / stepBytes));
  const distance = (segment.nextOffset - segment.baseOffset) / (length - 1);
  const positions = Array.from({ length }, (_, i) =>
    offsets.positionFor(segment.baseOffset + Math.round(i * distance)),
  );
  for (const position of new Set(positions)) {
    const bytes = await file.read(position, sampleBytes);
    for (let at = 0; ; ) {
      const header = headerIn(bytes.subarray(at));
      if (header === undefined || header.sizeBytes < batchHeaderBytes) break;
      if (understatesTimestamp(header)) return true;
      at += header.sizeBytes;
    }
  }
  return false;
}

type Found = TimestampOffset | DamagedBatch | undefined;

/** An index is valid until its log is truncated. */
const indexes = new WeakMap<Segment, { readonly index: UnderstatedIndex; readonly truncations: number }>();

/** Corrects what the time indexes of a log's segments have told one search. */
export class UnderstatedSearch {
  readonly #bounds: Readonly<LogBounds>;
  readonly #aheadMsMax: number;
  readonly #scheduler: TurnScheduler;
  readonly #budget: ScanBudget;

  constructor(
    bounds: Readonly<LogBounds>,
    aheadMsMax: number,
    scheduler: TurnScheduler,
    budget: ScanBudget = new ScanBudget(),
  ) {
    this.#scheduler = scheduler;
    this.#bounds = bounds;
    this.#aheadMsMax = aheadMsMax;
    this.#budget = budget;
  }

  /** Returns `indexed`, unless an understated batch has an earlier match. */
  async first(segment: Segment, { timestampMs, fromOffset }: TimestampTarget, indexed: Found): Promise<Found> {
    if (indexed && ('kind' in indexed || indexed.offset <= Math.max(fromOffset, segment.baseOffset))) return indexed;
    const other = await (await this.#indexOf(segment, timestampMs))?.find(timestampMs, fromOffset);
    if (indexed === undefined || other === undefined) return indexed ?? other;
    return 'kind' in other || other.offset < indexed.offset ? other : indexed;
  }

  /** Raises `knownMs` to the largest timestamp in the understated batches. */
  async largest(segment: Segment, knownMs: number): Promise<number | DamagedBatch> {
    const index = await this.#indexOf(segment, knownMs);
    return (await index?.extendTo(Number.POSITIVE_INFINITY)) ?? Math.max(knownMs, index?.maxTimestampMs ?? -1);
  }

  /** Returns undefined if the segment has no understated batch that can reach the timestamp. */
  async #indexOf(segment: Segment, timestampMs: number): Promise<UnderstatedIndex | undefined> {
    if (segment.hasUnderstatedBatches === false) return undefined;
    const isReached = timestampMs <= (indexes.get(segment)?.index.maxTimestampMs ?? -1);
    if (!isReached && timestampMs > ((await segment.writtenMs()) ?? timestampMs) + this.#aheadMsMax) return undefined;
    if (!(await hasUnderstatedBatches(segment, this.#budget))) return undefined;
    const { truncations } = this.#bounds;
    if (indexes.get(segment)?.truncations !== truncations)
      indexes.set(segment, { index: new UnderstatedIndex(segment, this.#scheduler), truncations });
    return indexes.get(segment)?.index;
  }
}

/** A time index of the understated batches of a segment, with 12 bytes for each MiB of records. */
class UnderstatedIndex {
  /** Of the batches that were read so far. */
  maxTimestampMs = -1;
  readonly #segment: Segment;
  readonly #scheduler: TurnScheduler;
  /** An entry has the first offset of a step, and the smallest timestamp that no earlier step has reached. */
  readonly #times: TimeIndex;
  #nextOffset: number;
  #step: Promise<DamagedBatch | undefined> | undefined;

  constructor(segment: Segment, scheduler: TurnScheduler) {
    this.#scheduler = scheduler;
    this.#segment = segment;
    this.#times = new TimeIndex(segment.baseOffset);
    this.#nextOffset = segment.baseOffset;
  }

  /** Reads until a record has reached the timestamp. A search that is repeated after a timeout joins the first one. */
  async extendTo(timestampMs: number): Promise<DamagedBatch | undefined> {
    const end = this.#segment.nextOffset;
    while (this.maxTimestampMs < timestampMs && this.#nextOffset < Math.min(end, this.#segment.nextOffset)) {
      this.#step ??= this.#readStep().finally(() => {
        this.#step = undefined;
      });
      const damaged = await this.#step;
      if (damaged !== undefined) return damaged;
    }
    return undefined;
  }

  /** Like `findTimestamp`, for the understated batches. */
  async find(timestampMs: number, fromOffset: number): Promise<Found> {
    const damaged = await this.extendTo(timestampMs);
    if (damaged !== undefined || this.maxTimestampMs < timestampMs) return damaged;
    const start = Math.max(fromOffset, this.#times.offsetFor(timestampMs));
    const target = { timestampMs, fromOffset: start, alsoDecodes: understatesTimestamp };
    return findTimestamp(this.#segment, target, start, this.#scheduler);
  }

  async #readStep(): Promise<DamagedBatch | undefined> {
    const start = this.#nextOffset;
    const read = await readBatches(this.#segment, start, stepBytes, Number.MAX_SAFE_INTEGER);
    if (read.kind === 'damaged') return read;
    const budget = new DecodeBudget(stepBytes);
    let [largestMs, end] = [-1, start + 1];
    for (const { header, bytes } of read.records.flatMap((records) => [...batchesOf(records)])) {
      if (budget.isSpent) break;
      end = header.lastOffset + 1;
      if (!understatesTimestamp(header)) continue;
      // If the records are unknown, searches must not pass them.
      const timestampMs = decodeMaxTimestamp(header, bytes, budget) ?? (await this.#segment.writtenMs());
      largestMs = Math.max(largestMs, timestampMs ?? header.baseTimestampMs);
    }
    releaseAll(read.records);
    if (largestMs > this.maxTimestampMs) {
      this.#times.maybeAppend(this.maxTimestampMs + 1, start);
      this.maxTimestampMs = largestMs;
    }
    this.#nextOffset = end;
    return undefined;
  }
}
