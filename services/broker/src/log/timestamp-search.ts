import { DecodeBudget, readBatchHeader } from '@naru/record';
import { releaseAll, type TurnScheduler } from '@naru/runtime';
import { type ScanBudget, UnderstatedSearch } from './earlier/understated-batches.ts';
import type { LogConfig } from './log-config.ts';
import { StorageError } from './log-errors.ts';
import type { LogReader, LogReaderParts } from './log-reader.ts';
import type { DamagedBatch, TimestampOffset } from './log-types.ts';
import { largestTimestamp } from './segment/batch-lookup.ts';
import type { Segment } from './segment/segment.ts';
import { decodeMaxTimestamp, findTimestamp, readBatches } from './segment/segment-reader.ts';

type Parts = Pick<LogReaderParts, 'bounds' | 'segments' | 'health'> & { readonly scheduler: TurnScheduler };

/** One search by time in the segments of a log. The methods throw `StorageError`. */
export class TimestampSearch {
  readonly #parts: Parts;
  readonly #reader: LogReader;
  readonly #understated: UnderstatedSearch;

  constructor(parts: Parts, reader: LogReader, config: LogConfig, budget: ScanBudget | undefined) {
    this.#parts = parts;
    this.#reader = reader;
    this.#understated = new UnderstatedSearch(
      parts.bounds,
      config['message.timestamp.after.max.ms'],
      parts.scheduler,
      budget,
    );
  }

  /** The first record whose timestamp is at least `timestampMs`; undefined when there is none. */
  async first(timestampMs: number): Promise<TimestampOffset | undefined> {
    const { bounds, health, segments } = this.#parts;
    for (const segment of segments.snapshot()) {
      health.assertReadable();
      if (!this.#hasRecords(segment)) continue;
      const found = await this.#reader.readDisk(segment, () => this.#firstIn(segment, timestampMs));
      if (found === undefined) {
        // The segment was replaced by a cleaned segment, which may contain the record.
        if (segment.isGone && segment.nextOffset > bounds.logStartOffset) return this.first(timestampMs);
        continue;
      }
      if ('kind' in found) throw this.#errorOf(found);
      return found.offset < bounds.logEndOffset ? found : undefined;
    }
    return undefined;
  }

  /** The first record with the largest timestamp (KIP-734). */
  async largest(): Promise<TimestampOffset | undefined> {
    let largestMs = -1;
    let holder: Segment | undefined;
    // The newest segment usually rules out the understated batches of the others.
    for (const segment of this.#parts.segments.snapshot().toReversed()) {
      if (!this.#hasRecords(segment)) continue;
      const outcome = await this.#reader.readDisk(segment, async () => {
        const statedMs = await largestTimestamp(segment);
        if (statedMs > largestMs) [largestMs, holder] = [statedMs, segment];
        const isPartial = (await segment.content()).unscannedFrom !== undefined;
        const later = isPartial ? await this.#firstIn(segment, Number.MAX_SAFE_INTEGER) : undefined;
        if (later !== undefined && 'kind' in later) return later;
        return this.#understated.largest(segment, largestMs);
      });
      if (typeof outcome === 'object') throw this.#errorOf(outcome);
      largestMs = outcome ?? largestMs;
    }
    if (largestMs < 0) return undefined;
    return (await this.first(largestMs)) ?? (holder && this.#largestOfOverstated(holder));
  }

  /** The header of an undecoded batch can exceed all its records. kafka-go often rounds it up by a millisecond. */
  async #largestOfOverstated(segment: Segment): Promise<TimestampOffset | undefined> {
    const read = await this.#reader.readDisk(segment, async () =>
      readBatches(segment, (await segment.content()).maxTimestampOffset, 1, Number.MAX_SAFE_INTEGER),
    );
    if (read?.kind !== 'batches') return undefined;
    const [batch] = read.records;
    const largestMs = (batch && decodeMaxTimestamp(readBatchHeader(batch), batch, new DecodeBudget(1))) ?? -1;
    releaseAll(read.records);
    return largestMs < 0 ? undefined : this.first(largestMs);
  }

  async #firstIn(segment: Segment, timestampMs: number): Promise<TimestampOffset | DamagedBatch | undefined> {
    const largestMs = await largestTimestamp(segment);
    const { times, unscannedFrom } = await segment.content();
    // The search must reach a corrupt batch and report it, instead of skipping the records behind it.
    const mayMatch = largestMs >= timestampMs || unscannedFrom !== undefined;
    const fromOffset = this.#parts.bounds.logStartOffset;
    const start = Math.max(fromOffset, Math.min(times.offsetFor(timestampMs), unscannedFrom ?? segment.nextOffset));
    const target = { timestampMs, fromOffset };
    const indexed = mayMatch ? await findTimestamp(segment, target, start, this.#parts.scheduler) : undefined;
    return this.#understated.first(segment, target, indexed);
  }

  #hasRecords(segment: Segment): boolean {
    return segment.nextOffset > this.#parts.bounds.logStartOffset && !segment.isEmpty;
  }

  #errorOf({ damage }: DamagedBatch): StorageError {
    this.#parts.health.noteDamage(damage);
    return new StorageError('damaged', damage.reason);
  }
}
