import type { Logger } from '@naru/observability';
import type { BatchHeader } from '@naru/record';
import type { Clock, Disk } from '@naru/runtime';
import type { AbortedTransaction, EndOffset, LogDamage } from '../log-types.ts';
import { type BadBatch, scanBatches } from '../segment/batch-scan.ts';
import { logSuffix, offsetBefore, type Segment, segmentName } from '../segment/segment.ts';
import { ignoreFullDisk } from '../shortage.ts';
import { readDerived, removeDerived, writeDerived } from '../state/derived-files.ts';
import type { StateFile } from '../state/state-file.ts';
import { decodeProducerSnapshot, encodeProducerSnapshot, unreplicatedIn } from './producer-snapshot-format.ts';
import { ProducerState } from './producer-state.ts';
import type { ProducerAccount } from './producer-table.ts';

export const producerSnapshotSuffix = '.snapshot';
/** A checkpoint is due after this many changes of producers, or after this part of their expiration time. */
const checkpointAfter = { changesMin: 32, changedShare: 1 / 8, expirationShare: 1 / 24 };

export interface ProducerStateStoreOptions {
  readonly disk: Disk;
  readonly logger: Logger;
  readonly directory: string;
  readonly state: StateFile;
  readonly memory?: ProducerAccount | undefined;
}

/**
 * The producer state of a log and its snapshot files. `<offset>.snapshot` holds the state before the batch at `offset`.
 * A snapshot is taken whenever a segment is rolled and, unless the active segment is very small, at a clean shutdown,
 * so that opening the log reads only the batches after the newest snapshot. The batches do not say when they were
 * appended, so checkpoints in between keep a crash from bringing expired producers back.
 *
 * A snapshot must never reflect batches that are not in the log. Otherwise new batches at the same offsets would be
 * rejected or, worse, mistaken for duplicates. A truncation therefore first removes every later snapshot durably, and
 * opening the log removes snapshots beyond the log end before anything is appended. A missing snapshot is harmless,
 * because the state is rebuilt from the batches.
 */
export class ProducerStateStore {
  readonly state: ProducerState;
  readonly #options: ProducerStateStoreOptions;
  /** Offsets of the snapshot files, ascending. */
  #offsets: number[] = [];
  /** During recovery, the state reflects all batches below this offset. */
  #position = 0;
  /** Snapshots that were taken but not written yet. */
  #pending: { readonly offset: number; readonly content: Uint8Array }[] = [];
  /** When a check first found the newest snapshot outdated. */
  #outdatedMs: number | undefined;

  constructor(options: ProducerStateStoreOptions) {
    this.state = new ProducerState(options.memory);
    this.#options = options;
  }

  /**
   * Finds the snapshot files and loads the newest one. Called before the log is recovered. Throws `DiskError`,
   * `StorageError`.
   */
  async load(names: readonly string[]): Promise<void> {
    this.#offsets = names.flatMap((name) => offsetBefore(producerSnapshotSuffix, name) ?? []);
    this.#position = await this.#loadNewest(this.state);
  }

