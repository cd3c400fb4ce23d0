/** The sources in a data directory from which the log start offset can be determined. */
export interface LogStartSources {
  /** From the name of the marker file (`LogStartMark`), or undefined if there is no such file. */
  readonly marked: number | undefined;
  /** From `log-start-offset-checkpoint`; 0 without an entry. */
  readonly checkpointed: number;
  /** Whether `log-start-offset-checkpoint` has a valid checksum. */
  readonly hasChecksum?: boolean | undefined;
  /** Start offset of the first leader epoch in the epoch checkpoint, which is truncated together with the log start. */
  readonly firstEpochStart: number | undefined;
  /** Base offsets of the segments, ascending, from the names of their files. */
  readonly baseOffsets: readonly number[];
}

/**
 * Determines the log start offset without relying on any single number stored inside a file (row 64). A confirmed
 * marker file is authoritative.
 *
 * If there is no marker file, an earlier release may have written the directory. Its checkpoint has no checksum, so the
 * value is used only if the epoch checkpoint confirms it and it lies in the first segment, as it does after every
 * completed deletion. Otherwise the log starts at its first segment. At worst, some deleted records of that segment
 * reappear until the leader sends its log start offset.
 *
 * A confirmed value with a checksum also overrides a smaller marker, which must be out of date. A value with a checksum
 * is used alone if both the marker file and the epoch checkpoint are lost.
 */
export function logStartOf(sources: LogStartSources): number {
  const { marked, checkpointed, firstEpochStart, baseOffsets } = sources;
  const [first = 0, second = Number.POSITIVE_INFINITY] = baseOffsets;
  const isInFirstSegment = checkpointed >= first && checkpointed <= second;
  const isConfirmed = checkpointed === firstEpochStart && isInFirstSegment;
  if (isConfirmed && sources.hasChecksum && checkpointed > (marked ?? 0)) return checkpointed;
  if (marked !== undefined) return marked;
  const isOnlySource = firstEpochStart === undefined && sources.hasChecksum && baseOffsets.length > 0;
  return isConfirmed || (isOnlySource && isInFirstSegment) ? checkpointed : first;
}

/**
 * Selects the marker file that applies. A marker that would remove records needs a second source, because it may belong
 * to a deleted topic (row 78). A deletion that was interrupted before it wrote that source was never reported as
 * complete. `firstUsed` is the base offset of the first segment with batches.
 */
export function confirmedMarker(
  markers: readonly number[],
  { checkpointed, firstEpochStart, baseOffsets }: LogStartSources,
  firstUsed: number | undefined,
): number | undefined {
  const isConfirmed = (offset: number): boolean => {
    if (offset <= Math.max(checkpointed, firstUsed ?? baseOffsets.at(-1) ?? offset)) return true;
    // Without an epoch checkpoint, nothing contradicts the marker of a log that has records.
    return firstEpochStart === undefined ? firstUsed !== undefined : offset <= firstEpochStart;
  };
  return markers.filter(isConfirmed).sort((a, b) => b - a)[0];
}
