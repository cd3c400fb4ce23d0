import {
  type BatchHeader,
  batchLayout,
  batchSizeAt,
  readBatchHeader,
  readInt32,
  readInt64,
  understatesTimestamp,
} from '@naru/record';
import { assert, type Disk, DiskError } from '@naru/runtime';
import { currentPath } from '../directories/movable-directory.ts';
import { budgetOf } from '../directories/space-budget.ts';
import { readIfExists } from '../files/checkpoint-file.ts';
import { ignoreFullDisk } from '../shortage.ts';
import type { SegmentExtent, SegmentFacts } from '../state/facts.ts';
import type { StateFile } from '../state/state-file.ts';
import { type BadBatch, scanBatches } from './batch-scan.ts';
import type { DeferralBudget } from './deferral-budget.ts';
import { indexesMatch } from './index-check.ts';
import { OffsetIndex } from './offset-index.ts';
import { SegmentContent } from './segment-content.ts';
import { SegmentFile } from './segment-file.ts';
import { headerAt } from './stored-header.ts';
import { TimeIndex } from './time-index.ts';

export const logSuffix = '.log';
export const indexSuffix = '.index';
export const timeIndexSuffix = '.timeindex';
export const deletedSuffix = '.deleted';
export const segmentSuffixes = [logSuffix, indexSuffix, timeIndexSuffix] as const;

const offsetDigits = 20;

/** Returns Kafka's file name for a segment, without a suffix: `00000000000000000042` for base offset 42. */
export function segmentName(baseOffset: number): string {
  return String(baseOffset).padStart(offsetDigits, '0');
}

/** The offset in a file name with this suffix; undefined for other names. */
export function offsetBefore(suffix: string, fileName: string): number | undefined {
  const digits = fileName.slice(0, -suffix.length);
  if (!fileName.endsWith(suffix) || !/^\d{20}$/.test(digits)) return undefined;
  const offset = Number(digits);
  return Number.isSafeInteger(offset) ? offset : undefined;
}

/** The base offset in the name of a `.log` file; undefined for other names. */
export function baseOffsetOf(fileName: string): number | undefined {
  return offsetBefore(logSuffix, fileName);
}

/** In ascending order. */
export function baseOffsetsIn(names: readonly string[]): number[] {
  return names.flatMap((name) => baseOffsetOf(name) ?? []).sort((a, b) => a - b);
}

/**
 * Whether a file of a log remains from a deletion or a replacement. Recovery removes these files and may depend on any
 * other file, so a move to another data directory must copy all others.
 */
export function isLeftover(name: string): boolean {
  return name.endsWith(deletedSuffix) || name.endsWith('.tmp');
}

export interface SegmentPlace {
  readonly disk: Disk;
  readonly directory: string;
  readonly baseOffset: number;
  readonly indexIntervalBytes: number;
  readonly state: StateFile;
}

/** Returns the reason why a batch is invalid at its position in the log, or undefined if it is valid. */
export type BatchVisitor = (header: BatchHeader, batch: Uint8Array) => string | undefined;

export interface TruncationPlan {
  readonly content: SegmentContent;
  readonly position: number;
  /** The end offset of the segment after the truncation. */
  readonly offset: number;
  /** A corrupt batch in the part that is to be kept. */
  readonly bad: BadBatch | undefined;
}

/** The reason with which the scan stops at the truncation point. */
const truncationPoint = 'truncation point';

/** Bytes that `rewriteFrom` holds in memory. */
const rewriteBytes = 1024 * 1024;

const acceptAll: BatchVisitor = () => undefined;

/**
 * A file of batches with its two indexes. Only the last segment of a log is appended to. The others are sealed: their
 * bytes never change, and their indexes are on disk and in memory only while they are read.
 */
export class Segment {
  readonly baseOffset: number;
  /** Wall clock time of its creation, for `segment.ms` when the timestamps of the records do not show its age. */
  readonly createdMs: number;
  /** Whether the segment has been appended to since the last sync. */
  isDirty = false;
  /** Whether the segment is closed but its indexes are not on disk yet. The next sync writes them. */
  needsSeal = false;
  /** Whether the segment was deleted, truncated or replaced. A read that fails for this reason is retried. */
  isGone = false;
  /** See `earlier/understated-batches.ts`. Undefined until this process has seen the headers. */
  hasUnderstatedBatches: boolean | undefined;
  /** Set before the state forgets this file or describes its replacement, for those who still read it. */
  formerFacts: SegmentFacts | undefined;

