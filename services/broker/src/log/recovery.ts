import type { Logger } from '@naru/observability';
import { type BatchHeader, readMarker } from '@naru/record';
import { assert, type Clock, type Disk } from '@naru/runtime';
import { EpochRecovery } from './epoch-recovery.ts';
import {
  type DamageMark,
  damageMarkFile,
  readDamageMark,
  readMarkedDamage,
  removeDamageMark,
  writeDamageMark,
} from './files/damage-mark.ts';
import { FileProofs, type FileProofsOptions } from './files/file-proofs.ts';
import type { ManifestEntry } from './files/log-manifest.ts';
import { isLeaseMark } from './journal/journal-lease.ts';
import { LeaderEpochs, leaderEpochFile } from './leader-epochs.ts';
import { isLeftover } from './leftover-files.ts';
import type { LogConfig } from './log-config.ts';
import { UnreadableError } from './log-errors.ts';
import type { LogMemory } from './log-memory.ts';
import { confirmedMarker, type LogStartSources, logStartOf } from './log-start.ts';
import { LogStartMark } from './log-start-mark.ts';
import type { LogDamage } from './log-types.ts';
import { markLostStart } from './lost-files.ts';
import { ProducerStateStore, producerSnapshotSuffix } from './producers/producer-state-store.ts';
import { type FlawFacts, judgeFlaw } from './recovery-verdict.ts';
import { type BadBatch, hasValidBatchAfter } from './segment/batch-scan.ts';
import { CompactionMark } from './segment/compaction-mark.ts';
import { GapCheck } from './segment/gap-check.ts';
import { findForeignStart, findOlderVersion, findWrongEnd } from './segment/sealed-check.ts';
import { type BatchVisitor, baseOffsetOf, indexSuffix, logSuffix, Segment, segmentName } from './segment/segment.ts';
import { belongsToSwap, finishSwaps } from './segment/segment-swap.ts';
import { AbortMark } from './transactions/abort-mark.ts';

export interface RecoveryOptions extends FileProofsOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memory?: LogMemory | undefined;
  /** Must exist. */
  readonly directory: string;
  readonly config: Pick<LogConfig, 'index.interval.bytes'>;
  /**
   * From the checkpoint of the data directory, or 0 for a new log. All records below this offset were durable when the
   * checkpoint was written. From this offset onwards, a crash may have left arbitrary content.
   */
  readonly recoveryPoint: number;
  /** The checkpoint was unreadable. `recoveryPoint` is then meaningless, and no damage counts as lying beyond it. */
  readonly isRecoveryPointLost?: boolean;
  /** `recoveryPoint` has no checksum. */
  readonly isRecoveryPointUnchecked?: boolean;
  /**
   * From the checkpoint of the data directory. It is compared with the log's own directory and never trusted alone (row
   * 64).
   */
  readonly logStartOffset: number;
  /** `logStartOffset` has a correct checksum. */
  readonly isLogStartChecked?: boolean;
  /** The entry of the log in the manifest of the data directory; undefined for a new log, or without a manifest. */
  readonly listed?: ManifestEntry | undefined;
  /** See `CompactionEvidence`. */
  readonly committedOffset?: number;
  /** The broker flushed everything and shut down cleanly, so the batches are not checked again. */
  readonly wasCleanShutdown: boolean;
}

export interface RecoveredLog {
  readonly segments: Segment[];
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerStateStore;
  readonly proofs: FileProofs;
  readonly compactionMark: CompactionMark;
  readonly logStartMark: LogStartMark;
  readonly abortMark: AbortMark;
  /** The marker files of journal leases that a crash has interrupted. */
  readonly leaseMarks: readonly string[];
  readonly logStartOffset: number;
  /** The offset after the last valid batch. For a damaged log, this is the offset of the damage. */
  readonly logEndOffset: number;
  readonly damage: LogDamage | undefined;
}

