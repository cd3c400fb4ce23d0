import type { Logger } from '@naru/observability';
import { batchLayout, readInt64 } from '@naru/record';
import { assert, binarySearch, type Disk, LazyMap, type Timers } from '@naru/runtime';
import { budgetOf } from '../directories/space-budget.ts';
import { type LogConfig, relativeOffsetMax, segmentAgeMaxMs, segmentBytesMax } from '../log-config.ts';
import { numbersIn, without } from '../state/facts.ts';
import type { StateFile } from '../state/state-file.ts';
import { Segment } from './segment.ts';

export interface SegmentListOptions {
  readonly disk: Disk;
  readonly timers: Timers;
  readonly logger: Logger;
  readonly directory: string;
  readonly state: StateFile;
  /** Counts the segments besides the first, for all logs of a broker. */
  readonly memory?: { furtherSegmentsCount: number } | undefined;
}

/**
 * The segments of a log, ordered by offset. The last segment is the active segment, which receives appends. The list is
 * empty only during a change.
 */
export class SegmentList {
  readonly #options: SegmentListOptions;
  readonly #segments: Segment[];
  #memory: SegmentListOptions['memory'];
  /** Whether file names in the directory have changed since the directory was last synced. */
  #isDirectoryDirty = true;
  /** Deleted segments whose files are kept for readers, with the function that cancels their removal. */
  readonly #removals = new LazyMap<Segment, () => void>();

  constructor(options: SegmentListOptions, segments: readonly Segment[]) {
    this.#options = options;
    this.#segments = [...segments];
    this.#memory = options.memory;
    this.#charge(segments.length - 1);
  }

  get count(): number {
    return this.#segments.length;
  }

  get sizeBytes(): number {
    return this.#segments.reduce((sum, segment) => sum + segment.sizeBytes, 0);
  }

  get hasOpenFile(): boolean {
    return this.#segments.some((segment) => segment.isOpen);
  }

  get active(): Segment {
    return this.#segments.at(-1) as Segment;
  }

  /** Only the active segment can have deferred appends. */
  get deferredOffset(): number | undefined {
    return this.#segments.at(-1)?.deferredOffset;
  }

