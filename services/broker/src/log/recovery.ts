import type { Logger } from '@naru/observability';
import type { BatchHeader } from '@naru/record';
import { assert, type Clock, type Disk } from '@naru/runtime';
import {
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
import type { LogMemory } from './log-memory.ts';
import { confirmedMarker, type LogStartSources, logStartOf } from './log-start.ts';
import { LogStartMark } from './log-start-mark.ts';
import type { LogDamage } from './log-types.ts';
import { markLostStart } from './lost-files.ts';
import { ProducerStateStore, producerSnapshotSuffix } from './producers/producer-state-store.ts';
import { SegmentSurvey, type SurveyOptions } from './recovery-survey.ts';
import { judgeLog } from './recovery-verdict.ts';
import type { BatchDigest } from './segment/batch-digest.ts';
import { CompactionMark } from './segment/compaction-mark.ts';
import { baseOffsetOf, indexSuffix, logSuffix, Segment, segmentName } from './segment/segment.ts';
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
  /** See `SegmentSurvey.lastBatch`. */
  readonly lastBatch: BatchHeader | undefined;
  /** The digest of the last batches, if recovery has read them. */
  readonly endDigest: BatchDigest | undefined;
}

/**
 * Recovers the log of a partition after a clean shutdown or a crash.
 *
 * `SegmentSurvey` collects the facts, and `judgeLog` decides whether the log has a torn tail or damage. A damaged log
 * may still have acknowledged records, so it is kept and repaired from another replica (row 57). In addition:
 * - An interrupted swap of a cleaned segment is completed or rolled back (`segment-swap.ts`).
 * - Segments below the log start offset, and `.deleted` and `.tmp` files, are leftovers of a deletion or replacement
 *   and are removed.
 * - Missing or invalid indexes and leader epochs are rebuilt from the batches.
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
    isOfEarlyRelease: options.adoptsFiles === 'all',
  });
  const logStartMark = new LogStartMark(names, disk, directory);
  const abortMark = new AbortMark(names, disk, directory);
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
    epochs,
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
  const recovered = await checkSegments(input, segments, mustBuildEpochs);
  if (recovered !== 'epochs-disagree') return { ...recovered, ...marks };
  // Either the checkpoint or a batch header is wrong. Unless the checkpoint is verified, the epochs are rebuilt from
  // all batch headers (row 62).
  logger.warn(
    { file: `${directory}/${leaderEpochFile}`, said: epochs.entries },
    'leader epoch checkpoint does not match the batches; rebuilding it',
  );
  for (const segment of segments) await segment.close();
  const remaining = await findSegments(input, compactionMark, await disk.list(directory));
  const rebuilt = await checkSegments(input, remaining, true);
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
interface RecoveryInput extends RecoveryOptions, SurveyOptions {
  /** See `logStartOf`. */
  readonly startsAt: number;
  /**
   * The log start offset comes from a file name and cannot become corrupt. Segments entirely below it are leftovers of
   * a deletion.
   */
  readonly isLogStartMarked: boolean;
}

type RecoveredSegments = Pick<
  RecoveredLog,
  'segments' | 'epochs' | 'logStartOffset' | 'logEndOffset' | 'damage' | 'lastBatch' | 'endDigest'
>;

async function checkSegments(
  input: RecoveryInput,
  segments: Segment[],
  mustBuildEpochs: boolean,
): Promise<RecoveredSegments | 'epochs-disagree'> {
  const { directory, logger, epochs, startsAt, isLogStartMarked, recoveryPoint } = input;
  const survey = new SegmentSurvey(input, segments, mustBuildEpochs);
  const { last, flaws } = await survey.run();
  const isAllDeleted = last !== undefined && isLogStartMarked && last.nextOffset < startsAt;
  const end =
    last === undefined || isAllDeleted
      ? { offset: startsAt, file: directory, position: 0 }
      : { offset: last.nextOffset, file: last.path(logSuffix), position: last.sizeBytes };
  const isEndConfirmed = end.offset < recoveryPoint && (await wasClosedAt(input, end.offset));

  const { truncatesTail, removesSegments, damage } = judgeLog({
    ...input,
    ...flaws,
    isAllDeleted,
    end,
    isEndConfirmed,
  });

  if (truncatesTail) {
    assert(last !== undefined && flaws.invalid !== undefined, 'a torn tail belongs to a segment');
    const { file, offset, position, reason } = flaws.invalid;
    const bytes = (await last.file()).size - position;
    if (bytes > 0) logger.warn({ file, position, bytes, reason }, 'truncated a torn tail');
    await removeSegments(input, segments.splice(segments.indexOf(last) + 1));
    // The valid batches are not read again, because a failed read would move the truncation into them.
    last.truncate({ content: last.active, position, offset, bad: undefined });
  }
  if (removesSegments) await removeSegments(input, segments.splice(0));
  if (isEndConfirmed && damage === undefined) {
    const offsets = { directory, said: recoveryPoint, used: end.offset };
    logger.warn(offsets, 'ignored a recovery point beyond the end of a log that was closed cleanly');
  }
  const logEndOffset = (damage ?? end).offset;
  const first = segments[0]?.baseOffset ?? startsAt;
  // Without a marker, a log start offset beyond the log end is wrong (row 64).
  const isStartWrong = startsAt > logEndOffset && !isLogStartMarked;
  const logStartOffset = isStartWrong ? first : Math.max(first, Math.min(startsAt, logEndOffset));
  if (!(await survey.reconcileEpochs(segments, logStartOffset, logEndOffset))) return 'epochs-disagree';
  const { digest } = survey.end;
  const endDigest = !digest.isEmpty && !digest.isFull && digest.endOffset === logEndOffset ? digest : undefined;
  return { segments, epochs, logStartOffset, logEndOffset, damage, lastBatch: survey.lastBatch, endDigest };
}

/**
 * A clean shutdown leaves a producer snapshot at the log end, with the offset in its file name. That offset overrides a
 * recovery point that has no checksum.
 */
async function wasClosedAt(options: RecoveryOptions, offset: number): Promise<boolean> {
  if (!options.wasCleanShutdown || !options.isRecoveryPointUnchecked) return false;
  return (
    (await options.disk.stat(`${options.directory}/${segmentName(offset)}${producerSnapshotSuffix}`)) !== undefined
  );
}

/** Removes the last segment first, each durably before the next, so that a crash leaves no gap. */
async function removeSegments({ disk, directory }: RecoveryOptions, segments: readonly Segment[]): Promise<void> {
  for (const segment of segments.toReversed()) {
    await segment.remove();
    await disk.syncDirectory(directory);
  }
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
