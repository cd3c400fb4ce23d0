import type { Disk, Random } from '@naru/runtime';
import { newLeaseId } from '../journal/journal-format.ts';
import type { EndOffset, LogDamage } from '../log-types.ts';
import { isOriginal } from '../segment/batch-scan.ts';
import { baseOffsetsIn, logSuffix, segmentName } from '../segment/segment.ts';
import { describeSegment, learnInto } from './description.ts';
import { emptyFacts, type LogFacts, type LogIdentity } from './facts.ts';
import { StateFile } from './state-file.ts';

export interface RebuildRequest extends LogIdentity {
  readonly directory: string;
  /** What the manifest knows about the log. */
  readonly sequence: number;
  readonly recoveryPoint: EndOffset;
}

export interface Rebuilt {
  readonly facts: LogFacts;
  /** The offset after the last valid batch. Below `facts.recoveryPoint`, records are missing. */
  readonly endOffset: EndOffset;
  /** Whether an earlier state of this log was readable, which has the log start offset. */
  readonly hadState: boolean;
  /** The first invalid batch of each segment, and the offsets that are missing between segments. */
  readonly flaws: readonly LogDamage[];
}

/**
 * Writes a state that describes the segments of a closed log as they are, so it cannot tell whether they belong to the
 * log. Reads all batches. Recovery then finds any flaw again. Throws `DiskError`, `StorageError`.
 */
export async function rebuildState(
  { disk, random }: { readonly disk: Disk; readonly random: Random },
  request: RebuildRequest,
): Promise<Rebuilt> {
  const { directory } = request;
  const found = await StateFile.read(disk, directory);
  const isOwn = found?.facts.topicId === request.topicId && found.facts.partition === request.partition;
  const earlier = isOwn ? found.facts : undefined;
  const facts = emptyFacts(request, newLeaseId(random));
  const baseOffsets = baseOffsetsIn(await disk.list(directory));
  facts.startOffset = Math.max(earlier?.startOffset ?? 0, baseOffsets[0] ?? 0);
  const learn = learnInto(facts);
  const flaws: LogDamage[] = [];
  let [endOffset, removedBelow] = [facts.startOffset, earlier?.removedBelow];
  for (const [i, baseOffset] of baseOffsets.entries()) {
    const path = `${directory}/${segmentName(baseOffset)}${logSuffix}`;
    let [expected, isCompacted] = [baseOffset, false];
    const { bad, ...segment } = await describeSegment(
      disk,
      { path, baseOffset, mayHaveGaps: true },
      (header, batch) => {
        isCompacted ||= header.baseOffset > expected || !isOriginal(header);
        expected = header.lastOffset + 1;
        return learn(header, batch);
      },
    );
    facts.segments[baseOffset] = segment;
    const { bytes: position, endOffset: offset } = segment.extent;
    const next = baseOffsets[i + 1] ?? offset;
    if (bad !== undefined) flaws.push({ ...bad, file: path });
    else if (next !== offset)
      flaws.push({ offset, file: path, position, reason: `the next segment starts at ${next}` });
    if (isCompacted) removedBelow = Math.max(offset, removedBelow ?? 0);
    endOffset = Math.max(endOffset, offset);
    await syncFile(disk, path);
  }
  if (removedBelow !== undefined) facts.removedBelow = removedBelow;
  facts.recoveryPoint = Math.max(endOffset, request.recoveryPoint, earlier?.recoveryPoint ?? 0);
  await StateFile.replace(disk, directory, facts, Math.max(request.sequence, found?.sequence ?? 0) + 1);
  const hadState = earlier !== undefined && earlier.damage?.isStateLost === undefined;
  return { facts, endOffset, hadState, flaws };
}

async function syncFile(disk: Disk, path: string): Promise<void> {
  const file = await disk.open(path);
  await file.sync().finally(() => file.close());
}
