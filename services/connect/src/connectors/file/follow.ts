import { resolve } from 'node:path';
import type { SourceContext } from '../../api/connector.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { SourceFields } from '../../api/record.ts';
import { javaPattern } from '../../data/java-regex.ts';
import { problemOf } from '../../data/values.ts';
import { fileGaps, reportUnreadable, stopOrReport } from './file-gaps.ts';
import { type FileStats, statsOf, versionOf } from './file-stats.ts';
import { GzipFile } from './gzip-file.ts';
import { decodeLedger, type Entry, encodeLedger, hasIdentityOf, rotatedMax } from './ledger.ts';
import type { Line, TextConfig } from './lines.ts';
import { LogFiles, placeOf } from './log-files.ts';
import { checkOffset, digestOf, type FileOffset, headBytes, type LineFile } from './text-file.ts';

export const rotationSettings = {
  'rotate.wait.ms': {
    type: 'long',
    default: 300_000,
    min: 0,
    doc: 'A rotated file is followed until it has not changed for this time.',
  },
  'rotate.directory': {
    type: 'string',
    doc: "A directory with rotated files outside of the file's own. It may be relative to that.",
  },
  'rotate.file.pattern': {
    type: 'string',
    refuse: (pattern) => problemOf(() => javaPattern(pattern)),
    doc: 'A regular expression for the names of further rotated files, or `none`. It settles doubts about neighbours.',
  },
  'file.complete.ms': {
    type: 'long',
    default: 5_000,
    min: 0,
    doc: 'A last line without a line break is read when its file is rotated and has not changed for this time.',
  },
} as const satisfies PluginSettings;

const start: FileOffset = { position: 0, __head: digestOf(Buffer.alloc(0)), __crc: 0 };

const pollMs = 200;
/** A task that is behind looks for a rotation at this interval. */
const turnMs = 1_000;
/** After this time without a look at the path, files may have come and gone. */
const awayMs = 3_000;
/** While the log grows, the directory is listed at this interval even if nothing points to a rotation. */
const listMs = 60_000;
/** Whether a log that stands still continues in another file, or still does, is checked at this interval. */
const seriesMs = 2_000;

type Context = Pick<
  SourceContext<TextConfig & PluginConfig<typeof rotationSettings>>,
  'config' | 'log' | 'clock' | 'warnings' | 'errors' | 'requestCommit'
>;

/** Lines of one file, or an offset that has changed without a line. */
export type Chunk =
  | { readonly lines: readonly Line[]; readonly name: string; offsetAt?(line: Line): SourceFields }
  | { readonly offset: SourceFields };

/** Yields the lines of a path after an offset, while its file grows, is rotated, replaced or truncated. */
export async function* follow(path: string, from: SourceFields | undefined, context: Context): AsyncIterable<Chunk> {
  const ledger = decodeLedger(from, resolve(path));
  const files = new LogFiles(path, ledger ?? checkOffset(from), {
    ...context,
    config: { ...context.config, skipsHoles: true },
  });
  try {
    yield* new Follower(resolve(path), files, context, from).run(ledger === undefined);
  } finally {
    await files.close();
  }
}

class Follower {
  readonly #path: string;
  readonly #files: LogFiles;
  readonly #context: Context;
  /** The last offset that was yielded, and whether the ledger may differ from it. */
  #yielded: SourceFields | undefined;
  #mayDiffer = true;
  #needsUpdate = true;
  /** What the path led to at the last look, and at the last update. */
  #seen: FileStats | undefined;
  #updated: { readonly stats: FileStats | undefined; readonly atMs: number } | undefined;
  #lookedMs = -Infinity;
  /** The last time at which the path led to the open log. */
  #foundMs = -Infinity;
  #seriesCheckedMs = -Infinity;

  constructor(path: string, files: LogFiles, context: Context, from: SourceFields | undefined) {
    this.#path = path;
    this.#files = files;
    this.#context = context;
    this.#yielded = from;
  }