/**
 * Recovers the log of a partition after a clean shutdown or a crash.
 *
 * Recovery handles these states (`DiskFile` explains how a crash produces them):
 * - Torn tail: the last batch is incomplete, or its bytes are missing or zero. No valid batch follows, and the batch is
 *   at or beyond the recovery point. The tail is truncated.
 * - Damage: such a batch lies below the recovery point or is followed by a valid batch, or offsets are missing between
 *   segments. The remaining records may include acknowledged records, so nothing is truncated. The log opens as damaged
 *   and is repaired from another replica (row 57). Damage beyond the recovery point is flagged, because it may affect
 *   only unsynced writes.
 * - An interrupted swap of a cleaned segment is completed or rolled back (`segment-swap.ts`).
 * - Segments below the log start offset, and `.deleted` and `.tmp` files, are leftovers of a deletion or replacement
 *   and are removed.
 * - Missing or invalid indexes and leader epochs are rebuilt from the batches.
 *
 * A crash cannot remove the first segments of a log, or make a closed segment shorter or older than it was. These
 * states also count as damage (`lost-files.ts`, `segment/sealed-check.ts`).
 *
 * Throws `DiskError`, `StorageError`.
 */
export async function recoverLog(options: RecoveryOptions, files?: readonly string[]): Promise<RecoveredLog> {
  const { disk, directory, clock } = options;
  // One listing serves all steps, so that none of them looks for a file that does not exist.
  const names = files ?? (await disk.list(directory));
  const proofs = await FileProofs.load(options, names);
  const producers = new ProducerStateStore(options, proofs);
  await producers.load(names);
  const recovered = await recoverSegments({ ...options, proofs }, producers, names);
  proofs.epochs = recovered.epochs;
  await proofs.fitTo(recovered.segments);
  const damageInBatches = await producers.open(recovered.segments, recovered.logEndOffset, clock);
  const damage = recovered.damage ?? damageInBatches;
  restoreAbortMark(options.listed, recovered, producers);
  if (damage !== undefined) await writeDamageMark(disk, directory, damage);
  else if (names.includes(damageMarkFile) || names.some(belongsToSwap)) await removeDamageMark(disk, directory);
  return { ...recovered, producers, proofs, damage };
}

/**
 * Without its `AbortMark` and transaction indexes, a log would serve aborted records as committed (row 68). The
 * manifest has a copy of the mark. If that copy is also missing, a log that has seen any transaction marker may have an
 * ABORT marker anywhere, and the indexes are rebuilt from the batches on demand.
 */
function restoreAbortMark(
  listed: ManifestEntry | undefined,
  { abortMark, segments }: Pick<RecoveredLog, 'abortMark' | 'segments'>,
  producers: ProducerStateStore,
): void {
  if (listed?.firstAbort !== undefined) abortMark.note(listed.firstAbort);
  if (listed?.topicId !== undefined || abortMark.wasFound) return;
  const hasMarkers = [...producers.state.entries()].some(({ coordinatorEpoch }) => coordinatorEpoch >= 0);
  if (hasMarkers) abortMark.note(segments[0]?.baseOffset ?? 0);
}

