import type { Logger } from '@naru/observability';
import { assert, type Disk, type DiskFile } from '@naru/runtime';
import { writeDamageMark } from '../files/damage-mark.ts';
import { scanBatches } from './batch-scan.ts';
import {
  baseOffsetOf,
  deletedSuffix,
  indexSuffix,
  logSuffix,
  Segment,
  type SegmentPlace,
  segmentName,
  segmentSuffixes,
  timeIndexSuffix,
} from './segment.ts';
import { type IndexedBatch, SegmentContent } from './segment-content.ts';

/**
 * A cleaned segment replaces the segments that it was built from in four steps, as in Kafka
 * (UnifiedLog.replaceSegments). The syncs ensure that the disk is always in one of these states:
 *
 * 1. `N.log.cleaned` and its indexes are written and synced. After a crash the old segments are still valid, and
 *    recovery removes the file.
 * 2. The file is renamed to `N.log.swap`, and the directory is synced. From now on the new content is complete and
 *    valid, and recovery finishes the remaining steps.
 * 3. The old segments are renamed to `.deleted`, and the directory is synced. Only now is it certain that the old
 *    `N.log` cannot reappear.
 * 4. `N.log.swap` is renamed to `N.log`, the indexes are renamed likewise, and the directory is synced.
 *
 * A cleaned segment ends where the next segment starts, because its last batch is always retained, if necessary without
 * records. A missing segment is therefore detected in a compacted log too (row 57).
 */
export const cleanedSuffix = '.cleaned';
export const swapSuffix = '.swap';
/** A complete replacement for a damaged segment. Recovery installs it if that segment was already quarantined. */
export const repairedSuffix = `.repaired${cleanedSuffix}`;

/** The number of bytes that are buffered for one write. */
const writeBytes = 1024 * 1024;

/** A `.cleaned` segment that is being written, batch by batch. */
export class CleanedSegment {
  readonly #place: SegmentPlace;
  readonly #file: DiskFile;
  readonly #content: SegmentContent;
  #pending: Uint8Array[] = [];
  #pendingBytes = 0;
  #isOpen = true;
  #recordsCount = 0;

  private constructor(place: SegmentPlace, file: DiskFile) {
    this.#place = place;
    this.#file = file;
    this.#content = new SegmentContent(place.baseOffset);
  }

  /** Throws `DiskError`. */
  static async create(place: SegmentPlace): Promise<CleanedSegment> {
    const path = pathOf(place, logSuffix + cleanedSuffix);
    await place.disk.remove(path);
    return new CleanedSegment(place, await place.disk.open(path, { create: true }));
  }

  get sizeBytes(): number {
    return this.#content.sizeBytes;
  }

  get nextOffset(): number {
    return this.#content.nextOffset;
  }

  get offsetsSum(): number {
    return this.#content.offsetsSum as number;
  }

  get recordsCount(): number {
    return this.#recordsCount;
  }

