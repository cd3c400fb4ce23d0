import type { Disk, DiskFile } from '@naru/runtime';
import { decodeCheckedJson, encodeCheckedJson } from '../files/checked-json.ts';
import { readIfExists } from '../files/checkpoint-file.ts';
import { ignoreFullDisk } from '../shortage.ts';

/**
 * A marker file, specific to Naru, which records that compaction has removed batches from this log, so that there may
 * be gaps between batches.
 */
export const compactionMarkFile = 'compacted';

/** Identifies one version of a closed segment. */
export interface SegmentExtent {
  readonly baseOffset: number;
  readonly nextOffset: number;
  readonly sizeBytes: number;
}

/** Describes a cleaned segment, or the state of a segment after a follower last appended batches with a gap. */
export interface SegmentRecord extends SegmentExtent {
  /** See `OffsetCheck`. */
  readonly offsetsSum: number;
  /** The number of records that the cleaner retained. A file with more records is an older version. */
  readonly recordsCount?: number;
  readonly abortsCount?: number;
}

interface Content {
  readonly version: 1;
  removedBelow: number;
  copiedAt: number;
  gapsBelow: number;
  segments: readonly SegmentRecord[];
}

/** Information about the compaction of a log that is stored outside its partition directory. */
export interface CompactionEvidence {
  /** The copy of `removedBelow` in the manifest. If it is defined, the log was compacted. */
  readonly removedBelow: number | undefined;
  /** According to the checkpoints, no cleaner has passed this offset. */
  readonly committedOffset: number;
  /** The data directory was last used by a release that may have left the file empty. */
  readonly isOfEarlyRelease: boolean;
}

/**
 * Records whether a log may have gaps between its batches, and which records compaction has removed. The CRC of a batch
 * does not cover its base offset. In a log without the marker file, a corrupt base offset is detected because offsets
 * must be consecutive (L1). This check must remain in force for every log that was never compacted.
 *
 * The marker file is created before the first gap is written. If a power loss keeps a gap but loses the file, the log
 * looks damaged. That is safe, and can happen only before the file is durable, when no record after the gap has been
 * acknowledged. Earlier releases leave the file empty and ignore its content.
 */
export class CompactionMark {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #content: Content;
  #isSet = false;
  #unsynced: DiskFile | undefined;
  /** `required`: the records of the log do not count as durable until the content is written. */
  #change: 'none' | 'optional' | 'required' = 'none';
  #isWriting = false;

  private constructor(disk: Disk, directory: string, content: Content) {
    this.#disk = disk;
    this.#directory = directory;
    this.#content = content;
  }

  static async load(
    disk: Disk,
    directory: string,
    names: readonly string[],
    evidence: CompactionEvidence,
  ): Promise<CompactionMark> {
    const bytes = names.includes(compactionMarkFile) ? await readIfExists(disk, pathIn(directory)) : undefined;
    const stored = bytes && decodeCheckedJson<Content>(bytes, 1);
    const content: Content = stored ?? { version: 1, removedBelow: 0, copiedAt: 0, gapsBelow: 0, segments: [] };
    const mark = new CompactionMark(disk, directory, content);
    mark.#isSet = bytes !== undefined || evidence.removedBelow !== undefined;
    if (mark.#isSet && stored === undefined) {
      // Without a record of the compaction, the worst case is assumed. But a gap beyond every checkpoint may be a
      // corrupt base offset, with which the log would win an election.
      content.removedBelow = evidence.removedBelow ?? evidence.committedOffset;
      content.gapsBelow = evidence.committedOffset;
      if (evidence.isOfEarlyRelease && bytes?.length === 0) content.gapsBelow = Number.MAX_SAFE_INTEGER;
      mark.#change = 'optional';
    }
    content.removedBelow = Math.max(content.removedBelow, evidence.removedBelow ?? 0);
    return mark;
  }

  get isSet(): boolean {
    return this.#isSet;
  }

  get isDirty(): boolean {
    return this.#unsynced !== undefined;
  }

