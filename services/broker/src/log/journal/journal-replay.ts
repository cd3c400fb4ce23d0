import type { Logger } from '@naru/observability';
import { batchHeaderBytes, readInt64 } from '@naru/record';
import { type Disk, type DiskFile, groupBy, isDiskError, joinBytes, releaseBytes } from '@naru/runtime';
import { UnreadableError } from '../log-errors.ts';
import { scanBatches } from '../segment/batch-scan.ts';
import { logSuffix, segmentName } from '../segment/segment.ts';
import { journalDirectoryIn, journalPathsIn } from './journal-file.ts';
import {
  type Anchor,
  anchorAt,
  anchorBytes,
  blockBytes,
  decodeFrame,
  frameBytesMax,
  generationOf,
  type JournalEntry,
  stateRecordPosition,
} from './journal-format.ts';

/** The part of a file that is in memory at a time. Its entries for one segment share a write. */
const windowBytes = 8 * frameBytesMax;

/** A partition directory as startup has found it. */
export interface ReplayTarget {
  readonly directory: string;
  /** In hexadecimal. */
  readonly lease: string;
  readonly recoveryPoint: number;
  /** Called if a segment has other batches than those that its entries follow. That ends the replay of this log. */
  readonly onOtherHistory: (file: string) => void;
  /** Called for each entry that is neither a batch nor an anchor. Its bytes are valid only during the call. */
  readonly onOtherEntry: (entry: JournalEntry) => void;
}

/**
 * Writes the entries of the journal into the segments again, before the logs are recovered. Recovery checks and syncs
 * these bytes like all others after the recovery point.
 *
 * A journal that is missing, outdated, truncated or corrupt has fewer entries, but no wrong ones. A log may then end
 * early, which elections tolerate (row 66), or have a hole, which recovery reports (row 57). Throws `DiskError`.
 */
export async function replayJournal(
  { disk, logger }: { readonly disk: Disk; readonly logger: Logger },
  dataDirectory: string,
  targets: readonly ReplayTarget[],
): Promise<void> {
  if (targets.length === 0 || (await disk.stat(journalDirectoryIn(dataDirectory))) === undefined) return;
  // An operator's copy of a partition directory has the same lease as the original.
  const writers = groupBy(
    targets.map((target) => new SegmentWriter(disk, target)),
    ({ target }) => target.lease,
  );
  const paths = journalPathsIn(dataDirectory);
  for (const file of paths) {
    const reason = await readJournal(disk, file, (entries) => {
      for (const { leaseId, bytes } of entries) if (bytes.length === 0) writers.delete(leaseId.toString('hex'));
    });
    if (reason === undefined) continue;
    logger.error({ file, reason }, 'the journal is damaged; after a power failure, logs may lack their last records');
  }
  const all = [...writers.values()].flat();
  try {
    for (const file of paths) {
      await readJournal(disk, file, async (entries) => {
        for (const entry of entries)
          for (const each of writers.get(entry.leaseId.toString('hex')) ?? []) each.add(entry);
        await Promise.all(all.map((each) => each.drain()));
      });
    }
  } finally {
    await Promise.all(all.map((each) => each.close()));
  }
  const bytes = all.reduce((sum, each) => sum + each.writtenBytes, 0);
  logger.info({ path: dataDirectory, logs: all.length, bytes }, 'replayed the journal');
}

/** Visits the entries of all intact frames. Returns a description of the damage, if there is evidence of any. */
async function readJournal(
  disk: Disk,
  path: string,
  visit: (entries: readonly JournalEntry[]) => Promise<void> | void,
): Promise<string | undefined> {
  if ((await disk.stat(path)) === undefined) return 'the file is missing';
  const file = await disk.open(path);
  try {
    const generation = generationOf(await file.read(0, blockBytes));
    if (generation === undefined) return undefined;
    const buffer = Buffer.allocUnsafeSlow(Math.min(windowBytes, file.size));
    let [intactBytes, syncedBytes] = [0, 0];
    for (let start = 0, isLast = false; !isLast; ) {
      const read = await file.read(start, buffer.length, buffer);
      const window = Buffer.from(read.buffer, read.byteOffset, read.length);
      isLast = window.length < windowBytes;
      const entries: JournalEntry[] = [];
      let at = 0;
      while (at < window.length - (isLast ? 0 : frameBytesMax)) {
        const frame = decodeFrame(window, at, generation);
        if (frame !== undefined) {
          if (start + at === intactBytes) intactBytes += frame.sizeBytes;
          syncedBytes = frame.syncedBytes;
          for (const entry of frame.entries) entries.push(entry);
        }
        at += frame?.sizeBytes ?? blockBytes;
      }
      await visit(entries);
      start += at;
    }
    // A power failure can tear only frames that were not synced.
    return intactBytes < syncedBytes ? `the synced frame at position ${intactBytes} is corrupt` : undefined;
  } finally {
    await file.close();
  }
}