  async *run(isFirstStart: boolean): AsyncIterable<Chunk> {
    const { clock, log } = this.#context;
    await this.#look();
    if (this.#seen === undefined) log.warn({ file: this.#path }, 'the file does not exist; waiting for it');
    if (isFirstStart) {
      // Without a stored offset, the files of a rotation during the next stop would pass for old ones.
      yield* this.#changedOffset();
      this.#context.requestCommit();
    }
    for (; ; await this.#look()) {
      const isAtEnd = yield* this.#readAll();
      if (!isAtEnd || this.#needsUpdate) continue;
      if (this.#mayDiffer) yield* this.#changedOffset();
      await clock.sleep(pollMs);
    }
  }

  /** Updates the ledger if the path shows signs of a rotation. An idle log costs no listing. */
  async #look(): Promise<void> {
    const { clock } = this.#context;
    const wasAway = clock.monotonicMs() - this.#lookedMs > awayMs;
    for (let attempt = 0; ; attempt++) {
      const { current } = this.#files;
      let stats = await statsOf(current);
      const isStill = stats?.ctimeMs === this.#seen?.ctimeMs;
      this.#seen = stats;
      this.#lookedMs = clock.monotonicMs();
      if ((isStill || current !== this.#path) && this.#lookedMs - this.#seriesCheckedMs >= seriesMs) {
        this.#seriesCheckedMs = this.#lookedMs;
        this.#needsUpdate ||= await this.#files.series.mayBegin(this.#path, stats);
      }
      if (!this.#needsUpdate && !this.#mayBeRotated(stats, wasAway)) return;
      this.#needsUpdate = !(await this.#files.update(wasAway));
      if (this.#files.current !== current) this.#seen = stats = await statsOf(this.#files.current);
      this.#updated = { stats, atMs: clock.monotonicMs() };
      if (stats && hasIdentityOf(this.#files.ledger.log, stats)) this.#foundMs = clock.monotonicMs();
      this.#mayDiffer = true;
      if (!this.#needsUpdate) return;
      if (attempt > 2) await clock.sleep(pollMs);
    }
  }

  #mayBeRotated(stats: FileStats | undefined, wasAway: boolean): boolean {
    const { stats: before, atMs = 0 } = this.#updated ?? {};
    const { ino, offset } = this.#files.ledger.log;
    const nowMs = this.#context.clock.monotonicMs();
    if (stats?.ino === ino) this.#foundMs = nowMs;
    // While an editor saves a file, that is missing or empty for a moment.
    else if (!stats?.size && nowMs - this.#foundMs < turnMs) return false;
    if (stats === undefined || before === undefined) return stats !== before || wasAway;
    if (stats.ino !== ino || stats.dev !== before.dev) return true;
    if (versionOf(stats) === versionOf(before)) return false;
    // After `copytruncate`, a log that was empty or had only a header seems to have grown.
    return (offset?.position ?? 0) <= headBytes || nowMs - atMs >= listMs;
  }

  /** Reads the open files, oldest first. Returns false if it has stopped before the end of one. */
  async *#readAll(): AsyncGenerator<Chunk, boolean> {
    const { ledger, hasBacklog } = this.#files;
    for (const entry of ledger.rotated) {
      if (entry.file === undefined) continue;
      if (!(yield* this.#read(entry, entry.file))) return false;
      const isLastLineAwaited = yield* this.#settle(entry, entry.file);
      if (isLastLineAwaited) return true;
    }
    this.#needsUpdate ||= hasBacklog;
    return hasBacklog || ledger.log.file === undefined || (yield* this.#read(ledger.log, ledger.log.file));
  }

  async *#read(entry: Entry, file: LineFile): AsyncGenerator<Chunk, boolean> {
    // A busy writer of a rotated file must not keep the task from the newer ones.
    const size = entry === this.#files.ledger.log || file instanceof GzipFile ? Infinity : (await file.stat()).size;
    for (;;) {
      const lines = await file.read();
      if (lines === undefined) {
        entry.isOverwritten = true;
        this.#needsUpdate = true;
        return false;
      }
      if (lines.length === 0) return true;
      if (entry.isCut && lines[0]?.text !== '') {
        const problem =
          'the line before this position was sent when it was incomplete, so its record is wrong: discard it, and ' +
          "set 'errors.tolerance=all' until the task has passed the line. Raise 'file.complete.ms' to prevent this";
        stopOrReport(this.#context, { ...fileGaps.splitLine, place: placeOf(entry) }, problem);
      }
      entry.isCut = false;
      yield this.#chunkOf(entry, file, lines);
      if (this.#context.clock.monotonicMs() - this.#lookedMs >= turnMs) return false;
      if ((lines.at(-1) as Line).end >= size) return true;
    }
  }

  /** Ends a rotated file that is quiet. Returns whether newer files should wait for its last line. */
  async *#settle(entry: Entry, file: LineFile): AsyncGenerator<Chunk, boolean> {
    const { config, clock } = this.#context;
    const { ledger, hasBacklog } = this.#files;
    const stats = await file.stat();
    const { size } = stats;
    const nowMs = clock.monotonicMs();
    const followed = ledger.rotated.filter((one) => one.file !== undefined);
    // A writer may keep its file for as long as it has not begun a new one.
    const isNewest = entry === followed.at(-1) && !hasBacklog && !this.#seen?.size;
    entry.waiting ??= { sinceMs: nowMs, changedMs: nowMs, size };
    if (entry.waiting.size !== size) Object.assign(entry.waiting, { changedMs: nowMs, size });
    const isGzip = file instanceof GzipFile;
    // A file that is younger than the log is a copy, which has no writer.
    const isCopy = isGzip || (ledger.log.birthtimeMs > 0 && stats.birthtimeMs > ledger.log.birthtimeMs);
    if (isNewest && !isCopy) {
      entry.waiting = undefined;
      return false;
    }
    const quietMs = nowMs - entry.waiting.changedMs;
    const isCrowded = followed.length >= rotatedMax && entry === followed[0];
    const isOver = isCopy || hasBacklog || isCrowded || quietMs >= config['rotate.wait.ms'];
    if (!isOver && !file.hasPartialLine) return false;
    if (!isOver && quietMs < config['file.complete.ms'])
      return nowMs - entry.waiting.sinceMs < config['file.complete.ms'];
    // The file is complete if a read follows the time at which it had its final size.
    if (!(yield* this.#read(entry, file))) return true;
    if ((await file.stat()).size !== size) return false;
    const last = file.hasPartialLine ? file.end() : [];
    if (last.length > 0) yield this.#chunkOf(entry, file, last);
    entry.isCut ||= last.length > 0;
    if (isGzip && file.damage) reportUnreadable(this.#context, placeOf(entry), file.damage);
    if (!isOver) return false;
    await this.#files.finish(entry, stats);
    this.#mayDiffer = true;
    return false;
  }

  #chunkOf(entry: Entry, file: LineFile, lines: readonly Line[]): Chunk {
    entry.mtimeMs = file.modifiedMs ?? entry.mtimeMs;
    const __files = encodeLedger(this.#files.ledger, entry, this.#path);
    const offsetAt = ({ end, checksum }: Line): SourceFields => ({
      position: end,
      __head: file.digestAt(end),
      __crc: checksum,
      __files,
    });
    const last = lines.at(-1) as Line;
    entry.offset = file.offsetAt(last);
    this.#yielded = offsetAt(last);
    this.#mayDiffer ||= entry !== this.#files.ledger.log;
    return { lines, name: entry.path, offsetAt };
  }

  /** The offset's own fields describe the newest file with a line, from which an earlier release can continue. */
  *#changedOffset(): Iterable<Chunk> {
    const { ledger } = this.#files;
    const started = [...ledger.rotated, ledger.log].filter(({ file, offset }) => file && offset?.position);
    const current = started.at(-1) ?? ledger.log;
    const offset = withLedger(current.offset as FileOffset, encodeLedger(ledger, current, this.#path));
    this.#mayDiffer = false;
    if (offset.__files === this.#yielded?.__files && offset.position === this.#yielded?.position) return;
    this.#yielded = offset;
    yield { offset };
  }
}

/** The worker copies the offset of each record, which takes ten times as long once it has seen several shapes. */
function withLedger(offset: FileOffset, __files: string): SourceFields {
  const { position, __head, __crc } = offset.position === 0 ? start : offset;
  if (__head === undefined || __crc === undefined) return { ...offset, __files };
  return { position, __head, __crc, __files };
}