async function recoverSegments(
  options: RecoveryOptions & Pick<RecoveredLog, 'proofs'>,
  producers: ProducerStateStore,
  namesAtStart: readonly string[],
): Promise<Omit<RecoveredLog, 'producers' | 'proofs'>> {
  const { disk, directory, logger, listed, committedOffset = 0 } = options;
  const damageMark = namesAtStart.includes(damageMarkFile) ? await readDamageMark(disk, directory) : 'none';
  const isSwapDamaged = await finishSwaps(disk, directory, namesAtStart, logger);
  const names = namesAtStart.some(belongsToSwap) ? await disk.list(directory) : namesAtStart;
  const { epochs, found } = await LeaderEpochs.load(disk, directory, names);
  const compactionMark = await CompactionMark.load(disk, directory, names, {
    removedBelow: listed?.removedBelow,
    committedOffset,
  });
  const logStartMark = LogStartMark.among(names, disk, directory);
  const abortMark = AbortMark.among(names, disk, directory);
  const marks = { compactionMark, logStartMark, abortMark, leaseMarks: names.filter(isLeaseMark) };
  const startSources = {
    marked: logStartMark.offset,
    checkpointed: options.logStartOffset,
    hasChecksum: options.isLogStartChecked,
    firstEpochStart: epochs.entries[0]?.startOffset,
    baseOffsets: baseOffsetsIn(names),
  };
  const lostStart = await markLostStart(options, startSources, listed !== undefined || epochs.entries.length > 0);
  const marked = await markedStartOf(options, logStartMark, startSources);
  const input: RecoveryInput = {
    ...options,
    producers,
    abortMark,
    // A cleaned segment was synced before it replaced others.
    damageMark: isSwapDamaged || lostStart !== undefined ? 'synced-part' : damageMark,
    markedDamage: lostStart ?? (damageMark === 'none' ? undefined : await readMarkedDamage(disk, directory)),
    isLogStartMarked: marked !== undefined,
    startsAt: lostStart?.offset ?? logStartOf({ ...startSources, marked }),
  };
  const segments = await findSegments(
    input,
    compactionMark,
    lostStart === undefined ? names : await disk.list(directory),
  );
  const mustBuildEpochs = !found && segments.some((segment) => !segment.isEmpty);
  const recovered = await new Recovery(input, segments, epochs, mustBuildEpochs).run();
  if (recovered !== 'epochs-disagree') return { ...recovered, ...marks };
  // Either the checkpoint or a batch header is wrong. Unless the checkpoint is verified, the epochs are rebuilt from
  // all batch headers (row 62).
  logger.warn(
    { file: `${directory}/${leaderEpochFile}`, said: epochs.entries },
    'leader epoch checkpoint does not match the batches; rebuilding it',
  );
  for (const segment of segments) await segment.close();
  const remaining = await findSegments(input, compactionMark, await disk.list(directory));
  const rebuilt = await new Recovery(input, remaining, epochs, true).run();
  assert(rebuilt !== 'epochs-disagree', 'rebuilt epochs match the batches');
  return { ...rebuilt, ...marks };
}

async function markedStartOf(
  { disk, directory, logger }: RecoveryOptions,
  mark: LogStartMark,
  sources: LogStartSources,
): Promise<number | undefined> {
  if ((mark.offset ?? 0) <= sources.checkpointed) return mark.offset;
  let firstUsed: number | undefined;
  for (const base of sources.baseOffsets) {
    firstUsed ??= (await disk.stat(`${directory}/${segmentName(base)}${logSuffix}`))?.size ? base : undefined;
  }
  const used = confirmedMarker(mark.offsets, sources, firstUsed);
  if (used !== mark.offset)
    logger.warn({ directory, said: mark.offset, used }, 'ignored a log start marker that no other file confirms');
  return used;
}

/** The options, together with the information found in the partition directory. */
interface RecoveryInput extends RecoveryOptions {
  /** Receives every batch that recovery reads, so that few batches must be read again. */
  readonly producers: ProducerStateStore;
  readonly proofs: FileProofs;
  /** Receives every unsynced ABORT marker. */
  readonly abortMark: AbortMark;
  /**
   * If the marker file exists, the log was known to be damaged. Recovery then checks every batch and truncates nothing.
   */
  readonly damageMark: DamageMark;
  /** The damage that the marker describes. */
  readonly markedDamage: LogDamage | undefined;
  /** See `logStartOf`. */
  readonly startsAt: number;
  /**
   * The log start offset comes from a file name and cannot become corrupt. Segments entirely below it are leftovers of
   * a deletion.
   */
  readonly isLogStartMarked: boolean;
}

type RecoveredSegments = Omit<
  RecoveredLog,
  'producers' | 'proofs' | 'compactionMark' | 'logStartMark' | 'abortMark' | 'leaseMarks'
>;

class Recovery {
  readonly #options: RecoveryInput;
  readonly #segments: Segment[];
  readonly #epochs: LeaderEpochs;
  /** There is no usable epoch checkpoint: all batches are read to rebuild it. */
  readonly #mustBuildEpochs: boolean;
  readonly #epochRecovery: EpochRecovery;
  #damage: LogDamage | undefined;

