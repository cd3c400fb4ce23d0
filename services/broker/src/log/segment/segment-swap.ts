import type { Logger } from '@naru/observability';
import { assert, type DiskFile, isDiskShortage } from '@naru/runtime';
import { describeSegment } from '../state/description.ts';
import { type LogChange, without } from '../state/facts.ts';
import type { StateFile } from '../state/state-file.ts';
import {
  baseOffsetOf,
  baseOffsetsIn,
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
 * 2. The file is renamed to `N.log.swap`, the directory is synced, and the state describes it in place of the old
 *    segments. From now on, recovery finishes the remaining steps.
 * 3. The old segments are renamed to `.deleted`, and the directory is synced. Only now is it certain that the old
 *    `N.log` cannot reappear.
 * 4. `N.log.swap` is renamed to `N.log`, the indexes are renamed likewise, and the directory is synced.
 *
 * A cleaned segment ends where the next segment starts, because its last batch is always retained, if necessary without
 * records. A missing segment is therefore detected in a compacted log too (row 57).
 */
export const cleanedSuffix = '.cleaned';
export const swapSuffix = '.swap';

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
  #firstCrc: number | undefined;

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

  /** The bytes are buffered, so they must not change before `write` or `finish` is called. Throws `DiskError`. */
  append(bytes: Uint8Array, batch: IndexedBatch): void {
    this.#content.add(batch, this.#place.indexIntervalBytes);
    this.#firstCrc ??= batch.crc;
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

  /**
   * Performs steps 2 to 4. `record` saves the change of the state. If it lacks space, the result is undefined and
   * nothing is replaced. After a failure, only recovery can determine which steps completed. Throws `DiskError`.
   */
  async takePlaceOf(
    old: readonly Segment[],
    record: (change: LogChange) => Promise<void>,
  ): Promise<Segment | undefined> {
    const { disk, directory, baseOffset } = this.#place;
    const last = old.at(-1) as Segment;
    assert(old[0]?.baseOffset === baseOffset && this.nextOffset === last.nextOffset, 'a swap keeps the offset range');
    const rename = (from: string, to: string): Promise<void> =>
      disk.rename(pathOf(this.#place, from), pathOf(this.#place, to));
    await rename(logSuffix + cleanedSuffix, logSuffix + swapSuffix);
    await disk.syncDirectory(directory);
    const facts = { firstCrc: this.#firstCrc, extent: this.#content.extent };
    for (const segment of old) segment.formerFacts = segment.facts;
    try {
      await record({ segments: { ...without(old.map((each) => each.baseOffset)), [baseOffset]: facts } });
    } catch (error) {
      if (!isDiskShortage(error)) throw error;
      for (const segment of old) segment.formerFacts = undefined;
      await disk.remove(pathOf(this.#place, logSuffix + swapSuffix));
      return undefined;
    }
    for (const segment of old) await segment.renameToDeleted();
    await disk.syncDirectory(directory);
    await rename(logSuffix + swapSuffix, logSuffix);
    await rename(indexSuffix + cleanedSuffix, indexSuffix);
    await rename(timeIndexSuffix + cleanedSuffix, timeIndexSuffix);
    await disk.syncDirectory(directory);
    const { sizeBytes, nextOffset } = this;
    return new Segment(this.#place, { sizeBytes, nextOffset, createdMs: last.createdMs });
  }

  /** Removes the files of step 1. Not allowed after a swap. */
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
 * Called during recovery, before the segments are listed. Finishes interrupted swaps, removes incomplete `.cleaned`
 * files, and returns the names that remain. It can itself be interrupted at any point. Throws `DiskError`.
 */
export async function finishSwaps(state: StateFile, names: readonly string[], logger: Logger): Promise<string[]> {
  const { disk, directory } = state;
  for (const name of names) {
    const baseOffset = name.endsWith(swapSuffix) ? baseOffsetOf(name.slice(0, -swapSuffix.length)) : undefined;
    if (name.endsWith(cleanedSuffix)) await disk.remove(`${directory}/${name}`);
    else if (baseOffset !== undefined && (await finishSwap(state, baseOffset, baseOffsetsIn(names))))
      logger.info({ directory, baseOffset }, 'finished the interrupted swap of a segment');
  }
  return disk.list(directory);
}

/** Whether `finishSwaps` has work to do for this file. */
export function belongsToSwap(name: string): boolean {
  return name.endsWith(cleanedSuffix) || name.endsWith(swapSuffix);
}

/** A file that the state does not describe is kept only if it is the last copy, as after the quarantine of a repair. */
async function finishSwap(state: StateFile, baseOffset: number, present: readonly number[]): Promise<boolean> {
  const { disk, directory } = state;
  const path = pathOf({ directory, baseOffset }, logSuffix + swapSuffix);
  const { firstCrc, extent } = await describeSegment(disk, { path, baseOffset, mayHaveGaps: true });
  const recorded = state.facts.segments[baseOffset];
  const expected = { crcSum: extent.crcSum, ...recorded?.extent };
  // A cleaning that only sets delete horizons can keep the size and the last batch.
  const isRecorded =
    firstCrc === recorded?.firstCrc &&
    (['bytes', 'endOffset', 'lastCrc', 'crcSum'] as const).every((name) => extent[name] === expected[name]);
  if (!isRecorded && present.includes(baseOffset)) {
    await disk.remove(path);
    return false;
  }
  // After a crash of the process, the record and the new name may exist only in the page cache.
  await state.sync();
  await disk.syncDirectory(directory);
  const covered = present.filter((each) => isRecorded && each > baseOffset && each < extent.endOffset);
  for (const old of [baseOffset, ...covered]) {
    for (const suffix of segmentSuffixes) await disk.remove(pathOf({ directory, baseOffset: old }, suffix));
  }
  await disk.syncDirectory(directory);
  await disk.rename(path, pathOf({ directory, baseOffset }, logSuffix));
  await disk.syncDirectory(directory);
  return true;
}

function pathOf({ directory, baseOffset }: Pick<SegmentPlace, 'directory' | 'baseOffset'>, suffix: string): string {
  return `${directory}/${segmentName(baseOffset)}${suffix}`;
}
