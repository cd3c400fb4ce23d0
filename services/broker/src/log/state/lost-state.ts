import type { ManifestEntry } from '../files/log-manifest.ts';
import { baseOffsetsIn } from '../segment/segment.ts';
import { type StateFile, stateFileName } from './state-file.ts';

/**
 * Notes that nothing vouches for the segments among `files`. `state` is outdated, or stands in for one that is missing
 * or corrupt. The log stays damaged until it is fetched again or its state is rebuilt.
 */
export function lostState(state: StateFile, listed: ManifestEntry | undefined, files: readonly string[]): StateFile {
  const { sequence = 0, recoveryPoint = 0 } = listed ?? {};
  const baseOffsets = baseOffsetsIn(files);
  const startOffset = Math.max(state.facts.startOffset, baseOffsets[0] ?? 0);
  const problem =
    state.sequence > 0 ? 'is outdated or cut' : files.includes(stateFileName) ? 'is corrupt' : 'is missing';
  const reason =
    baseOffsets.length === 0
      ? 'all segments of the log are missing'
      : `the file ${stateFileName} ${problem}; if no other replica has the records, run naru log rebuild`;
  const damage = { offset: startOffset, file: state.directory, position: 0, reason, isStateLost: true } as const;
  state.continueAfter(sequence);
  state.note({ startOffset, recoveryPoint: Math.max(recoveryPoint, state.facts.recoveryPoint), damage });
  return state;
}