  constructor(options: RecoveryInput, segments: Segment[], epochs: LeaderEpochs, mustBuildEpochs: boolean) {
    this.#options = options;
    this.#segments = segments;
    this.#epochs = epochs;
    this.#mustBuildEpochs = mustBuildEpochs;
    // The checkpoint of a damaged log was cut at the damage.
    const coveredEnd = this.#wasDamaged ? (options.markedDamage?.offset ?? -1) + 1 : Number.POSITIVE_INFINITY;
    this.#epochRecovery = new EpochRecovery(epochs, {
      syncedEnd: options.wasCleanShutdown ? Number.POSITIVE_INFINITY : options.recoveryPoint,
      verifiedEnd: epochs.wasVerified ? coveredEnd : 0,
    });
  }

  async run(): Promise<RecoveredSegments | 'epochs-disagree'> {
    let logEndOffset = this.#segments[0]?.baseOffset ?? this.#options.startsAt;
    for (let i = 0; i < this.#segments.length && this.#damage === undefined; i++) {
      const segment = this.#segments[i] as Segment;
      if (segment.baseOffset !== logEndOffset) {
        const reason = `offsets ${logEndOffset} to ${segment.baseOffset} are missing`;
        await this.#handleFlaw(i - 1, {
          offset: logEndOffset,
          position: this.#segments[i - 1]?.sizeBytes ?? 0,
          reason,
        });
        break;
      }
      if (this.#mustScan(i)) await this.#scan(i);
      else this.#setSyncedDamage(segment, await findWrongEnd(segment));
      if (this.#damage === undefined) this.#setSyncedDamage(segment, await findOlderVersion(segment));
      // This outweighs any other flaw of the segment, because none of its batches may count as intact.
      await this.#checkOrigin(segment);
      logEndOffset = segment.nextOffset;
    }
    const { isLogStartMarked } = this.#options;
    if (this.#damage === undefined && isLogStartMarked && logEndOffset < this.#options.startsAt) {
      // Only deleted records remain. The log start offset was moved beyond the log end, and the broker crashed before
      // it removed the files.
      await this.#removeFrom(0);
      logEndOffset = this.#options.startsAt;
    }
    this.#keepMarkedDamage(logEndOffset);
    if (this.#damage !== undefined) logEndOffset = this.#damage.offset;
    else if (logEndOffset < this.#options.recoveryPoint && !(await this.#wasClosedAt(logEndOffset))) {
      this.#setMissingEnd(logEndOffset);
    }
    const logStartOffset = this.#logStart(logEndOffset);
    const agrees =
      this.#mustBuildEpochs ||
      (await this.#epochRecovery
        .checkpointAgrees(this.#segments, logStartOffset, logEndOffset)
        .catch(falseIfUnreadable));
    if (!agrees) return 'epochs-disagree';
    this.#epochRecovery.reconcile(logStartOffset, logEndOffset);
    return {
      segments: this.#segments,
      epochs: this.#epochs,
      logStartOffset,
      logEndOffset,
      damage: this.#damage,
    };
  }

  /** Row 98. */
  async #checkOrigin(segment: Segment): Promise<void> {
    const { proofs } = this.#options;
    if (!segment.isEmpty && proofs.isProvenEmpty(segment)) return this.#rejectBatchesOf(segment);
    const foreign = await findForeignStart(segment, proofs).catch(falseIfUnreadable);
    if (foreign) this.#setSyncedDamage(segment, foreign);
  }

  /** The batches of a segment that should be empty are foreign, unless a power failure has interrupted their sync. */
  #rejectBatchesOf(segment: Segment): void {
    const { damageMark, wasCleanShutdown, recoveryPoint } = this.#options;
    const followsCrash = this.#wasDamaged ? damageMark === 'beyond-recovery-point' : !wasCleanShutdown;
    const mayBeUnsynced = followsCrash && recoveryPoint <= segment.baseOffset;
    const reason = 'this log never synced a batch in the segment; if it is the right file, delete its .proof.tmp file';
    const damage = { offset: segment.baseOffset, file: segment.path(logSuffix), position: 0, reason };
    this.#damage = mayBeUnsynced ? { ...damage, beyondRecoveryPoint: true } : damage;
    this.#epochRecovery.forgetFrom(segment.baseOffset);
  }

  /**
   * A log that ends at or below its known damage still lacks the lost records, although its files look intact. A
   * corrupt batch, in contrast, is found again unless an operator has restored the file.
   */
  #keepMarkedDamage(logEndOffset: number): void {
    const marked = this.#options.markedDamage;
    if (marked === undefined || marked.beyondRecoveryPoint) return;
    if (this.#damage === undefined && logEndOffset <= marked.offset) this.#damage = { ...marked, offset: logEndOffset };
    else if (this.#damage?.offset === marked.offset) this.#damage = marked;
  }

  get #wasDamaged(): boolean {
    return this.#options.damageMark !== 'none';
  }

  /**
   * The last segment is always scanned, because no following segment shows where it ends. Other segments are scanned if
   * they may not have been durable. A segment that ends exactly at the recovery point may still have the indexes of an
   * earlier shutdown.
   */
  #mustScan(i: number): boolean {
    const next = this.#segments[i + 1];
    if (next === undefined || this.#mustBuildEpochs || this.#wasDamaged) return true;
    return !this.#options.wasCleanShutdown && next.baseOffset >= this.#options.recoveryPoint;
  }

  async #scan(i: number): Promise<void> {
    const segment = this.#segments[i] as Segment;
    const gaps = new GapCheck(segment, this.#segments[i + 1], this.#options.recoveryPoint);
    const visit: BatchVisitor = (header, batch) => gaps.visit(header) ?? this.#visit(header, batch);
    const scanAgain = (): Promise<BadBatch | undefined> => {
      gaps.rewind();
      this.#epochRecovery.forgetFrom(segment.baseOffset);
      return segment.rescan(visit);
    };
    const mayResume = this.#options.wasCleanShutdown && !this.#mustBuildEpochs && !this.#wasDamaged;
    if (mayResume && (await segment.resume(visit).catch(falseIfUnreadable))) return;
    let bad = await (mayResume ? scanAgain() : segment.rescan(visit));
    if (bad !== undefined && (await gaps.rejectBatchBefore(bad))) bad = await scanAgain();
    const isEnd =
      bad !== undefined ||
      this.#segments.findLastIndex((each) => !each.isEmpty) === i ||
      (await this.#epochRecovery.endsBefore(this.#segments[i + 1]).catch(falseIfUnreadable));
    if (isEnd && this.#epochRecovery.rejectLastBatch(segment.nextOffset)) bad = await scanAgain();
    if (bad !== undefined) await this.#handleFlaw(i, bad);
    else if (i < this.#segments.length - 1) segment.needsSeal = true;
  }

  readonly #visit = (header: BatchHeader, batch: Uint8Array): string | undefined => {
    this.#options.producers.observe(header, batch, this.#options.clock);
    if (header.isControl && readMarker(batch)?.outcome === 'abort') this.#options.abortMark.note(header.baseOffset);
    return this.#epochRecovery.visit(header);
  };

  /** Handles invalid bytes in segment `i`, or missing offsets after it. */
  async #handleFlaw(i: number, flaw: BadBatch): Promise<void> {
    const segment = this.#segments[i] as Segment;
    const { offset, position, reason } = flaw;
    const { kind, because } = judgeFlaw(await this.#factsOf(i, flaw));
    const damage = { offset, file: segment.path(logSuffix), position, reason: reason + because };
    if (kind !== 'torn-tail') {
      this.#damage = kind === 'uncertain' ? { ...damage, beyondRecoveryPoint: true } : damage;
      return;
    }
    const bytes = (await segment.file()).size - position;
    if (bytes > 0) this.#options.logger.warn({ file: damage.file, position, bytes, reason }, 'truncated a torn tail');
    await this.#removeFrom(i + 1);
    segment.truncate(await segment.planTruncation(offset));
  }

  async #factsOf(i: number, { offset, position, isUnreadable }: BadBatch): Promise<FlawFacts> {
    const { recoveryPoint, isRecoveryPointLost, wasCleanShutdown, damageMark } = this.#options;
    let hasLaterBatch = false;
    for (const [distance, segment] of this.#segments.slice(i).entries()) {
      hasLaterBatch ||= await hasValidBatchAfter(await segment.file(), distance === 0 ? position + 1 : 0, offset);
    }
    const beyond = isRecoveryPointLost ? 'recovery-point-lost' : 'beyond-recovery-point';
    const place = offset < recoveryPoint ? 'below-recovery-point' : beyond;
    return { isUnreadable: isUnreadable ?? false, wasCleanShutdown, place, damageMark, hasLaterBatch };
  }

  /**
   * A clean shutdown leaves a producer snapshot at the log end, with the offset in its file name. That offset overrides
   * a recovery point that has no checksum.
   */
  async #wasClosedAt(logEndOffset: number): Promise<boolean> {
    const {
      wasCleanShutdown,
      isRecoveryPointUnchecked = false,
      disk,
      directory,
      recoveryPoint,
      logger,
    } = this.#options;
    if (!wasCleanShutdown || !isRecoveryPointUnchecked) return false;
    const path = `${directory}/${segmentName(logEndOffset)}${producerSnapshotSuffix}`;
    if ((await disk.stat(path)) === undefined) return false;
    logger.warn(
      { directory, said: recoveryPoint, used: logEndOffset },
      'ignored a recovery point beyond the end of a log that was closed cleanly',
    );
    return true;
  }

  #setMissingEnd(logEndOffset: number): void {
    const last = this.#segments.at(-1);
    const reason = `the log ends at ${logEndOffset}, below the recovery point ${this.#options.recoveryPoint}`;
    const file = last?.path(logSuffix) ?? this.#options.directory;
    this.#damage = { offset: logEndOffset, file, position: last?.sizeBytes ?? 0, reason };
  }

  #setSyncedDamage(segment: Segment, bad: BadBatch | undefined): void {
    if (bad !== undefined) this.#damage = { ...bad, file: segment.path(logSuffix) };
  }

  /** Removes the last segment first, each durably before the next, so that a crash leaves no gap. */
  async #removeFrom(i: number): Promise<void> {
    for (const segment of this.#segments.splice(i).reverse()) {
      await segment.remove();
      await this.#options.disk.syncDirectory(this.#options.directory);
    }
  }

  /** Limits the log start offset to the log. Without a marker, an offset beyond the log end is wrong (row 64). */
  #logStart(logEndOffset: number): number {
    const { startsAt, isLogStartMarked } = this.#options;
    const first = this.#segments[0]?.baseOffset ?? startsAt;
    if (startsAt > logEndOffset && !isLogStartMarked) return first;
    return Math.max(first, Math.min(startsAt, logEndOffset));
  }
}

