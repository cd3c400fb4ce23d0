import { type BatchHeader, readMarker } from '@naru/record';
import type { Clock } from '@naru/runtime';
import type { LeaderEpochs } from './leader-epochs.ts';
import { UnreadableError } from './log-errors.ts';
import type { ProducerStateStore } from './producers/producer-state-store.ts';
import type { Flaw } from './recovery-verdict.ts';
import { EndDigest } from './segment/batch-digest.ts';
import { type BadBatch, hasValidBatchAfter } from './segment/batch-scan.ts';
import { type BatchVisitor, logSuffix, type Segment } from './segment/segment.ts';
import { ignoreFullDisk } from './shortage.ts';
import { hasDescribedEnds, SegmentMatch } from './state/segment-match.ts';
import type { StateFile } from './state/state-file.ts';

export interface SurveyOptions {
  readonly clock: Clock;
  readonly state: StateFile;
  readonly wasCleanShutdown: boolean;
  readonly epochs: LeaderEpochs;
  /** Receives every batch that recovery reads, so that few batches must be read again. */
  readonly producers: ProducerStateStore;
}

/** Compares the segments of a log with its state. It removes nothing, and leaves a flaw's meaning to `judgeLog`. */
export class SegmentSurvey {
  /** The last valid batch that was read. */
  lastBatch: BatchHeader | undefined;
  readonly end = new EndDigest();
  readonly #options: SurveyOptions;
  readonly #segments: readonly Segment[];

  constructor(options: SurveyOptions, segments: readonly Segment[]) {
    this.#options = options;
    this.#segments = segments;
  }

  /** Stops at the first segment with a flaw. `last` is the last segment that was read. */
  async run(): Promise<{ readonly last: Segment | undefined; readonly flaw?: Flaw }> {
    for (const [i, segment] of this.#segments.entries()) {
      const next = this.#segments[i + 1];
      const flaw = (await this.#isSettled(segment, next)) ? undefined : await this.#scan(segment, next);
      if (flaw !== undefined) return { last: segment, flaw };
    }
    return { last: this.#segments.at(-1) };
  }

  /**
   * Only the two ends of a segment are read if it was synced with its indexes. After a crash, a segment that ends at
   * the recovery point may still have the indexes of an earlier shutdown.
   */
  async #isSettled(segment: Segment, next: Segment | undefined): Promise<boolean> {
    const { state, wasCleanShutdown } = this.#options;
    const { recoveryPoint, damage } = state.facts;
    const { extent } = segment.facts;
    if (extent === undefined || damage !== undefined || !segment.hasIndexFile) return false;
    if (extent.endOffset > recoveryPoint || (extent.endOffset === recoveryPoint && !wasCleanShutdown)) return false;
    if (extent.endOffset !== (next?.baseOffset ?? recoveryPoint)) return false;
    try {
      if (!(await hasDescribedEnds(segment, this.#epochOf))) return false;
      return next !== undefined || (await segment.resume(extent, this.#visit));
    } catch (error) {
      // The scan reports the bad sector.
      if (error instanceof UnreadableError) return false;
      throw error;
    }
  }

  async #scan(segment: Segment, next: Segment | undefined): Promise<Flaw | undefined> {
    const match = new SegmentMatch(segment, this.#epochOf);
    const bad = await segment.rescan((header, batch) => match.visit(header) ?? this.#visit(header, batch));
    const file = segment.path(logSuffix);
    const mismatch = bad && match.explain(bad);
    if (mismatch !== undefined) return { ...mismatch, file, mayHaveBatches: true };
    const { nextOffset: offset, sizeBytes: position } = segment;
    const invalid = bad ?? (next && next.baseOffset !== offset && { offset, position, reason: gapOf(segment, next) });
    if (invalid) return { ...invalid, file, mayHaveBatches: await this.#hasBatchAfter(segment, invalid) };
    segment.needsSeal = next !== undefined;
    // A sync seals only the last segments.
    if (next && offset < this.#options.state.facts.recoveryPoint) await ignoreFullDisk(segment.writeIndexes());
    return undefined;
  }

  async #hasBatchAfter(segment: Segment, { position, offset }: BadBatch): Promise<boolean> {
    for (const each of this.#segments.slice(this.#segments.indexOf(segment))) {
      if (await hasValidBatchAfter(await each.file(), each === segment ? position + 1 : 0, offset)) return true;
    }
    return false;
  }

  readonly #epochOf = (offset: number): number => this.#options.epochs.epochOf(offset);

  readonly #visit: BatchVisitor = (header, batch) => {
    const { state, producers, clock } = this.#options;
    this.lastBatch = header;
    this.end.add(header);
    producers.observe(header, batch, clock);
    const isFirstAbort = header.isControl && header.baseOffset < (state.facts.firstAbort ?? Number.POSITIVE_INFINITY);
    if (isFirstAbort && readMarker(batch)?.outcome === 'abort') state.note({ firstAbort: header.baseOffset });
    return undefined;
  };
}

function gapOf({ nextOffset, isEmpty, place }: Segment, next: Segment): string {
  if (next.baseOffset < nextOffset)
    return `the segment ends at offset ${nextOffset}, but the next one starts at ${next.baseOffset}`;
  const isStart = isEmpty && nextOffset === place.state.facts.startOffset;
  const hint = isStart ? '; if they were deleted on purpose, run naru log rebuild' : '';
  return `offsets ${nextOffset} to ${next.baseOffset} are missing${hint}`;
}