  /** The bytes are buffered, so they must not change before `write` or `finish` is called. Throws `DiskError`. */
  append(bytes: Uint8Array, batch: IndexedBatch): void {
    this.#content.add(batch, this.#place.indexIntervalBytes);
    this.#recordsCount += batch.recordsCount;
    this.#pending.push(bytes);
    this.#pendingBytes += bytes.length;
    if (this.#pendingBytes >= writeBytes) this.write();
  }

  /** Makes the segment durable, under the names of step 1. Throws `DiskError`. */
  async finish(): Promise<void> {
    this.write();
    await this.#file.sync();
    await this.#file.close();
    this.#isOpen = false;
    this.#content.finish();
    await this.#writeIndex(indexSuffix, this.#content.offsets.encode());
    await this.#writeIndex(timeIndexSuffix, this.#content.times.encode());
  }

  /** Performs steps 2 to 4. After a failure, only recovery can determine which steps completed. Throws `DiskError`. */
  async takePlaceOf(old: readonly Segment[]): Promise<Segment> {
    const { disk, directory, baseOffset } = this.#place;
    const last = old.at(-1) as Segment;
    assert(old[0]?.baseOffset === baseOffset && this.nextOffset === last.nextOffset, 'a swap keeps the offset range');
    const rename = (from: string, to: string): Promise<void> =>
      disk.rename(pathOf(this.#place, from), pathOf(this.#place, to));
    await rename(logSuffix + cleanedSuffix, logSuffix + swapSuffix);
    await disk.syncDirectory(directory);
    for (const segment of old) await segment.renameToDeleted();
    await disk.syncDirectory(directory);
    await rename(logSuffix + swapSuffix, logSuffix);
    await rename(indexSuffix + cleanedSuffix, indexSuffix);
    await rename(timeIndexSuffix + cleanedSuffix, timeIndexSuffix);
    await disk.syncDirectory(directory);
    const { sizeBytes, nextOffset } = this;
    return new Segment(this.#place, { sizeBytes, nextOffset, createdMs: last.createdMs });
  }

  /** Removes the files of step 1. Not allowed after `takePlaceOf` was called. */
  async discard(): Promise<void> {
    if (this.#isOpen) await this.#file.close();
    this.#isOpen = false;
    for (const suffix of segmentSuffixes) await this.#place.disk.remove(pathOf(this.#place, suffix + cleanedSuffix));
  }

  /** Writes the buffered batches. Throws `DiskError`. */
  write(): void {
    if (this.#pending.length > 0) this.#file.append(this.#pending);
    this.#pending = [];
    this.#pendingBytes = 0;
  }

  async #writeIndex(suffix: string, bytes: Uint8Array): Promise<void> {
    const path = pathOf(this.#place, suffix + cleanedSuffix);
    await this.#place.disk.remove(path);
    const file = await this.#place.disk.open(path, { create: true });
    try {
      file.append([bytes]);
      await file.sync();
    } finally {
      await file.close();
    }
  }
}

/**
 * Called during recovery, before the segments are listed. Finishes interrupted swaps and removes incomplete `.cleaned`
 * files. It can itself be interrupted at any point. Returns true if records were lost, in which case the log has a
 * damage marker file. Throws `DiskError`.
 */
export async function finishSwaps(
  disk: Disk,
  directory: string,
  names: readonly string[],
  logger: Logger,
): Promise<boolean> {
  for (const name of names) {
    const replaced = name.endsWith(logSuffix + repairedSuffix) ? name.slice(0, -repairedSuffix.length) : undefined;
    if (replaced !== undefined && !names.includes(replaced)) {
      await disk.rename(`${directory}/${name}`, `${directory}/${replaced}`);
      await disk.syncDirectory(directory);
    } else if (name.endsWith(cleanedSuffix)) await disk.remove(`${directory}/${name}`);
  }
  let isDamaged = false;
  for (const name of names) {
    if (!name.endsWith(logSuffix + swapSuffix)) continue;
    const logName = name.slice(0, -swapSuffix.length);
    const baseOffset = baseOffsetOf(logName);
    if (baseOffset === undefined) continue;
    if (await finishSwap(disk, { directory, name, logName, baseOffset }, logger)) isDamaged = true;
  }
  return isDamaged;
}

/** Whether `finishSwaps` has work to do for this file. */
export function belongsToSwap(name: string): boolean {
  return name.endsWith(cleanedSuffix) || name.endsWith(swapSuffix);
}

interface FoundSwap {
  readonly directory: string;
  readonly name: string;
  readonly logName: string;
  readonly baseOffset: number;
}

async function finishSwap(disk: Disk, swap: FoundSwap, logger: Logger): Promise<boolean> {
  const { directory, name, logName, baseOffset } = swap;
  const endOffset = await endOfWhole(disk, swap);
  const names = await disk.list(directory);
  if (endOffset === undefined) {
    // The file was synced before it got this name, so the disk damaged it later. The old segments can be used if all of
    // them still exist.
    const path = `${directory}/${name}`;
    logger.error({ path }, 'cleaned segment is corrupt');
    const isLost = !names.includes(logName) || names.some((other) => other.endsWith(logSuffix + deletedSuffix));
    if (isLost) {
      const reason = 'a cleaned segment is corrupt, and some of the segments that it was built from no longer exist';
      await writeDamageMark(disk, directory, { offset: baseOffset, file: path, position: 0, reason });
    }
    if (names.includes(logName)) await disk.remove(path);
    else await disk.rename(path, `${directory}/${logName}`);
    await disk.syncDirectory(directory);
    return isLost;
  }
  // After a crash of the process, the new name may exist only in the page cache. It must be durable before the old
  // segments are removed.
  await disk.syncDirectory(directory);
  for (const old of names.map(baseOffsetOf)) {
    if (old === undefined || old < baseOffset || old >= endOffset) continue;
    for (const suffix of segmentSuffixes) await disk.remove(`${directory}/${segmentName(old)}${suffix}`);
  }
  // This includes the indexes of an interrupted step 4, which are rebuilt from the batches.
  for (const suffix of [indexSuffix, timeIndexSuffix]) {
    await disk.remove(`${directory}/${segmentName(baseOffset)}${suffix}`);
  }
  await disk.syncDirectory(directory);
  await disk.rename(`${directory}/${name}`, `${directory}/${logName}`);
  await disk.syncDirectory(directory);
  logger.info({ directory, baseOffset, endOffset }, 'finished the interrupted swap of a cleaned segment');
  return false;
}

/** The offset after the last batch; undefined when the file is empty or has a corrupt batch. */
async function endOfWhole(disk: Disk, { directory, name, baseOffset }: FoundSwap): Promise<number | undefined> {
  const file = await disk.open(`${directory}/${name}`);
  try {
    const scan = await scanBatches(file, { position: 0, offset: baseOffset, mayHaveGaps: true }, () => undefined);
    return scan.bad === undefined && scan.position > 0 ? scan.nextOffset : undefined;
  } finally {
    await file.close();
  }
}

function pathOf({ directory, baseOffset }: SegmentPlace, suffix: string): string {
  return `${directory}/${segmentName(baseOffset)}${suffix}`;
}