/** A shortcut that meets a bad sector gives way to a scan, which reports the damage. */
function falseIfUnreadable(error: unknown): false {
  if (error instanceof UnreadableError) return false;
  throw error;
}

/** Finds the segments, in the order of their offsets, and removes leftovers. */
async function findSegments(
  options: RecoveryInput,
  mark: CompactionMark,
  names: readonly string[],
): Promise<Segment[]> {
  const { disk, directory } = options;
  for (const name of names.filter(isLeftover)) await disk.remove(`${directory}/${name}`);
  const baseOffsets = baseOffsetsIn(names);
  const segments: Segment[] = [];
  for (const [i, baseOffset] of baseOffsets.entries()) {
    const next = baseOffsets[i + 1];
    const place = { disk, directory, mark, baseOffset, indexIntervalBytes: options.config['index.interval.bytes'] };
    const stat = await disk.stat(`${directory}/${segmentName(baseOffset)}${logSuffix}`);
    const state = {
      nextOffset: next ?? baseOffset,
      sizeBytes: stat?.size ?? 0,
      createdMs: stat?.modifiedMs ?? options.clock.wallMs(),
      hasIndexFile: names.includes(segmentName(baseOffset) + indexSuffix),
    };
    const segment = new Segment(place, state);
    const isDeleted = options.isLogStartMarked && next !== undefined && next <= options.startsAt;
    if (isDeleted) await segment.remove();
    else segments.push(segment);
  }
  return segments;
}

function baseOffsetsIn(names: readonly string[]): readonly number[] {
  return names.map(baseOffsetOf).filter((offset) => offset !== undefined);
}
