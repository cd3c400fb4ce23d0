import type { Disk, Random } from '@naru/runtime';
import { readIfExists } from '../files/checkpoint-file.ts';
import { newLeaseId } from '../journal/journal-format.ts';
import type { EndOffset, LogDamage } from '../log-types.ts';
import { producerSnapshotSuffix } from '../producers/producer-state-store.ts';
import { isOriginal } from '../segment/batch-scan.ts';
import { baseOffsetsIn, indexSuffix, logSuffix, segmentName, timeIndexSuffix } from '../segment/segment.ts';
import { transactionIndexSuffix } from '../transactions/transaction-index-format.ts';
import { describeSegment, learnInto } from './description.ts';
import { emptyFacts, type LogFacts, type LogIdentity } from './facts.ts';
import { StateFile, stateFileName } from './state-file.ts';
import { decodeRecords } from './state-format.ts';

export interface RebuildRequest extends LogIdentity {
  readonly directory: string;
  /** What other files know about the log. */
  readonly sequence: number;
  readonly recoveryPoint: EndOffset;
  readonly startOffset?: number;
}

export interface Survey {
  readonly facts: LogFacts;
  /** The number of the state's first record. */
  readonly sequence: number;
  /** The offset after the last valid batch. Below `facts.recoveryPoint`, records are missing. */
  readonly endOffset: EndOffset;
  /** The highest log start offset that any file has recorded. */
  readonly recordedStart: number;
  /** Whether an earlier state of this log was complete, so that no later deletion is unknown. */
  readonly hadState: boolean;
  /** The number of offsets between the batches of a segment. */
  readonly gapsCount: number;
  /** The first invalid batch of each segment, and the offsets that are missing between segments. */
  readonly flaws: readonly LogDamage[];
}

interface Tools {
  readonly disk: Disk;
  readonly random: Random;
}

/**
 * Describes the segments of a log as they are, so it cannot tell whether they belong to the log. Reads all batches, and
 * changes nothing. Throws `DiskError`, `StorageError`.
 */
export async function surveySegments({ disk, random }: Tools, request: RebuildRequest): Promise<Survey> {
  const { directory, topicId, partition } = request;
  const found = await StateFile.read(disk, directory);
  const earlier = found?.facts.topicId === topicId && found.facts.partition === partition ? found : undefined;
  const readableStart = found === earlier ? await lastRecordedStart(disk, directory) : 0;
  const recordedStart = Math.max(request.startOffset ?? 0, earlier?.facts.startOffset ?? 0, readableStart);
  const baseOffsets = await segmentsFrom(disk, directory, recordedStart);
  const facts = emptyFacts(request, newLeaseId(random));
  facts.startOffset = Math.max(recordedStart, baseOffsets[0] ?? 0);
  const learn = learnInto(facts);
  const flaws: LogDamage[] = [];
  let [endOffset, gapsCount, removedBelow] = [facts.startOffset, 0, earlier?.facts.removedBelow];
  for (const [i, baseOffset] of baseOffsets.entries()) {
    const source = { path: segmentPath(directory, baseOffset), baseOffset, mayHaveGaps: true };
    let [expected, isCompacted] = [baseOffset, false];
    const { bad, firstCrc, extent } = await describeSegment(disk, source, (header, batch) => {
      const objection = learn(header, batch);
      if (objection !== undefined) return objection;
      isCompacted ||= header.baseOffset > expected || !isOriginal(header);
      gapsCount += header.baseOffset - expected;
      expected = header.lastOffset + 1;
      return undefined;
    });
    facts.segments[baseOffset] = { firstCrc, extent };
    const { bytes: position, endOffset: offset } = extent;
    const next = baseOffsets[i + 1] ?? offset;
    const flaw = bad ?? (next !== offset && { offset, position, reason: `the next segment starts at offset ${next}` });
    if (flaw) flaws.push({ ...flaw, file: source.path });
    if (isCompacted) removedBelow = Math.max(offset, removedBelow ?? 0);
    endOffset = Math.max(endOffset, offset);
  }
  if (removedBelow !== undefined) facts.removedBelow = removedBelow;
  facts.recoveryPoint = Math.max(endOffset, request.recoveryPoint, earlier?.facts.recoveryPoint ?? 0);
  const sequence = Math.max(request.sequence, found?.sequence ?? 0) + 1;
  const hadState = earlier !== undefined && isComplete(earlier, request.sequence);
  return { facts, sequence, endOffset, recordedStart, hadState, gapsCount, flaws };
}

/** `listedSequence` is the number that the manifest has for the state. */
export function isComplete({ facts, sequence }: StateFile, listedSequence = 0): boolean {
  return sequence >= listedSequence && facts.damage?.isStateLost === undefined;
}

/**
 * Atomically replaces the state of a closed log. Recovery then finds any flaw again, and rebuilds the other files,
 * which may stem from other segments. Throws `DiskError`.
 */
export async function adoptSegments(disk: Disk, directory: string, { facts, sequence }: Survey): Promise<void> {
  const names = await disk.list(directory);
  const removeAll = async (...suffixes: string[]): Promise<void> => {
    for (const name of names)
      if (suffixes.some((each) => name.endsWith(each))) await disk.remove(`${directory}/${name}`);
  };
  for (const baseOffset of baseOffsetsIn(names)) {
    const file = await disk.open(segmentPath(directory, baseOffset));
    await file.sync().finally(() => file.close());
  }
  await removeAll(indexSuffix, timeIndexSuffix);
  await disk.syncDirectory(directory);
  await StateFile.replace(disk, directory, facts, sequence);
  await removeAll(producerSnapshotSuffix, transactionIndexSuffix);
}

/** Both steps at once. Throws `DiskError`, `StorageError`. */
export async function rebuildState(tools: Tools, request: RebuildRequest): Promise<void> {
  await adoptSegments(tools.disk, request.directory, await surveySegments(tools, request));
}

/** Each record has its own checksum, so those after a corrupt one can still be read. Throws `StorageError`. */
export async function lastRecordedStart(disk: Disk, directory: string): Promise<number> {
  const bytes = (await readIfExists(disk, `${directory}/${stateFileName}`)) ?? [];
  // A corrupt line end joins two records, so any checksum may start one.
  const lines = Buffer.from(bytes)
    .toString('latin1')
    .split(/(?=[0-9a-f]{8} \{"sequence":)/);
  const records = lines.flatMap((line) => decodeRecords(Buffer.from(line, 'latin1')).records);
  const starts = records.filter(({ change }) => change.startOffset !== undefined && !change.damage?.isStateLost);
  return starts.sort((a, b) => a.sequence - b.sequence).at(-1)?.change.startOffset ?? 0;
}

/** Leaves out deleted segments, and the empty one with which recovery stands in for missing first segments. */
async function segmentsFrom(disk: Disk, directory: string, startOffset: number): Promise<number[]> {
  const baseOffsets = baseOffsetsIn(await disk.list(directory));
  for (const [i, baseOffset] of baseOffsets.entries()) {
    const next = baseOffsets[i + 1];
    if (next === undefined || (next > startOffset && (await disk.stat(segmentPath(directory, baseOffset)))?.size))
      return baseOffsets.slice(i);
  }
  return [];
}

function segmentPath(directory: string, baseOffset: number): string {
  return `${directory}/${segmentName(baseOffset)}${logSuffix}`;
}
