import type { Disk, Random } from '@naru/runtime';
import { strayPathOf } from '../files/quarantined-segments.ts';
import type { PartitionLog } from '../partition-log.ts';
import { producerSnapshotSuffix } from '../producers/producer-state-store.ts';
import type { RemovalPermit } from '../removal-permit.ts';
import {
  baseOffsetOf,
  indexSuffix,
  logSuffix,
  offsetBefore,
  type Segment,
  segmentName,
  timeIndexSuffix,
} from '../segment/segment.ts';
import { cleanedSuffix, swapSuffix } from '../segment/segment-swap.ts';
import { describeSegment } from '../state/description.ts';
import { type LogChange, numbersIn, without } from '../state/facts.ts';
import { StateFile } from '../state/state-file.ts';
import { transactionIndexSuffix } from '../transactions/transaction-index-format.ts';

/** The offsets of one damaged or missing segment. */
export interface DamagedRange {
  /** The segment with the damage, or the intact segment before the missing offsets. */
  readonly segment: Segment;
  readonly baseOffset: number;
  /** The size of the file that starts at `baseOffset`. */
  readonly sizeBytes: number;
  readonly later: readonly Segment[];
  readonly isFirst: boolean;
}

/** Returns undefined if the damage is not confined to a segment. Throws `DiskError`. */
export async function damagedRangeOf({ damage, segments, disk }: PartitionLog): Promise<DamagedRange | undefined> {
  const named = damage && baseOffsetOf(damage.file.slice(damage.file.lastIndexOf('/') + 1));
  const index = segments.findIndex(({ baseOffset }) => baseOffset === named);
  const [segment, ...later] = segments.slice(index);
  if (damage === undefined || segment === undefined || index < 0) return undefined;
  const sizeBytes = (await disk.stat(segment.path(logSuffix)))?.size ?? 0;
  const isGap =
    sizeBytes > 0 &&
    damage.position === sizeBytes &&
    damage.offset < (later[0]?.baseOffset ?? Number.POSITIVE_INFINITY);
  if (isGap) return { segment, later, baseOffset: damage.offset, sizeBytes: 0, isFirst: false };
  return { segment, later, baseOffset: segment.baseOffset, sizeBytes, isFirst: index === 0 };
}

/**
 * The leader's batches may have records that compaction has removed here. The cleaner must see their keys, and the
 * snapshots and transaction indexes from the range on may lack their transactions.
 */
export function staleFactsOf({ facts, wasCompacted }: PartitionLog, { baseOffset }: DamagedRange): LogChange {
  if (!wasCompacted) return {};
  const stale = Object.keys(facts.files).filter(
    (name) =>
      (offsetBefore(producerSnapshotSuffix, name) ?? -1) > baseOffset ||
      (offsetBefore(transactionIndexSuffix, name) ?? -1) >= baseOffset,
  );
  return { files: without(stale), cleanedTo: Math.min(facts.cleanedTo ?? 0, baseOffset) };
}

/** Recovery removes a file with this suffix, so an interrupted repair leaves nothing behind. */
const replacementName = `repair${cleanedSuffix}`;

/** Durably writes the batches that will replace a range. The file is removed if `produce` fails or returns false. */
export async function writeReplacement(
  { disk, directory }: PartitionLog,
  produce: (append: (batches: Uint8Array) => void) => Promise<boolean>,
): Promise<boolean> {
  const path = `${directory}/${replacementName}`;
  await disk.remove(path);
  const file = await disk.open(path, { create: true });
  let isComplete = false;
  try {
    if (!(await produce((batches) => file.append([batches])))) return false;
    await file.sync();
    isComplete = true;
    return true;
  } finally {
    await file.close();
    if (!isComplete) await disk.remove(path);
  }
}

/** Frees the space of a damaged file before its replacement is complete. */
export async function emptyRange(_: RemovalPermit, { segment, sizeBytes }: DamagedRange): Promise<void> {
  if (sizeBytes > 0) (await segment.file()).truncate(0);
}

/**
 * Runs while the log is closed. Quarantines the damaged file, and gives the replacement the name of `firstOffset`, and
 * describes it in the state, together with `change`. The files that were derived from the damaged batches are removed
 * first. Returns the path of the quarantine, if any.
 */
export async function installReplacement(
  _: RemovalPermit,
  { disk, random }: { readonly disk: Disk; readonly random: Random },
  directory: string,
  { baseOffset, later }: DamagedRange,
  { firstOffset, change }: { readonly firstOffset: number; readonly change?: LogChange },
): Promise<string | undefined> {
  const old = `${directory}/${segmentName(baseOffset)}`;
  let replacement = `${directory}/${replacementName}`;
  for (const suffix of [indexSuffix, timeIndexSuffix, transactionIndexSuffix]) await disk.remove(old + suffix);
  await disk.syncDirectory(directory);
  const path = (await disk.stat(old + logSuffix))?.size ? strayPathOf(directory, random) : undefined;
  if (path === undefined) await disk.remove(old + logSuffix);
  else {
    if (firstOffset === baseOffset) {
      // Until the last rename, only the replacement has the salvaged batches, so recovery must not remove it.
      await disk.rename(replacement, old + logSuffix + swapSuffix);
      await disk.syncDirectory(directory);
      replacement = old + logSuffix + swapSuffix;
    }
    await disk.makeDirectory(path);
    await disk.rename(old + logSuffix, `${path}/${segmentName(baseOffset)}${logSuffix}`);
    await disk.syncDirectory(path);
  }
  const target = `${directory}/${segmentName(firstOffset)}${logSuffix}`;
  // The log may now start with its next segment.
  if ((await disk.stat(target)) === undefined) await disk.rename(replacement, target);
  await disk.syncDirectory(directory);
  const state = await StateFile.read(disk, directory);
  const end = later[0]?.baseOffset ?? Number.POSITIVE_INFINITY;
  const replaced = numbersIn(state?.facts.segments ?? {}).filter((each) => each >= baseOffset && each < end);
  const source = { path: target, baseOffset: firstOffset, mayHaveGaps: true };
  const { firstCrc, extent } = firstOffset < end ? await describeSegment(disk, source) : {};
  const segments = { ...without(replaced), ...(extent && { [firstOffset]: { firstCrc, extent } }) };
  await state?.save({ ...change, segments }).finally(() => state.close());
  return path;
}
