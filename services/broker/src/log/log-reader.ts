import type { Logger } from '@naru/observability';
import { hasUnderstatedBatches, ScanBudget } from './earlier/understated-batches.ts';
import type { LeaderEpochs } from './leader-epochs.ts';
import type { LogBounds } from './log-bounds.ts';
import type { LogConfig } from './log-config.ts';
import type { LogHealth } from './log-health.ts';
import { emptyReadAt, type LogTail } from './log-tail.ts';
import type { DamagedBatch, FetchedBatches, ReadResult } from './log-types.ts';
import { arrivalMsMax, isExpired, showsAge, showsArrival } from './retention.ts';
import { confirmLargestTimestamp } from './segment/batch-lookup.ts';
import { logSuffix, type Segment, timeIndexSuffix } from './segment/segment.ts';
import type { SegmentList } from './segment/segment-list.ts';
import { readBatches } from './segment/segment-reader.ts';
import { findMismatch } from './state/segment-match.ts';

export interface LogReaderParts {
  readonly bounds: Readonly<LogBounds>;
  readonly segments: SegmentList;
  readonly tail: LogTail;
  readonly health: LogHealth;
  readonly leaderEpochs: LeaderEpochs;
  readonly logger?: Logger;
  /** Called when a read has failed permanently. Returns the error to throw. */
  readonly fail: (cause: unknown) => Error;
}

/** Reads a log, concurrently with all other operations. A read that overlaps a truncation or deletion is retried. */
export class LogReader {
  readonly #parts: LogReaderParts;

  /**
   * The segments of a compacted log that existed when the log was opened and whose offsets have not been checked yet.
   */
  readonly #unchecked = new WeakMap<Segment, { running?: Promise<string | undefined> | undefined }>();

  constructor(parts: LogReaderParts) {
    this.#parts = parts;
    for (const segment of parts.segments.snapshot()) if (segment.mayHaveGaps) this.#unchecked.set(segment, {});
  }

