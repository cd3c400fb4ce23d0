import { type BatchHeader, readMarker } from '@naru/record';
import type { Clock } from '@naru/runtime';
import { EpochRecovery } from './epoch-recovery.ts';
import type { FileProofs } from './files/file-proofs.ts';
import type { LeaderEpochs } from './leader-epochs.ts';
import { UnreadableError } from './log-errors.ts';
import type { LogDamage } from './log-types.ts';
import type { ProducerStateStore } from './producers/producer-state-store.ts';
import type { LogFacts, SegmentFlaws } from './recovery-verdict.ts';
import { EndDigest } from './segment/batch-digest.ts';
import { type BadBatch, hasValidBatchAfter } from './segment/batch-scan.ts';
import { GapCheck } from './segment/gap-check.ts';
import { findForeignStart, findOlderVersion, findWrongEnd } from './segment/sealed-check.ts';
import { type BatchVisitor, logSuffix, type Segment } from './segment/segment.ts';
import type { AbortMark } from './transactions/abort-mark.ts';

export interface SurveyOptions
  extends Pick<LogFacts, 'wasCleanShutdown' | 'recoveryPoint' | 'damageMark' | 'markedDamage'> {
  readonly clock: Clock;
  readonly epochs: LeaderEpochs;
  readonly proofs: FileProofs;
  /** Receives every batch that recovery reads, so that few batches must be read again. */
  readonly producers: ProducerStateStore;
  /** Receives every unsynced ABORT marker. */
  readonly abortMark: AbortMark;
}

/** Reads the segments of a log for recovery. It removes nothing, and leaves the meaning of a flaw to `judgeLog`. */
export class SegmentSurvey {
  /** The last batch that was read, which may have been rejected. */
  lastBatch: BatchHeader | undefined;
  readonly end = new EndDigest();
  readonly #options: SurveyOptions;
  readonly #segments: readonly Segment[];
  /** There is no usable epoch checkpoint. */
  readonly #mustBuildEpochs: boolean;
  readonly #readsAll: boolean;
  readonly #epochRecovery: EpochRecovery;
  /** The batch that the last scan has found at the base offset of its segment. */
  #firstBatch: BatchHeader | undefined;