  readonly place: SegmentPlace;
  #file: SegmentFile | undefined;
  #opening: Promise<SegmentFile> | undefined;
  #content: SegmentContent | undefined;
  #loading: Promise<SegmentContent> | undefined;
  #sizeBytes: number;
  #nextOffset: number;
  #readers = 0;
  #wasUsed = true;
  /** `current`: the files were read when the log was opened, and the segment has not changed since. */
  #indexFiles: 'none' | 'unknown' | 'current';

  /** Represents an existing segment on disk. Its files are opened on demand. */
  constructor(
    place: SegmentPlace,
    state: {
      readonly nextOffset: number;
      readonly sizeBytes: number;
      readonly createdMs: number;
      readonly hasIndexFile?: boolean;
    },
  ) {
    this.place = place;
    this.baseOffset = place.baseOffset;
    this.createdMs = state.createdMs;
    this.#sizeBytes = state.sizeBytes;
    this.#nextOffset = state.nextOffset;
    if (state.sizeBytes === 0) this.hasUnderstatedBatches = false;
    this.#indexFiles = state.hasIndexFile === false ? 'none' : 'unknown';
  }

  /** Creates an empty segment. Its file name is durable after a sync of the directory. */
  static createNow(place: SegmentPlace, nowMs: number): Segment {
    const segment = new Segment(place, {
      nextOffset: place.baseOffset,
      sizeBytes: 0,
      createdMs: nowMs,
      hasIndexFile: false,
    });
    segment.#file = new SegmentFile(place.disk.openNow(segment.path(logSuffix), { create: true }));
    assert(segment.#file.size === 0, `${segment.#file.path} exists already`);
    segment.#content = new SegmentContent(place.baseOffset);
    return segment;
  }

  path(suffix: string): string {
    return currentPath(this.place.disk, `${this.place.directory}/${segmentName(this.baseOffset)}${suffix}`);
  }

  /** Size of the complete batches. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The size without deferred appends. Code that finds the file by its name can expect only these bytes. */
  get writtenBytes(): number {
    return this.#sizeBytes - (this.#file?.deferredBytes ?? 0);
  }

  /** The offset at which the deferred appends begin, if there are any. */
  get deferredOffset(): number | undefined {
    return this.#file?.deferredOffset;
  }

  /** Whether the disk had no space for the deferred appends. */
  get isBlocked(): boolean {
    return this.#file?.isBlocked ?? false;
  }

  /** Offset after the last batch. */
  get nextOffset(): number {
    return this.#nextOffset;
  }

  /** Whether compaction may have removed batches between others. */
  get mayHaveGaps(): boolean {
    return this.place.state.facts.removedBelow !== undefined;
  }

  get hasIndexFile(): boolean {
    return this.#indexFiles !== 'none';
  }

  /** The content of a segment stays in memory until the state has its extent. */
  get extent(): SegmentExtent {
    return this.active.extent;
  }

  /** What the state says about this file. */
  get facts(): SegmentFacts {
    return this.formerFacts ?? this.place.state.facts.segments[this.baseOffset] ?? {};
  }

  get isDescribed(): boolean {
    return this.facts.extent?.bytes === this.#sizeBytes;
  }

  get isOpen(): boolean {
    return this.#file !== undefined;
  }

  get isEmpty(): boolean {
    return this.#sizeBytes === 0;
  }

  /** The content of an active segment, which is always in memory. */
  get active(): SegmentContent {
    assert(this.#content !== undefined, 'the content of the active segment is in memory');
    return this.#content;
  }

  async file(): Promise<SegmentFile> {
    if (this.#file !== undefined) return this.#file;
    this.#opening ??= this.place.disk
      .open(this.path(logSuffix))
      .then((file) => new SegmentFile(file))
      .finally(() => {
        this.#opening = undefined;
      });
    const file = await this.#opening;
    this.#file ??= file;
    // An append has opened the file in the meantime.
    if (this.#file !== file) file.close().catch(() => {});
    return this.#file;
  }

  /**
   * Appends complete batches to the file, in the page cache. With `deferrals`, the write may be left to the next sync.
   * Throws `DiskError`, in which case nothing has changed.
   */
  write(bytes: Uint8Array, deferrals?: DeferralBudget): void {
    const { disk, directory } = this.place;
    this.#file ??= new SegmentFile(disk.openNow(this.path(logSuffix)));
    const file = this.#file;
    if (file.size !== this.#sizeBytes) {
      throw new DiskError('not-found', file.path, `${file.path} has ${file.size} bytes instead of ${this.#sizeBytes}`);
    }
    // A crash must leave no gap between segments, so the first batch is never deferred.
    const isDeferred =
      deferrals &&
      !this.isEmpty &&
      file.defer(bytes, this.#nextOffset, deferrals, budgetOf(disk, directory)?.deferredBytesMax);
    if (!isDeferred) file.append([bytes]);
    this.#wasUsed = true;
    this.#outdateIndexFiles();
    this.isDirty = true;
  }

  /** Throws `DiskError`, in which case nothing has changed. */
  writeDeferred(): void {
    this.#file?.writeDeferred();
  }

  /** The modification time of the file, if it exists. */
  async writtenMs(): Promise<number | undefined> {
    return (await this.place.disk.stat(this.path(logSuffix)))?.modifiedMs;
  }

  noteHeader(header: BatchHeader): void {
    if (understatesTimestamp(header)) this.hasUnderstatedBatches = true;
  }

  /** Counts and indexes batches that were written at the end. */
  addBatches(records: Uint8Array): void {
    const content = this.active;
    for (let at = 0; at < records.length; ) {
      const sizeBytes = batchSizeAt(records, at) as number;
      const lastOffset = readInt64(records, at) + readInt32(records, at + batchLayout.lastOffsetDelta);
      const maxTimestampMs = readInt64(records, at + batchLayout.maxTimestamp);
      const recordsCount = readInt32(records, at + batchLayout.recordsCount);
      const crc = readInt32(records, at + batchLayout.crc) >>> 0;
      content.add({ lastOffset, maxTimestampMs, sizeBytes, recordsCount, crc }, this.place.indexIntervalBytes);
      if (maxTimestampMs < readInt64(records, at + batchLayout.baseTimestamp))
        this.noteHeader(readBatchHeader(records, at));
      at += sizeBytes;
    }
    this.#sizeBytes = content.sizeBytes;
    this.#nextOffset = content.nextOffset;
  }

  /**
   * Makes the batches durable, and also the indexes if the segment is sealed. Throws `DiskError`, which is a permanent
   * failure. See `SegmentFile.syncAppends` for the result.
   */
  async sync(): Promise<number | undefined> {
    const file = await this.file();
    this.isDirty = false;
    const stoppedAt = await file.syncAppends();
    this.isDirty ||= stoppedAt !== undefined;
    // If the disk is full, the segment stays unsealed and the next sync retries. Missing indexes are rebuilt from the
    // batches when the log is opened.
    if (this.needsSeal && stoppedAt === undefined) await ignoreFullDisk(this.writeIndexes());
    return stoppedAt;
  }

  /**
   * Rewrites the batches from `offset` onwards with their current content, so that the next sync covers them. After a
   * failed sync, the kernel treats pages as clean although they are not on disk (ATC '20, row 56):
   *
   * 1. A sync fails and the process exits. A new process reads everything from the page cache.
   * 2. Its sync succeeds because no page is dirty, and it treats everything as durable.
   * 3. The power fails, and the records are lost.
   */
  async rewriteFrom(offset: number): Promise<void> {
    const file = await this.file();
    let position = (await this.content()).offsets.positionFor(offset);
    while (position < this.#sizeBytes) {
      const bytes = await file.read(position, Math.min(rewriteBytes, this.#sizeBytes - position));
      if (bytes.length === 0) break;
      file.writeAt(position, bytes);
      position += bytes.length;
    }
    this.isDirty = true;
  }

  get hasIndexEntry(): boolean {
    return !this.active.offsets.isEmpty;
  }

  /**
   * Whether the next start would gain from `writeIndexes`. Without an index entry it reads the whole segment anyway.
   * Files from an earlier shutdown must be replaced, because it would trust their timestamps.
   */
  get hasUnsavedIndexes(): boolean {
    return this.#indexFiles === 'none' ? this.hasIndexEntry : this.#indexFiles === 'unknown';
  }

  /**
   * Writes both index files, durably. A time index that ends at a corrupt batch is not kept, because its file would
   * seem to have the largest timestamp of the whole segment.
   */
  async writeIndexes(): Promise<void> {
    const content = await this.content();
    const { disk } = this.place;
    content.finish();
    this.#indexFiles = 'unknown';
    await disk.replaceFile(this.path(indexSuffix), content.offsets.encode());
    if (content.unscannedFrom !== undefined) await disk.remove(this.path(timeIndexSuffix));
    else await disk.replaceFile(this.path(timeIndexSuffix), content.times.encode());
    this.needsSeal = false;
  }

  /** The indexes: from memory, from their files, or rebuilt from the batches if the files are missing or invalid. */
  content(): Promise<SegmentContent> {
    if (this.#content !== undefined) return Promise.resolve(this.#content);
    this.#loading ??= this.#load().finally(() => {
      this.#loading = undefined;
    });
    return this.#loading;
  }

  /** Called when a read finds that the indexes do not match the batches. */
  async rebuildIndexes(): Promise<void> {
    const content = await this.#scanAll();
    // The scan stops at a corrupt batch. The end of the segment does not change, and the next append continues there.
    if (content.sizeBytes < this.#sizeBytes) {
      const end = { ...(this.#content ?? content).extent, bytes: this.#sizeBytes, endOffset: this.#nextOffset };
      content.resumeAt(end, this.#sizeBytes - content.sizeBytes);
    }
    this.#content = content;
    this.#outdateIndexFiles();
  }

  /** Keeps file and indexes open while `read` runs. */
  async use<T>(read: () => Promise<T>): Promise<T> {
    this.#readers++;
    this.#wasUsed = true;
    try {
      return await read();
    } finally {
      this.#readers--;
    }
  }

  /** Closes the file of a sealed segment and drops its indexes, if they were not used since the last call. */
  async releaseIfIdle(): Promise<void> {
    const isIdle = !this.#wasUsed && this.#readers === 0 && !this.isDirty && !this.needsSeal && this.isDescribed;
    this.#wasUsed = false;
    if (!isIdle) return;
    this.#content = undefined;
    await this.close();
  }

  /** Closes the file of the active segment, if it was not used since the last call. No sync may be in progress. */
  async closeIfIdle(): Promise<void> {
    const isIdle = !this.#wasUsed && this.#readers === 0 && !this.isDirty;
    this.#wasUsed = false;
    if (isIdle && this.#file !== undefined) await this.close();
  }

  /** Reads and checks all batches of the file. The segment then ends after the last valid one. */
  async rescan(visit: BatchVisitor): Promise<BadBatch | undefined> {
    if (this.#file === undefined && this.isEmpty) {
      this.#become(new SegmentContent(this.baseOffset));
      return undefined;
    }
    const { content, bad } = await this.#scan((await this.file()).size, visit);
    this.#become(content);
    return bad;
  }

  /**
   * Used after a clean shutdown. Scans from the last indexed batch, so that opening the log does not read the whole
   * segment. Returns false if the indexes do not match the batches. The caller must then use `rescan`.
   */
  async resume(extent: SegmentExtent, visit: BatchVisitor): Promise<boolean> {
    const loaded = await this.#readIndexFiles();
    if (loaded === undefined) return false;
    const file = await this.file();
    const position = loaded.offsets.last?.position ?? 0;
    const offset = (position > 0 ? (await headerAt(file, position))?.baseOffset : undefined) ?? this.baseOffset;
    const scan = await scanBatches(file, { position, offset, mayHaveGaps: this.mayHaveGaps }, (header, _, batch) => {
      loaded.noteTimestamp(header);
      return visit(header, batch);
    });
    if (scan.bad !== undefined) return false;
    loaded.resumeAt(extent, scan.position - position);
    loaded.firstTimestampMs = (await headerAt(file, 0))?.maxTimestampMs ?? -1;
    this.#become(loaded);
    this.#indexFiles = 'current';
    return true;
  }

  /**
   * Determines where a truncation to `offset` ends the segment: before the batch that contains it, or before the first
   * corrupt batch. The part to be kept is read again, because the truncation may remove the largest timestamp.
   * Truncations are rare.
   */
  async planTruncation(offset: number): Promise<TruncationPlan> {
    const { content, bad } = await this.#scan(this.#sizeBytes, (header) =>
      header.lastOffset >= offset ? truncationPoint : undefined,
    );
    return {
      content,
      position: content.sizeBytes,
      offset: content.nextOffset,
      bad: bad?.reason === truncationPoint ? undefined : bad,
    };
  }

  /** Truncates the file. The segment can then be appended to again. The file must be open. Durable after `sync`. */
  truncate(plan: TruncationPlan): void {
    assert(this.#file !== undefined, 'the file is open after planning the truncation');
    this.#file.truncate(plan.position);
    this.isDirty = true;
    this.needsSeal = false;
    this.#become(plan.content);
  }

  /**
   * Renames the files to `.deleted`. Readers that have the file open can continue. Durable after a sync of the
   * directory.
   */
  async renameToDeleted(): Promise<void> {
    this.isGone = true;
    this.formerFacts = this.facts;
    const { disk } = this.place;
    for (const suffix of segmentSuffixes) {
      const path = this.path(suffix);
      if ((await disk.stat(path)) !== undefined) await disk.rename(path, path + deletedSuffix);
    }
  }

  /** Closes the files and removes those that `renameToDeleted` renamed. */
  async removeDeleted(): Promise<void> {
    await this.close();
    for (const suffix of segmentSuffixes) await this.place.disk.remove(this.path(suffix) + deletedSuffix);
  }

  /** Closes and removes the files. */
  async remove(): Promise<void> {
    this.isGone = true;
    this.formerFacts = this.facts;
    await this.close();
    for (const suffix of segmentSuffixes) await this.place.disk.remove(this.path(suffix));
  }

  async close(): Promise<void> {
    const file = this.#file ?? (await this.#opening?.catch(() => undefined));
    this.#file = undefined;
    await file?.close();
  }

  #outdateIndexFiles(): void {
    if (this.#indexFiles === 'current') this.#indexFiles = 'unknown';
  }

  #become(content: SegmentContent): void {
    this.#outdateIndexFiles();
    this.#content = content;
    this.#sizeBytes = content.sizeBytes;
    this.#nextOffset = content.nextOffset;
  }

  async #load(): Promise<SegmentContent> {
    const loaded = await this.#readIndexFiles();
    // Damage inside a sealed segment does not change its end. Reads find and report it.
    this.#content = loaded ?? (await this.#scanAll());
    return this.#content;
  }

  async #readIndexFiles(): Promise<SegmentContent | undefined> {
    const offsetBytes = await readIfExists(this.place.disk, this.path(indexSuffix));
    const timeBytes = await readIfExists(this.place.disk, this.path(timeIndexSuffix));
    if (offsetBytes === undefined || timeBytes === undefined) return undefined;
    const offsets = OffsetIndex.decode(this.baseOffset, offsetBytes, this.#sizeBytes);
    const times = TimeIndex.decode(this.baseOffset, timeBytes);
    const content = offsets && times && new SegmentContent(this.baseOffset, { offsets, times });
    if (content === undefined) return undefined;
    return (await indexesMatch(await this.file(), content, this.place.indexIntervalBytes)) ? content : undefined;
  }

  async #scanAll(): Promise<SegmentContent> {
    const { content, bad } = await this.#scan(this.#sizeBytes, acceptAll);
    content.unscannedFrom = bad?.offset;
    return content;
  }

  async #scan(end: number, visit: BatchVisitor): Promise<{ content: SegmentContent; bad: BadBatch | undefined }> {
    const content = new SegmentContent(this.baseOffset);
    const from = { position: 0, offset: this.baseOffset, end, mayHaveGaps: this.mayHaveGaps };
    const { bad } = await scanBatches(await this.file(), from, (header, _, batch) => {
      this.noteHeader(header);
      const objection = visit(header, batch);
      if (objection === undefined) content.add(header, this.place.indexIntervalBytes);
      return objection;
    });
    if (bad === undefined) this.hasUnderstatedBatches ??= false;
    return { content, bad };
  }
}