/** Adjacent entries of one segment. */
interface Run {
  readonly baseOffset: number;
  readonly position: number;
  /** Undefined at the start of a segment, and in a journal of release 0.4.0. */
  readonly anchor: Anchor | undefined;
  readonly chunks: Uint8Array[];
  end: number;
}

/** Joins the adjacent entries of one log, and writes them to its segments. */
class SegmentWriter {
  writtenBytes = 0;
  readonly #disk: Disk;
  readonly target: ReplayTarget;
  readonly #files = new Map<number, DiskFile>();
  readonly #runs: Run[] = [];
  #anchor: Anchor | undefined;
  #hasEnded = false;

  constructor(disk: Disk, target: ReplayTarget) {
    this.#disk = disk;
    this.target = target;
  }

  add(entry: JournalEntry): void {
    const { position, bytes } = entry;
    const anchor = this.#anchor;
    this.#anchor = bytes.length === anchorBytes ? entry : undefined;
    if (this.#anchor !== undefined) return;
    if (position === stateRecordPosition || bytes.length < batchHeaderBytes) this.target.onOtherEntry(entry);
    else if (readInt64(bytes, 0) >= this.target.recoveryPoint) this.#addBatches(entry, anchor);
  }

  #addBatches({ baseOffset, position, bytes }: JournalEntry, anchor: Anchor | undefined): void {
    let run = this.#runs.at(-1);
    if (run?.baseOffset !== baseOffset || run.end !== position) {
      run = { baseOffset, position, anchor, chunks: [], end: position };
      this.#runs.push(run);
    }
    run.chunks.push(bytes);
    run.end += bytes.length;
  }

  async drain(): Promise<void> {
    for (const run of this.#runs.splice(0)) {
      if (this.#hasEnded) return;
      await this.#write(run).catch((error: unknown) => {
        // Retention has deleted the segment, or it was too new to have a durable record. Recovery detects other losses.
        if (!isDiskError(error, 'not-found')) throw error;
      });
    }
  }

  async #write(run: Run): Promise<void> {
    const path = `${this.target.directory}/${segmentName(run.baseOffset)}${logSuffix}`;
    const file = this.#files.get(run.baseOffset) ?? this.#disk.openNow(path);
    this.#files.set(run.baseOffset, file);
    if (await hasOtherHistory(file, run)) {
      this.#hasEnded = true;
      return this.target.onOtherHistory(path);
    }
    const bytes = joinBytes(run.chunks);
    try {
      file.writeAt(run.position, bytes);
      this.writtenBytes += bytes.length;
    } finally {
      releaseBytes(bytes);
    }
    // A write that finds no free descriptor stays in memory. An empty read waits until the file has one.
    await file.read(0, 0);
  }

  async close(): Promise<void> {
    for (const file of this.#files.values()) await file.close();
  }
}

/**
 * Whether the run would complete other batches to a well-formed log, or hide their start (row 98). Invalid bytes are a
 * hole, which entries fill or recovery reports.
 */
async function hasOtherHistory(file: DiskFile, run: Run): Promise<boolean> {
  const { baseOffset, position, chunks } = run;
  const first = chunks[0]?.subarray(anchorAt, anchorAt + anchorBytes);
  const anchor = position === 0 && first ? { position: anchorAt, bytes: first } : run.anchor;
  if (anchor === undefined || file.size < Math.max(position, batchHeaderBytes)) return false;
  const found = await file.read(anchor.position, anchorBytes).catch((error: unknown) => {
    if (!(error instanceof UnreadableError)) throw error;
  });
  if (found === undefined || Buffer.compare(found, anchor.bytes) === 0) return false;
  const before = { position: 0, offset: baseOffset, end: position || file.size, mayHaveGaps: true };
  const scan = await scanBatches(file, before, (_, at) => (position === 0 && at > 0 ? 'one is enough' : undefined));
  return position === 0 ? scan.position > 0 : scan.bad === undefined;
}