  /** Transaction markers and tombstones below this offset may have been removed, here or on a leader (row 69). */
  get removedBelow(): number {
    return this.#content.removedBelow;
  }

  /** The leader's `removedBelow` when this log was last empty. The log has no record from before those removals. */
  get copiedAt(): number {
    return this.#content.copiedAt;
  }

  /** No leader has sent a gap at or above this offset. */
  get gapsBelow(): number {
    return this.#content.gapsBelow;
  }

  /**
   * Creates the file in the page cache, where it survives a process crash. Durable after `persist`. Throws `DiskError`.
   */
  setNow(): void {
    if (this.#isSet) return;
    const file = this.#disk.openNow(pathIn(this.#directory), { create: true });
    this.#unsynced = file;
    this.#isSet = true;
    this.#change = 'optional';
  }

  /** Sets the marker and raises one of its offsets. Durable after `save`. Throws `DiskError`. */
  raise(field: 'removedBelow' | 'copiedAt' | 'gapsBelow', offset: number): void {
    if (offset <= this.#content[field]) return;
    this.setNow();
    this.#content[field] = offset;
    this.#change = 'required';
  }

  recordOf(baseOffset: number): SegmentRecord | undefined {
    return this.#content.segments.find((each) => each.baseOffset === baseOffset);
  }

  /** The record of a segment with the same offsets as `segment`. */
  countsOf({ baseOffset, nextOffset }: SegmentExtent): SegmentRecord | undefined {
    const record = this.recordOf(baseOffset);
    return record?.nextOffset === nextOffset ? record : undefined;
  }

  /** Called when a cleaned segment is durably in place, and after batches with gaps were appended. */
  record(record: SegmentRecord): void {
    const { baseOffset, nextOffset } = record;
    const others = this.#content.segments.filter(
      (each) => each.nextOffset <= baseOffset || each.baseOffset >= nextOffset,
    );
    this.#content.segments = [...others, record];
    this.#noteOptionalChange();
  }

  /**
   * Called with all segments after recovery and after a truncation. Discards information about data that is no longer
   * in the log.
   */
  fitTo(current: readonly SegmentExtent[], logEndOffset: number): void {
    const content = this.#content;
    const ends = new Map(current.map(({ baseOffset, nextOffset }) => [baseOffset, nextOffset]));
    const segments = content.segments.filter(
      ({ baseOffset, nextOffset }) => nextOffset <= (ends.get(baseOffset) ?? -1),
    );
    if (segments.length === content.segments.length && content.gapsBelow <= logEndOffset) return;
    content.segments = segments;
    content.gapsBelow = Math.min(content.gapsBelow, logEndOffset);
    this.#noteOptionalChange();
  }

  /** Makes the existence of the file durable. Throws `DiskError`. */
  async persist(): Promise<void> {
    const file = this.#unsynced;
    if (file === undefined) return;
    this.#unsynced = undefined;
    try {
      await file.sync();
    } finally {
      await file.close();
    }
    await this.#disk.syncDirectory(this.#directory);
  }

  get isUnsaved(): boolean {
    return this.#change !== 'none';
  }

  /** Whether the file is current. Unlike `isUnsaved`, it accounts for a write that is in progress. */
  get isDurable(): boolean {
    return !this.isUnsaved && !this.#isWriting;
  }

  /** Makes the content durable. Throws `DiskError`; with code `full` only if an offset was raised. */
  save(): Promise<void> {
    return this.#change === 'required' ? this.#write() : ignoreFullDisk(this.#write());
  }

  async #write(): Promise<void> {
    const change = this.#change;
    if (change === 'none') return;
    this.#change = 'none';
    this.#isWriting = true;
    try {
      await this.#disk.replaceFile(pathIn(this.#directory), encodeCheckedJson(this.#content));
    } catch (error) {
      if (change === 'required') this.#change = change;
      else this.#noteOptionalChange();
      throw error;
    } finally {
      this.#isWriting = false;
    }
  }

  #noteOptionalChange(): void {
    if (this.#change === 'none') this.#change = 'optional';
  }
}

function pathIn(directory: string): string {
  return `${directory}/${compactionMarkFile}`;
}