  /**
   * Called for every batch that recovery reads, in any order and possibly twice. A batch that continues the state is
   * added to it, so that few batches must be read again.
   */
  observe(header: BatchHeader, batch: Uint8Array, clock: Clock): void {
    if (header.baseOffset !== this.#position) return;
    this.state.appended(batch, clock.wallMs(), true);
    this.#position = header.lastOffset + 1;
  }

  /**
   * Called after the log was recovered. Removes snapshots beyond the log end, and rebuilds the state unless recovery
   * has read every batch up to the end.
   */
  async open(segments: readonly Segment[], logEndOffset: number, clock: Clock): Promise<LogDamage | undefined> {
    await this.removeAbove(logEndOffset);
    if (this.#position === logEndOffset) return undefined;
    return this.rebuild(segments, logEndOffset, clock);
  }

  /** Takes a snapshot of the state before the batch at `offset`. The next `persist` writes it. */
  take(offset: number): void {
    const newest = this.#pending.at(-1)?.offset ?? this.#offsets.at(-1) ?? -1;
    if (offset <= newest) return;
    this.#pending.push({ offset, content: this.#encode() });
  }

  #encode(): Uint8Array {
    this.#outdatedMs = undefined;
    this.state.table.changesCount = 0;
    return encodeProducerSnapshot(this.state.entries(), this.state.transactions.unreplicated);
  }

  isCheckpointDue(logEndOffset: number, nowMs: number, expirationMs: number): boolean {
    const { size, changesCount } = this.state.table;
    const { changesMin, changedShare, expirationShare } = checkpointAfter;
    if (changesCount >= Math.max(changesMin, changedShare * size)) return true;
    if (size === 0 || this.#offsets.at(-1) === logEndOffset) return false;
    this.#outdatedMs ??= nowMs;
    return nowMs - this.#outdatedMs >= expirationShare * expirationMs;
  }

  /**
   * Writes a snapshot at the log end, and removes older checkpoints. The previous one stays, because a truncation may
   * remove the new one. Must not run during a sync or a truncation. Throws `DiskError`.
   */
  async checkpoint(logEndOffset: number, segments: readonly Segment[]): Promise<void> {
    if (this.#offsets.at(-1) === logEndOffset) {
      return writeDerived(this.#options.state, nameOf(logEndOffset), this.#encode());
    }
    // Snapshots would accumulate in memory while the disk is full.
    if (this.#pending.length === 0) this.take(logEndOffset);
    await this.persist();
    const starts = new Set(segments.map(({ baseOffset }) => baseOffset));
    // The oldest snapshot may be the only one from which the aborted transactions of its segment can be rebuilt.
    for (const offset of this.#offsets.slice(1, -2)) {
      if (starts.has(offset) || offset >= logEndOffset) continue;
      await removeDerived(this.#options.state, nameOf(offset));
      this.#offsets = this.#offsets.filter((each) => each !== offset);
    }
  }

  /** Writes the snapshots that were taken. Throws `DiskError`. */
  async persist(): Promise<void> {
    for (let next = this.#pending[0]; next !== undefined; next = this.#pending[0]) {
      await writeDerived(this.#options.state, nameOf(next.offset), next.content);
      this.#offsets.push(next.offset);
      this.#pending.shift();
    }
  }

  /** Called before the log is truncated to `offset`. Durable when it resolves. */
  async removeAbove(offset: number): Promise<void> {
    this.#pending = this.#pending.filter((snapshot) => snapshot.offset <= offset);
    const removed = this.#offsets.filter((each) => each > offset);
    for (const each of removed) await removeDerived(this.#options.state, nameOf(each));
    if (removed.length > 0) await this.#options.disk.syncDirectory(this.#options.directory);
    this.#offsets = this.#offsets.filter((each) => each <= offset);
  }

  /** Called before all records of the log are removed. Durable when it resolves. */
  async clear(): Promise<void> {
    await this.removeAbove(-1);
    this.state.clear();
  }

  /**
   * Removes the snapshots of deleted segments. The newest snapshot is always kept, because the state outlives the
   * records (row 41).
   */
  async removeBelow(offset: number): Promise<void> {
    const kept = this.#offsets.filter((each, i) => each >= offset || i === this.#offsets.length - 1);
    for (const each of this.#offsets) {
      if (!kept.includes(each)) await removeDerived(this.#options.state, nameOf(each));
    }
    this.#offsets = kept;
  }

  /**
   * Removes the snapshots inside a segment that was merged from several segments. The snapshot at its start is
   * sufficient, and the newest snapshot is always kept.
   */
  async removeBetween(after: number, before: number): Promise<void> {
    const newest = this.#offsets.at(-1);
    const removed = this.#offsets.filter((each) => each > after && each < before && each !== newest);
    for (const each of removed) await removeDerived(this.#options.state, nameOf(each));
    this.#offsets = this.#offsets.filter((each) => !removed.includes(each));
  }

  /**
   * Called before compaction removes transaction markers below `offset`. Removes the snapshots below `offset`, because
   * a transaction would stay open forever if the state were rebuilt from a snapshot that precedes its removed marker.
   * Returns false if the disk has no space for a newer snapshot. The markers must then be retained.
   */
  async forgetBefore(offset: number, logEndOffset: number): Promise<boolean> {
    if ((this.#offsets.at(-1) ?? -1) < offset) {
      this.take(logEndOffset);
      await ignoreFullDisk(this.persist());
      if ((this.#offsets.at(-1) ?? -1) < offset) return false;
    }
    for (const each of this.#offsets) if (each < offset) await removeDerived(this.#options.state, nameOf(each));
    this.#offsets = this.#offsets.filter((each) => each >= offset);
    await this.#options.disk.syncDirectory(this.#options.directory);
    return true;
  }

  /**
   * Rebuilds the state at the log end from the newest readable snapshot and the batches after it. Stops at the first
   * damage and returns it. The replica must not become leader in that case.
   */
  async rebuild(segments: readonly Segment[], logEndOffset: number, clock: Clock): Promise<LogDamage | undefined> {
    const from = await this.#loadNewest(this.state);
    for (const segment of segments) {
      const bad = await visitBatches(segment, { from, end: logEndOffset }, (batch) => {
        this.state.appended(batch, clock.wallMs(), true);
      });
      if (bad !== undefined) return { ...bad, file: segment.path(logSuffix) };
    }
    return undefined;
  }

  /**
   * Reads the batches to find the transactions whose ABORT marker is in `segment`. These transactions may begin in
   * earlier segments, so the scan starts at the newest snapshot before the segment. If the result has `damage`, some
   * transactions may be missing.
   */
  async abortedIn(
    segment: Segment,
    segments: readonly Segment[],
  ): Promise<{ readonly aborted: AbortedTransaction[]; readonly damage?: LogDamage }> {
    // Only open transactions matter here, and those are never evicted.
    const state = new ProducerState({
      producersCount: 0,
      evictedCount: 0,
      retryMs: 0,
      replayedIdleMsMax: () => Number.NEGATIVE_INFINITY,
    });
    const range = { from: await this.#loadNewest(state, segment.baseOffset), end: segment.nextOffset };
    const before = segments.filter(({ baseOffset }) => baseOffset < segment.baseOffset);
    const aborted: AbortedTransaction[] = [];
    for (const each of [...before, segment]) {
      const bad = await visitBatches(each, range, (batch) => {
        const found = state.appended(batch, 0, true);
        if (each === segment) aborted.push(...found);
      });
      if (bad !== undefined) return { aborted, damage: { ...bad, file: each.path(logSuffix) } };
    }
    return { aborted };
  }

  /** Returns the offset up to which the loaded state covers the log. */
  async #loadNewest(state: ProducerState, upTo = Number.POSITIVE_INFINITY): Promise<number> {
    for (const offset of this.#offsets.toReversed()) {
      if (offset > upTo) continue;
      const bytes = await readDerived(this.#options.state, nameOf(offset));
      const entries = bytes === undefined ? undefined : decodeProducerSnapshot(bytes);
      if (bytes !== undefined && entries !== undefined) {
        state.load(entries, unreplicatedIn(bytes));
        return offset;
      }
      const path = `${this.#options.directory}/${nameOf(offset)}`;
      this.#options.logger.warn({ path }, 'ignored a producer snapshot that is unreadable or belongs to another log');
      await removeDerived(this.#options.state, nameOf(offset));
      this.#offsets = this.#offsets.filter((each) => each !== offset);
    }
    state.clear();
    return 0;
  }
}

function nameOf(offset: number): string {
  return segmentName(offset) + producerSnapshotSuffix;
}

/** Visits the batches of a segment that are in the range. Returns the corrupt batch at which it stopped. */
async function visitBatches(
  segment: Segment,
  range: { readonly from: number; readonly end: EndOffset },
  visit: (batch: Uint8Array) => void,
): Promise<BadBatch | undefined> {
  if (segment.nextOffset <= range.from || segment.baseOffset >= range.end || segment.isEmpty) return undefined;
  const { baseOffset: offset, sizeBytes: end, mayHaveGaps } = segment;
  const start = { position: 0, offset, end, mayHaveGaps };
  const { bad } = await scanBatches(await segment.file(), start, (header, _, batch) => {
    if (header.baseOffset >= range.from && header.lastOffset < range.end) visit(batch);
    return undefined;
  });
  return bad;
}
