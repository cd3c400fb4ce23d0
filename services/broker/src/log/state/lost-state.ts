import type { ManifestEntry } from '../files/log-manifest.ts';
import { baseOffsetsIn, logSuffix, segmentName } from '../segment/segment.ts';
import { headerAt } from '../segment/stored-header.ts';
import { lastRecordedStart } from './rebuild.ts';
import { StateFile, stateFileName } from './state-file.ts';

/**
 * If `state` is outdated, or stands in for one that is missing, corrupt or foreign, notes that nothing vouches for the
 * segments among `files`. The log stays damaged until it is fetched again or its state is rebuilt.
 */
export async function noteIfLost(
  state: StateFile,
  listed: ManifestEntry | undefined,
  files: readonly string[],
): Promise<void> {
  const { sequence = 0, recoveryPoint = 0 } = listed ?? {};
  if (state.sequence > 0 && state.sequence >= sequence) return;
  const baseOffsets = baseOffsetsIn(files);
  const startOffset = Math.max(await readableStart(state), listed?.startOffset ?? 0, baseOffsets[0] ?? 0);
  const problem =
    state.sequence > 0
      ? 'is outdated or cut'
      : files.includes(stateFileName)
        ? 'is corrupt or belongs to another log'
        : 'is missing';
  const reason =
    baseOffsets.length === 0
      ? 'all segments of the log are missing'
      : `the file ${stateFileName} ${problem}; if no other replica has the records, run naru log rebuild`;
  const damage = { offset: startOffset, file: state.directory, position: 0, reason, isStateLost: true } as const;
  state.continueAfter(sequence);
  state.note({ startOffset, recoveryPoint: Math.max(recoveryPoint, state.facts.recoveryPoint), damage });
}

/** The next record overwrites the valid records that follow a corrupt one. */
async function readableStart({ disk, directory, facts }: StateFile): Promise<number> {
  const { topicId, partition } = (await StateFile.read(disk, directory))?.facts ?? facts;
  const isOwn = topicId === facts.topicId && partition === facts.partition;
  return Math.max(facts.startOffset, isOwn ? await lastRecordedStart(disk, directory) : 0);
}

/** Whether the directory has batches, and no segment starts with the batch that the state describes. */
export async function describesNoSegment(
  { disk, directory, facts }: StateFile,
  files: readonly string[],
): Promise<boolean> {
  let hasBatches = false;
  for (const baseOffset of baseOffsetsIn(files)) {
    const file = await disk.open(`${directory}/${segmentName(baseOffset)}${logSuffix}`);
    const first = await headerAt(file, 0).finally(() => file.close());
    if (first === undefined) continue;
    if (first.crc === facts.segments[baseOffset]?.firstCrc) return false;
    hasBatches = true;
  }
  return hasBatches;
}