  constructor(options: SurveyOptions, segments: readonly Segment[], mustBuildEpochs: boolean) {
    const wasDamaged = options.damageMark !== 'none';
    this.#options = options;
    this.#segments = segments;
    this.#mustBuildEpochs = mustBuildEpochs;
    this.#readsAll = mustBuildEpochs || wasDamaged;
    // The checkpoint of a damaged log was cut at the damage.
    const coveredEnd = wasDamaged ? (options.markedDamage?.offset ?? -1) + 1 : Number.POSITIVE_INFINITY;
    this.#epochRecovery = new EpochRecovery(options.epochs, {
      syncedEnd: options.wasCleanShutdown ? Number.POSITIVE_INFINITY : options.recoveryPoint,
      verifiedEnd: options.epochs.wasVerified ? coveredEnd : 0,
    });
  }

  /** Stops at the first segment with a flaw. `last` is the last segment that was read. */
  async run(): Promise<{ readonly last: Segment | undefined; readonly flaws: SegmentFlaws }> {
    for (const [i, segment] of this.#segments.entries()) {
      const flaws = await this.#check(segment, i);
      if (Object.values(flaws).some(Boolean)) return { last: segment, flaws };
      const { nextOffset: offset, sizeBytes: position } = segment;
      const next = this.#segments[i + 1]?.baseOffset ?? offset;
      if (next === offset) continue;
      const reason = `offsets ${offset} to ${next} are missing`;
      return { last: segment, flaws: await this.#describeInvalid(segment, { offset, position, reason }) };
    }
    return { last: this.#segments.at(-1), flaws: {} };
  }

  /** Fits the epoch checkpoint to the segments that remain. Returns false if it contradicts them. */
  async reconcileEpochs(remaining: readonly Segment[], startOffset: number, endOffset: number): Promise<boolean> {
    const agrees =
      this.#mustBuildEpochs ||
      (await this.#epochRecovery.checkpointAgrees(remaining, startOffset, endOffset).catch(falseIfUnreadable));
    if (!agrees) return false;
    this.#epochRecovery.reconcile(startOffset, endOffset);
    const unconfirmed = this.#epochRecovery.unconfirmedEpoch(startOffset, endOffset);
    if (unconfirmed !== undefined) this.#options.proofs.adoptEpoch(unconfirmed);
    return true;
  }

  async #check(segment: Segment, i: number): Promise<SegmentFlaws> {
    const { proofs } = this.#options;
    const file = segment.path(logSuffix);
    const inFile = (bad: BadBatch | false | undefined): LogDamage | undefined => (bad ? { ...bad, file } : undefined);
    const flaws: SegmentFlaws = this.#mustScan(i)
      ? await this.#describeInvalid(segment, await this.#scan(i))
      : { wrongEnd: inFile(await findWrongEnd(segment)) };
    const olderVersion = inFile(await findOlderVersion(segment));
    if (segment.isEmpty || !proofs.isProvenEmpty(segment)) {
      const foreign = inFile(await findForeignStart(segment, proofs, this.#firstBatch).catch(falseIfUnreadable));
      return { ...flaws, olderVersion, foreign };
    }
    this.#epochRecovery.forgetFrom(segment.baseOffset);
    const reason = 'this log never synced a batch in the segment; if it is the right file, delete its .proof.tmp file';
    return { ...flaws, olderVersion, unexpected: { offset: segment.baseOffset, file, position: 0, reason } };
  }

  async #describeInvalid(segment: Segment, bad: BadBatch | undefined): Promise<SegmentFlaws> {
    if (bad === undefined) return {};
    const { offset, position, reason, isUnreadable } = bad;
    let hasLaterBatch = false;
    for (const each of this.#segments.slice(this.#segments.indexOf(segment))) {
      hasLaterBatch ||= await hasValidBatchAfter(await each.file(), each === segment ? position + 1 : 0, offset);
    }
    return { invalid: { offset, file: segment.path(logSuffix), position, reason }, isUnreadable, hasLaterBatch };
  }

  /**
   * The last segment is always scanned, because no following segment shows where it ends. Other segments are scanned if
   * they may not have been durable. A segment that ends exactly at the recovery point may still have the indexes of an
   * earlier shutdown.
   */
  #mustScan(i: number): boolean {
    const next = this.#segments[i + 1];
    if (next === undefined || this.#readsAll) return true;
    return !this.#options.wasCleanShutdown && next.baseOffset >= this.#options.recoveryPoint;
  }

  async #scan(i: number): Promise<BadBatch | undefined> {
    const segment = this.#segments[i] as Segment;
    const gaps = new GapCheck(segment, this.#segments[i + 1], this.#options.recoveryPoint);
    const visit: BatchVisitor = (header, batch) => {
      if (header.baseOffset === segment.baseOffset) this.#firstBatch = header;
      return gaps.visit(header) ?? this.#visit(header, batch);
    };
    const scanAgain = (): Promise<BadBatch | undefined> => {
      gaps.rewind();
      this.#epochRecovery.forgetFrom(segment.baseOffset);
      return segment.rescan(visit);
    };
    const mayResume = this.#options.wasCleanShutdown && !this.#readsAll;
    if (mayResume && (await segment.resume(visit).catch(falseIfUnreadable))) return undefined;
    let bad = await (mayResume ? scanAgain() : segment.rescan(visit));
    if (bad !== undefined && (await gaps.rejectBatchBefore(bad))) bad = await scanAgain();
    const isEnd =
      bad !== undefined ||
      this.#segments.findLastIndex((each) => !each.isEmpty) === i ||
      (await this.#epochRecovery.endsBefore(this.#segments[i + 1]).catch(falseIfUnreadable));
    if (isEnd && this.#epochRecovery.rejectLastBatch(segment.nextOffset)) bad = await scanAgain();
    if (bad === undefined && i < this.#segments.length - 1) segment.needsSeal = true;
    return bad;
  }

  readonly #visit = (header: BatchHeader, batch: Uint8Array): string | undefined => {
    this.lastBatch = header;
    this.end.add(header);
    this.#options.producers.observe(header, batch, this.#options.clock);
    if (header.isControl && readMarker(batch)?.outcome === 'abort') this.#options.abortMark.note(header.baseOffset);
    return this.#epochRecovery.visit(header);
  };
}

/** A shortcut that meets a bad sector gives way to a scan, which reports the damage. */
function falseIfUnreadable(error: unknown): false {
  if (error instanceof UnreadableError) return false;
  throw error;
}
