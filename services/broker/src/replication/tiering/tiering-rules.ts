import type { Manifest } from '../../backup/core/manifest.ts';
import type { LogConfig } from '../../log/log-config.ts';
import type { EpochEndOffset } from '../../log/log-types.ts';
import { isExpired, showsAge } from '../../log/retention.ts';
import { type PartitionState, retainedStart } from '../../metadata/partition-state.ts';

export interface LocalLog {
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly sizeBytes: number;
  readonly leaderEpochs: { epochOf(offset: number): number };
}

/** The epoch of a saved record, or -1. */
export function savedEpochOf({ epochs, endOffset }: Manifest, offset: number): number {
  return offset < endOffset ? (epochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? -1) : -1;
}

/** Like `LeaderEpochs.endOffsetFor`, for an epoch that has ended at or below the local start. */
export function savedEpochEnd({ epochs }: Manifest, requested: number, localStart: number): EpochEndOffset {
  const remote = epochs.filter(({ startOffset }) => startOffset < localStart);
  return {
    epoch: remote.findLast(({ epoch }) => epoch <= requested)?.epoch ?? requested,
    endOffset: remote.find(({ epoch }) => epoch > requested)?.startOffset ?? localStart,
  };
}

/** The epoch of the last election that may have lost committed records, or -1. */
export function lossyEpochOf(state: PartitionState | undefined): number {
  return Math.max(state?.uncleanEpoch ?? -1, state?.uncomparedEpoch ?? -1);
}

/**
 * The offset below which the manifest has the outcome of every transaction. An unclean election can lose a marker whose
 * records are only in the store. Nothing would ever end that transaction, so it counts as aborted.
 */
export function decidedEnd(manifest: Manifest, state: PartitionState | undefined, log: LocalLog): number {
  const isOrphaned = (firstOffset: number): boolean =>
    firstOffset < Math.max(log.logStartOffset, state?.deletedBelow ?? 0) &&
    savedEpochOf(manifest, Math.max(firstOffset, manifest.startOffset)) < lossyEpochOf(state);
  return manifest.open.find(({ firstOffset }) => !isOrphaned(firstOffset))?.firstOffset ?? manifest.endOffset;
}

/** The offset below which the store can serve every retained record in place of a replica (B1). */
export function replaceableEnd(
  manifest: Manifest | undefined,
  state: PartitionState | undefined,
  log: LocalLog,
): number {
  if (manifest === undefined || manifest.startOffset > (retainedStart(state) ?? 0)) return 0;
  return decidedEnd(manifest, state, log);
}

export function endOfManifest(manifest: Manifest): NonNullable<PartitionState['tieredEnd']> {
  return { offset: manifest.endOffset, epoch: savedEpochOf(manifest, manifest.endOffset - 1) };
}

/** Whether a log continues the saved records. Two logs with the same epoch at an offset agree up to there. */
export function continues(log: LocalLog, { offset, epoch }: NonNullable<PartitionState['tieredEnd']>): boolean {
  return log.logStartOffset >= offset || (log.logEndOffset >= offset && log.leaderEpochs.epochOf(offset - 1) === epoch);
}

/** Where an elected log must restart, so that it assigns no offset of a remote record again. Usually undefined. */
export function requiredRestart({ retainedFrom, tieredEnd }: PartitionState, log: LocalLog): number | undefined {
  if (retainedFrom === undefined) return undefined;
  if (log.logEndOffset >= retainedFrom && (tieredEnd === undefined || continues(log, tieredEnd))) return undefined;
  return Math.max(retainedFrom, tieredEnd?.offset ?? 0);
}

/** The part of a segment or an object between two offsets, assuming that its records have the same size. */
export function bytesBetween(
  {
    baseOffset,
    endOffset,
    sizeBytes,
  }: { readonly baseOffset: number; readonly endOffset: number; readonly sizeBytes: number },
  from: number,
  to: number,
): number {
  const count = Math.min(to, endOffset) - Math.max(from, baseOffset);
  return count > 0 ? Math.ceil((sizeBytes * count) / (endOffset - baseOffset)) : 0;
}

/** Applies the total retention to the records from `from` to the local start. Objects expire like segments. */
export function expiredRemoteEnd(
  manifest: Manifest,
  from: number,
  log: LocalLog,
  config: LogConfig,
  nowMs: number,
): number {
  const to = log.logStartOffset;
  const objects = manifest.objects.filter(({ baseOffset, endOffset }) => endOffset > from && baseOffset < to);
  let totalBytes = objects.reduce((sum, object) => sum + bytesBetween(object, from, to), log.sizeBytes);
  let end = from;
  for (const object of config['cleanup.policy'].includes('delete') ? objects : []) {
    const sizeBytes = bytesBetween(object, from, to);
    const newestMs = showsAge(object.maxTimestampMs, config, nowMs) ? object.maxTimestampMs : object.savedMs;
    if (!isExpired({ sizeBytes, newestMs }, totalBytes, config, nowMs)) break;
    totalBytes -= sizeBytes;
    end = Math.min(object.endOffset, to);
  }
  return end;
}
