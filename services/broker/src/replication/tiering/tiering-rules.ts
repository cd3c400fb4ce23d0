import { assert } from '@naru/runtime';
import { type Entry, isPage, type Manifest } from '../../backup-core/manifest.ts';
import { between, holding, objectsOf, type PageSource, unpack } from '../../backup-core/pages.ts';
import { type LogConfig, unlimited } from '../../log/log-config.ts';
import type { EpochEndOffset } from '../../log/log-types.ts';
import { isExpired, showsAge } from '../../log/retention.ts';
import { logStartOf } from '../../metadata/log-start.ts';
import type { PartitionState } from '../../metadata/partition-state.ts';

export interface LocalLog {
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly sizeBytes: number;
  readonly leaderEpochs: { epochOf(offset: number): number };
}

/** The epoch of a saved record that is not within a page, or -1. */
export function savedEpochOf({ epochs, endOffset }: Manifest, offset: number): number {
  return offset < endOffset ? (epochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? -1) : -1;
}

/** Like `LeaderEpochs.endOffsetFor`, for an epoch that has ended at or below the local start. */
export async function savedEpochEnd(
  pages: PageSource,
  manifest: Manifest,
  requested: number,
  localStart: number,
): Promise<EpochEndOffset> {
  const hasEnd = ({ baseOffset, endOffset }: Entry, outer: Manifest): boolean =>
    baseOffset < localStart &&
    savedEpochOf(outer, baseOffset - 1) <= requested &&
    (localStart < endOffset || requested < savedEpochOf(outer, endOffset - 1));
  const { epochs } = await unpack(pages, manifest, hasEnd);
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
  if (manifest === undefined || manifest.startOffset > logStartOf(state).retained) return 0;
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

export interface RemoteRecords {
  readonly pages: PageSource;
  readonly manifest: Manifest;
  /** When this cluster began to use the store. The objects of a restored cluster have not arrived earlier. */
  readonly ownedSinceMs?: number | undefined;
  /** Whether an entry may have later records than it states, so that its upload must be old enough too. */
  readonly hidesAge?: (entry: Entry, previous: Entry | undefined, retentionMs: number) => Promise<boolean>;
}

/** Applies the total retention to the records from `from` to the local start. Objects expire like segments. */
export async function expiredRemoteEnd(
  { pages, manifest, ownedSinceMs = 0, hidesAge }: RemoteRecords,
  from: number,
  { logStartOffset: to, sizeBytes: localBytes }: LocalLog,
  config: LogConfig,
  nowMs: number,
): Promise<number> {
  if (from >= to || !config['cleanup.policy'].includes('delete')) return from;
  const sized = config['retention.bytes'] === unlimited ? manifest : await unpack(pages, manifest, holding(from, to));
  let totalBytes = sized.entries.reduce((sum, entry) => sum + bytesBetween(entry, from, to), localBytes);
  let end = from;
  let previous: Entry | undefined;
  const stays = async (entry: Entry): Promise<boolean> => {
    const { maxTimestampMs, savedMs } = entry;
    const sizeBytes = bytesBetween(entry, from, to);
    const ownMs = showsAge(maxTimestampMs, config, nowMs) ? maxTimestampMs : savedMs;
    // A page expires unread only if all its objects do, whichever of their times counts.
    const recordsMs = isPage(entry) ? Math.max(maxTimestampMs, savedMs) : ownMs;
    const newestMs = config.isRetentionUnset ? Math.max(recordsMs, savedMs, ownedSinceMs) : recordsMs;
    if (!isExpired({ sizeBytes, newestMs }, totalBytes, config, nowMs)) return true;
    const isRecent = !isExpired({ sizeBytes, newestMs: savedMs }, totalBytes, config, nowMs);
    if (isRecent && (await hidesAge?.(entry, previous, config['retention.ms']))) return true;
    previous = entry;
    totalBytes -= sizeBytes;
    end = Math.min(entry.endOffset, to);
    return false;
  };
  await objectsOf(pages, sized, (entry) => between(from, to)(entry) && stays(entry)).next();
  assert(from <= end && end <= to, 'only remote records expire here');
  return end;
}