  /** A copy that does not follow later changes of the list. */
  snapshot(): readonly Segment[] {
    return [...this.#segments];
  }

  /** The segment that contains `offset`, which must not be below the first segment. */
  holding(offset: number): Segment {
    return this.#segments[this.#indexOf(offset)] as Segment;
  }

  /** Returns the segment that contains `offset` and all later segments. */
  from(offset: number): readonly Segment[] {
    return this.#segments.slice(Math.max(0, this.#indexOf(offset)));
  }

  #indexOf(offset: number): number {
    return binarySearch(this.#segments.length, (i) => (this.#segments[i] as Segment).baseOffset > offset) - 1;
  }

  /** Starts a new active segment at `baseOffset`. The next sync seals the previous segment. Throws `DiskError`. */
  add(baseOffset: number, config: LogConfig, nowMs: number): void {
    const { disk, directory, state } = this.#options;
    const place = { disk, directory, state, baseOffset, indexIntervalBytes: config['index.interval.bytes'] };
    const segment = Segment.createNow(place, nowMs);
    state.note({ segments: { [baseOffset]: {} } });
    const last = this.#segments.at(-1);
    if (last !== undefined) last.needsSeal = true;
    this.#splice(this.count, 0, segment);
    this.#isDirectoryDirty = true;
  }

  /** Called after recovery if an earlier process has made the file names durable. */
  assumeSyncedDirectory(): void {
    this.#isDirectoryDirty = false;
  }

  /** Older segments come first, so that there is never a gap on disk. See `SegmentFile.syncAppends` for the result. */
  async syncBatches(): Promise<number | undefined> {
    let stoppedAt: number | undefined;
    for (const segment of this.#unsynced()) stoppedAt = await segment.sync();
    return stoppedAt;
  }

  /** Like `syncBatches`, but also makes the file names durable. */
  async sync(): Promise<number | undefined> {
    const stoppedAt = await this.syncBatches();
    if (!this.#isDirectoryDirty) return stoppedAt;
    this.#isDirectoryDirty = false;
    await this.#syncDirectory();
    return stoppedAt;
  }

  /** Removes the last segment first, each durably before the next, so that a crash leaves no gap. */
  async removeFrom(index: number): Promise<void> {
    for (const segment of this.#splice(index, this.count).reverse()) {
      await segment.remove();
      await this.#syncDirectory();
    }
  }

  removeAfter(segment: Segment): Promise<void> {
    return this.removeFrom(this.#segments.indexOf(segment) + 1);
  }

  /**
   * Deletes the segments that end at or below `offset`, except the last one. Their files are removed after `delayMs`.
   */
  async deleteBelow(offset: number, delayMs: number): Promise<void> {
    const last = this.#segments.length - 1;
    const kept = this.#segments.findIndex((segment, i) => i === last || segment.nextOffset > offset);
    for (const segment of this.#splice(0, kept)) await this.#removeLater(segment, delayMs);
  }

  /** Returns all segments except the active segment. */
  sealed(): readonly Segment[] {
    return this.#segments.slice(0, -1);
  }

  /** Replaces segments with the cleaned segment that was built from them. The files have already been swapped. */
  replace(old: readonly Segment[], cleaned: Segment, delayMs: number): void {
    const at = this.#segments.indexOf(old[0] as Segment);
    assert(
      at >= 0 && old.every((segment, i) => this.#segments[at + i] === segment),
      'the segments of a swap are adjacent',
    );
    this.#splice(at, old.length, cleaned);
    for (const segment of old) this.#removeFilesLater(segment, delayMs);
  }

  async releaseIdle(): Promise<void> {
    for (const segment of this.#segments.slice(0, -1)) await segment.releaseIfIdle();
    await this.#segments.at(-1)?.closeIfIdle();
  }

  async close(): Promise<void> {
    this.#charge(1 - this.count);
    this.#memory = undefined;
    for (const [segment, cancel] of this.#removals) {
      cancel();
      await segment.close();
    }
    this.#removals.clear();
    for (const segment of this.#segments) await segment.close();
  }

  #splice(index: number, count: number, ...added: Segment[]): Segment[] {
    const removed = this.#segments.splice(index, count, ...added);
    this.#charge(added.length - removed.length);
    return removed;
  }

  #charge(count: number): void {
    if (this.#memory !== undefined) this.#memory.furtherSegmentsCount += count;
  }

  async #removeLater(segment: Segment, delayMs: number): Promise<void> {
    await segment.renameToDeleted();
    this.#isDirectoryDirty = true;
    this.#removeFilesLater(segment, delayMs);
  }

  #removeFilesLater(segment: Segment, delayMs: number): void {
    const { disk, timers, logger, directory } = this.#options;
    const delayed = budgetOf(disk, directory)?.delayedRemovals;
    const cancel = (): void => {
      timer.cancel();
      delayed?.delete(remove);
    };
    const remove = (): void => {
      cancel();
      this.#removals.delete(segment);
      segment
        .removeDeleted()
        .catch((error) => logger.warn({ err: error, directory }, 'could not delete segment files'));
    };
    const timer = timers.after(delayMs, remove);
    delayed?.add(remove);
    this.#removals.set(segment, cancel);
  }

  /** Unsynced segments are at the end of the list, because a sealed and synced segment does not change. */
  #unsynced(): Segment[] {
    let first = this.#segments.length - 1;
    while (first > 0 && isUnsynced(this.#segments[first - 1] as Segment)) first--;
    return this.#segments.slice(first).filter(isUnsynced);
  }

  #syncDirectory(): Promise<void> {
    return this.#options.disk.syncDirectory(this.#options.directory);
  }
}

/** Notes that the log has only these segments, and that they may have become shorter. */
export function fitState(state: StateFile, segments: readonly Segment[]): void {
  const present = new Set(segments.map(({ baseOffset }) => baseOffset));
  const absent = numbersIn(state.facts.segments).filter((baseOffset) => !present.has(baseOffset));
  if (absent.length > 0) state.note({ segments: without(absent) });
  for (const segment of segments) {
    const known = state.facts.segments[segment.baseOffset];
    if (known === undefined) state.note({ segments: { [segment.baseOffset]: {} } });
    else if ((known.extent?.bytes ?? 0) > segment.sizeBytes)
      state.note({ segments: { [segment.baseOffset]: { ...known, extent: segment.extent } } });
  }
}

/** Whether the batches up to `nextOffset` need a new segment. Kafka's conditions (LogSegment.shouldRoll). */
export function mustRoll(
  active: Segment,
  records: Uint8Array,
  nextOffset: number,
  config: LogConfig,
  nowMs: number,
): boolean {
  if (nextOffset - active.baseOffset > relativeOffsetMax) return true;
  if (active.isEmpty) return false;
  if (active.sizeBytes + records.length > segmentBytesMax(config)) return true;
  const content = active.active;
  if (!content.hasIndexRoom(config['segment.index.bytes'])) return true;
  const firstMs = content.firstTimestampMs;
  const ageMs = firstMs >= 0 ? readInt64(records, batchLayout.maxTimestamp) - firstMs : -1;
  // The age of the file is used if there is no timestamp, or if the first timestamp is later than the new timestamp and
  // may therefore be in the future.
  return (ageMs >= 0 ? ageMs : nowMs - active.createdMs) > segmentAgeMaxMs(config);
}

function isUnsynced(segment: Segment): boolean {
  return segment.isDirty || segment.needsSeal;
}