  /** Reads synchronously from memory. Returns undefined if the caller must use `read` instead. */
  readNow(offset: number, maxBytes: number, upTo: number): FetchedBatches | undefined {
    const { kind } = this.#parts.health.state;
    if (kind === 'failed' || kind === 'closed') return undefined;
    if (offset < this.#parts.bounds.logStartOffset || offset > this.#parts.bounds.logEndOffset) return undefined;
    if (offset >= upTo || offset === this.#parts.bounds.logEndOffset) return emptyReadAt(offset);
    return this.#parts.tail.read(offset, maxBytes, upTo);
  }

  /**
   * Returns complete batches, starting with the batch that contains `offset`, or with the next batch if compaction has
   * removed that offset. Returns as many batches as fit into `maxBytes`, but at least one (KIP-74). All batches end
   * below `upTo`, which is the high watermark for consumers and the log end offset for followers. Throws
   * `StorageError`.
   */
  async read(offset: number, maxBytes: number, upTo: number): Promise<ReadResult> {
    const { bounds } = this.#parts;
    for (;;) {
      this.#parts.health.assertReadable();
      const { logStartOffset, logEndOffset, truncations } = bounds;
      if (offset < logStartOffset || offset > logEndOffset)
        return { kind: 'out-of-range', logStartOffset, logEndOffset };
      const fromTail = this.readNow(offset, maxBytes, upTo);
      if (fromTail !== undefined) return fromTail;
      const segment = this.#parts.segments.holding(offset);
      const { sizeBytes } = segment;
      const epochOf = (at: number): number => this.#parts.leaderEpochs.epochOf(at);
      const result = await this.readDisk(segment, async () => {
        const damaged = this.#unchecked.has(segment) ? await this.#checkOffsets(segment) : undefined;
        return damaged ?? readBatches(segment, offset, maxBytes, Math.min(upTo, logEndOffset), epochOf);
      });
      // The log was truncated or the segment was deleted during the read, so the result may match neither the old nor
      // the new log.
      if (result === undefined || truncations !== bounds.truncations || segment.sizeBytes < sizeBytes) continue;
      if (result.kind === 'damaged') this.#parts.health.noteDamage(result.damage);
      return result;
    }
  }

  /** Runs before the first read of a segment that may have gaps. Concurrent reads share one check. */
  async #checkOffsets(segment: Segment): Promise<DamagedBatch | undefined> {
    const check = this.#unchecked.get(segment) ?? {};
    check.running ??= findMismatch(segment).finally(() => {
      check.running = undefined;
    });
    const reason = await check.running;
    if (reason === undefined) this.#unchecked.delete(segment);
    const place = { offset: segment.baseOffset, file: segment.path(logSuffix), position: 0 };
    return reason === undefined ? undefined : { kind: 'damaged', damage: { ...place, reason } };
  }

  /**
   * Returns the end offset of the records that retention deletes, which is never above the high watermark. The age of
   * each segment is verified against its batches. If they do not show it, the modification time of the file counts,
   * but only for segments up to `fileTimesEnd`. A retention that nobody has set needs both to be old enough.
   */
  async expiredEnd(
    nowMs: number,
    highWatermark: number,
    config: LogConfig,
    fileTimesEnd = highWatermark,
  ): Promise<number> {
    const end = await this.#expiredEnd(nowMs, highWatermark, config, fileTimesEnd);
    let isConfirmed = true;
    for (const segment of this.#parts.segments.sealed()) {
      if (segment.nextOffset > end) break;
      if ((await this.readDisk(segment, () => confirmLargestTimestamp(segment))) ?? true) continue;
      isConfirmed = false;
      const file = segment.path(timeIndexSuffix);
      this.#parts.logger?.warn({ file }, 'time index did not match the batches; rebuilt it');
    }
    return isConfirmed ? end : this.#expiredEnd(nowMs, highWatermark, config, fileTimesEnd);
  }

  /** The end of the segments after `from` that were closed a while ago, and whose timestamps show their arrival. */
  async timelyEnd(from: number, highWatermark: number, nowMs: number): Promise<number> {
    let end = from;
    for (const segment of this.#parts.segments.sealed()) {
      if (segment.nextOffset <= from) continue;
      const writtenMs = segment.nextOffset > highWatermark ? nowMs : ((await segment.writtenMs()) ?? nowMs);
      if (nowMs - writtenMs < arrivalMsMax) break;
      const content = await this.readDisk(segment, () => segment.content());
      if (content === undefined || content.unscannedFrom !== undefined) break;
      if (!showsArrival(content.maxTimestampMs, writtenMs)) break;
      end = segment.nextOffset;
    }
    return end;
  }

  async #expiredEnd(nowMs: number, highWatermark: number, config: LogConfig, fileTimesEnd: number): Promise<number> {
    let end = this.#parts.bounds.logStartOffset;
    const budget = new ScanBudget();
    let logBytes = this.#parts.segments.sizeBytes;
    for (const segment of this.#parts.segments.snapshot()) {
      // Uncommitted records are never deleted.
      if (segment.isEmpty || segment.nextOffset > highWatermark) break;
      const content = await this.readDisk(segment, () => segment.content());
      if (content === undefined) break;
      const { sizeBytes } = segment;
      // The records after a corrupt batch may be much younger than those before it.
      const maxTimestampMs = content.unscannedFrom === undefined ? content.maxTimestampMs : -1;
      const isTold = showsAge(maxTimestampMs, config, nowMs);
      const usesFileTime = !isTold && segment.nextOffset <= fileTimesEnd;
      const newestMs = isTold ? maxTimestampMs : usesFileTime ? ((await segment.writtenMs()) ?? nowMs) : nowMs;
      if (!isExpired({ sizeBytes, newestMs }, logBytes, config, nowMs)) break;
      if (isTold && config.isRetentionUnset) {
        const writtenMs = (await segment.writtenMs()) ?? nowMs;
        const isConfirmed = showsArrival(maxTimestampMs, writtenMs) || segment.nextOffset <= fileTimesEnd;
        if (!isExpired({ sizeBytes, newestMs: isConfirmed ? writtenMs : nowMs }, logBytes, config, nowMs)) break;
      } else if (isTold && segment.hasUnderstatedBatches !== false) {
        // The headers of understated batches do not show their age, so the last write must be old enough too.
        const written = { sizeBytes, newestMs: (await segment.writtenMs()) ?? nowMs };
        const isRecent = !isExpired(written, logBytes, config, nowMs);
        if (isRecent && (await this.readDisk(segment, () => hasUnderstatedBatches(segment, budget)))) break;
      }
      if (usesFileTime && maxTimestampMs >= 0) {
        const details = { file: segment.path(logSuffix), maxTimestampMs, writtenMs: newestMs };
        this.#parts.logger?.warn(
          details,
          'record timestamps are in the future; retention uses the time of the last write instead',
        );
      }
      logBytes -= sizeBytes;
      end = segment.nextOffset;
    }
    return end;
  }

  /**
   * Keeps the files of the segment open while `read` runs. Returns undefined when the segment was deleted, truncated or
   * replaced meanwhile. Throws `StorageError`.
   */
  async readDisk<T>(segment: Segment, read: () => Promise<T>): Promise<T | undefined> {
    try {
      return await segment.use(read);
    } catch (error) {
      if (segment.isGone) return undefined;
      this.#parts.health.assertReadable();
      throw this.#parts.fail(error);
    }
  }
}
