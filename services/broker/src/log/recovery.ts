import type { Logger } from '@naru/observability';
import type { BatchHeader } from '@naru/record';
import type { Clock, Disk } from '@naru/runtime';
import { LeaderEpochs } from './leader-epochs.ts';
import type { LogConfig } from './log-config.ts';
import type { LogMemory } from './log-memory.ts';
import type { LogDamage } from './log-types.ts';
import { ProducerStateStore } from './producers/producer-state-store.ts';
import { SegmentSurvey } from './recovery-survey.ts';
import { type Flaw, judgeLog } from './recovery-verdict.ts';
import type { BatchDigest } from './segment/batch-digest.ts';
import { baseOffsetsIn, indexSuffix, isLeftover, logSuffix, Segment, segmentName } from './segment/segment.ts';
import { fitState } from './segment/segment-list.ts';
import { belongsToSwap, finishSwaps } from './segment/segment-swap.ts';
import { numbersIn, without } from './state/facts.ts';
import type { StateFile } from './state/state-file.ts';

export interface RecoveryOptions {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly memory?: LogMemory | undefined;
  /** Must exist. */
  readonly directory: string;
  readonly state: StateFile;
  readonly config: Pick<LogConfig, 'index.interval.bytes'>;
  /** The indexes of the last segment are current, so it need not be read. */
  readonly wasCleanShutdown: boolean;
}

export interface RecoveredLog {
  readonly segments: Segment[];
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerStateStore;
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
 * Recovers the log of a partition after a clean shutdown or a crash. It completes the removals that the state records,
 * `SegmentSurvey` compares the segments with the state, and `judgeLog` decides. A damaged log may still have
 * acknowledged records, so its segments and its facts are kept until it is repaired (row 57). The changes of the state
 * are only noted. Throws `DiskError`, `StorageError`.
 */
export async function recoverLog(options: RecoveryOptions, files?: readonly string[]): Promise<RecoveredLog> {
  const { disk, directory, state, clock, logger } = options;
  const { facts } = state;
  // One listing serves all steps, so that none of them looks for a file that does not exist.
  let names = files ?? (await disk.list(directory));
  if (names.some(belongsToSwap)) names = await finishSwaps(state, names, logger);
  for (const name of names.filter(isLeftover)) await disk.remove(`${directory}/${name}`);
  const absent = Object.keys(facts.files).filter((name) => !names.includes(name));
  if (absent.length > 0) state.note({ files: without(absent) });
  const segments = await findSegments(options, names);
  const epochs = new LeaderEpochs(state);
  const producers = new ProducerStateStore(options);
  await producers.load(names);

  const survey = new SegmentSurvey({ ...options, epochs, producers }, facts.damage?.isStateLost ? [] : segments);
  const { last, flaw } = await survey.run();
  const isAllDeleted = last === undefined || last.nextOffset < facts.startOffset;
  const end = isAllDeleted
    ? { offset: facts.startOffset, file: directory, position: 0 }
    : { offset: last.nextOffset, file: last.path(logSuffix), position: last.sizeBytes };
  const verdict = judgeLog({ flaw, end, recoveryPoint: facts.recoveryPoint, known: facts.damage });

  const logEndOffset = (verdict.kind === 'intact' ? end : verdict.damage).offset;
  const logStartOffset = Math.min(facts.startOffset, logEndOffset);
  if (verdict.kind === 'intact') {
    if (isAllDeleted) await removeSegments(options, segments.splice(0));
    else if (flaw !== undefined) await cutTail(options, segments, last, flaw);
    fitState(state, segments);
    epochs.fitTo(logStartOffset, logEndOffset);
  }
  const damageInBatches = await producers.open(segments, logEndOffset, clock);
  const damage = verdict.kind === 'intact' ? damageInBatches : verdict.damage;
  if (damage !== undefined || facts.damage !== undefined) state.note({ damage: damage ?? null });
  const { lastBatch, end: scanned } = survey;
  const { digest } = scanned;
  const endDigest = !digest.isEmpty && !digest.isFull && digest.endOffset === logEndOffset ? digest : undefined;
  return { segments, epochs, producers, logStartOffset, logEndOffset, damage, lastBatch, endDigest };
}

async function cutTail(options: RecoveryOptions, segments: Segment[], last: Segment, flaw: Flaw): Promise<void> {
  const { file, offset, position, reason } = flaw;
  const bytes = (await last.file()).size - position;
  if (bytes > 0) options.logger.warn({ file, position, bytes, reason }, 'truncated a torn tail');
  await removeSegments(options, segments.splice(segments.indexOf(last) + 1));
  // The valid batches are not read again, because a failed read would move the truncation into them.
  last.truncate({ content: last.active, position, offset, bad: undefined });
}

/** Removes the last segment first, each durably before the next, so that a crash leaves no gap. */
async function removeSegments(options: RecoveryOptions, segments: readonly Segment[]): Promise<void> {
  const { disk, directory, state } = options;
  for (const segment of segments.toReversed()) {
    // The record that permits the removal may be only in the page cache.
    await state.sync();
    await segment.remove();
    await disk.syncDirectory(directory);
  }
}

/**
 * Finds the segments in the order of their offsets, and removes those that an interrupted deletion has left. An empty
 * segment stands in for missing first segments, so that the log has an intact part like every damaged log.
 */
async function findSegments(options: RecoveryOptions, names: readonly string[]): Promise<Segment[]> {
  const { disk, directory, state, clock } = options;
  const { startOffset, recoveryPoint, damage } = state.facts;
  // A log can start over at a lower offset, so an outdated state permits no removal.
  const described = damage?.isStateLost ? [] : numbersIn(state.facts.segments);
  const firstKept = described.findLast((baseOffset) => baseOffset <= startOffset) ?? 0;
  const placeOf = (baseOffset: number): Segment['place'] => {
    return { disk, directory, state, baseOffset, indexIntervalBytes: options.config['index.interval.bytes'] };
  };
  const baseOffsets = baseOffsetsIn(names);
  const segments: Segment[] = [];
  for (const [i, baseOffset] of baseOffsets.entries()) {
    const stat = await disk.stat(`${directory}/${segmentName(baseOffset)}${logSuffix}`);
    const segment = new Segment(placeOf(baseOffset), {
      nextOffset: baseOffsets[i + 1] ?? baseOffset,
      sizeBytes: stat?.size ?? 0,
      createdMs: stat?.modifiedMs ?? clock.wallMs(),
      hasIndexFile: names.includes(segmentName(baseOffset) + indexSuffix),
    });
    segments.push(segment);
  }
  await removeSegments(options, segments.splice(0, baseOffsets.filter((each) => each < firstKept).length));
  if ((segments[0]?.baseOffset ?? recoveryPoint) > startOffset)
    segments.unshift(Segment.createNow(placeOf(startOffset), clock.wallMs()));
  return segments;
}
