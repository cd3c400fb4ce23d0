// Some loggers leave a full `app.log` in place, and continue in `app1.log` and `app2.log`. Other programs give such
// names to unrelated logs.
import { join, parse } from 'node:path';
import { doubtAbout, fileGaps } from './file-gaps.ts';
import { type FileStats, unlessAbsent, versionOf } from './file-stats.ts';
import type { Entry } from './ledger.ts';
import type { LogContext } from './log-context.ts';
import { fileAt, type RotatedFile } from './rotated-files.ts';
import { numberOf } from './rotated-names.ts';
import { TextFile } from './text-file.ts';

/** A logger creates the next file as soon as one is full. */
const handoverMs = 1_000;
/** A log that is written again within this time has not been left. */
const quietMs = 5_000;

/**
 * Decides whether the numbered files beside a log continue it. A file that was begun after the last line of the one
 * before it does so if two of three signs agree: it was begun at once, its lines are similar, and several full files
 * have similar sizes. If only one sign is present, the file is not read, and the status reports a possible gap. The
 * task fails if the log stays unchanged while a second numbered file shows a sign, or while the first keeps growing.
 */
export class Series {
  /** Whether the directory must be listed even though the followed file does not change. */
  isWatched = false;
  readonly #context: LogContext;
  #quiet = { version: '', sinceMs: 0 };

  constructor(context: LogContext) {
    this.#context = context;
  }

  /** A cheap test for an idle task. */
  async mayBegin(log: string, stats: FileStats | undefined): Promise<boolean> {
    if (this.isWatched || this.#context.config['rotate.file.pattern']) return this.isWatched;
    const { dir, name, ext } = parse(log);
    const next = await fileAt(join(dir, `${name}1${ext}`));
    return next !== undefined && stats !== undefined && mayFollow(stats, next.stats);
  }

  /** Returns the log and its numbered files if they belong to it. They do if one of them is certain. */
  async of(log: string, files: readonly RotatedFile[]): Promise<RotatedFile[]> {
    const { config, warnings } = this.#context;
    const numbered = new Map(files.map((file) => [numberOf(file.path, log), file]));
    numbered.delete(undefined);
    const series = [...numbered.values()];
    const [first, next] = [numbered.get(0), numbered.get(1)];
    const inPlace = first?.path === log ? first : undefined;
    const isCertain = series.some((file) => file !== first && !file.isDoubtful);
    const isLeft = inPlace === undefined || (next !== undefined && mayFollow(inPlace.stats, next.stats));
    const isOpen = isLeft && !isCertain && !config['rotate.file.pattern'];
    const signs = isOpen ? await this.#signsOf(numbered, inPlace !== undefined) : [];
    const handovers = signs.filter((count) => count > 1).length;
    const idleMs = inPlace ? this.#idleMsOf(inPlace.stats) : Infinity;
    const isContinued = isCertain || handovers > 1 || (handovers > 0 && idleMs >= quietMs);
    this.isWatched = isCertain || signs.some(Boolean);
    if (next && (isContinued || !isOpen)) warnings?.clearGap(fileGaps.doubtful.id);
    else if (first && next?.stats.size && this.isWatched && idleMs >= Math.max(quietMs, config['rotate.wait.ms'])) {
      if (signs.filter(Boolean).length > 1 || (inPlace && isFilling(inPlace.stats, next.stats)))
        throw doubtAbout(next.path, `${log} has not changed while such files were written`);
      warnings?.reportGap({ ...fileGaps.doubtful, place: next.path });
    }
    return isContinued ? series : [];
  }

  /** Counts the signs of each file that may follow the one before it. */
  async #signsOf(numbered: ReadonlyMap<number | undefined, RotatedFile>, hasLog: boolean): Promise<number[]> {
    const pairs = [...numbered].flatMap(([number, file]) => {
      const after = numbered.get((number as number) + 1);
      if (after === undefined) return [];
      const isInTurn = after.stats.birthtimeMs >= file.stats.mtimeMs;
      return isInTurn || mayFollow(file.stats, after.stats) ? { file, after, isInTurn } : [];
    });
    const sizes = pairs.flatMap(({ file, isInTurn }) => (isInTurn ? file.stats.size : []));
    const isRegular = sizes.length > 1 && Math.max(...sizes) < 2 * Math.min(...sizes);
    const counts: number[] = [];
    for (const { file, after, isInTurn } of pairs) {
      const isPrompt = after.stats.birthtimeMs - file.stats.mtimeMs <= handoverMs;
      // If there are no lines to compare, it counts that the logger has compressed or deleted what it has left.
      const isPacked = file.format !== 'plain' || after.format !== 'plain';
      const isAlike = isPacked || (after.stats.size === 0 ? !hasLog : await this.#areAlike(file, after));
      counts.push([isInTurn && isPrompt, isAlike, isInTurn && isRegular].filter(Boolean).length);
    }
    return counts;
  }

  async #areAlike(file: RotatedFile, after: RotatedFile): Promise<boolean> {
    const [own, others] = [await this.#openingsOf(file), await this.#openingsOf(after)];
    return own.some((one) => others.some((other) => one.startsWith(other) || other.startsWith(one)));
  }

  /** Returns how the first lines begin, up to four letters and with equal numbers, as in `[0:0:0] INFO`. */
  async #openingsOf({ path }: RotatedFile): Promise<string[]> {
    const file = await TextFile.open(path, this.#context.config).catch(unlessAbsent);
    const head = (await file?.head().finally(() => file.close())) ?? '';
    return [...new Set(`${head}`.replace(/\d+/g, '0').match(/^(?=.)[^\p{L}\r\n]*\p{L}{0,4}/gmu))];
  }

  #idleMsOf(stats: FileStats): number {
    const { clock } = this.#context;
    const nowMs = clock.monotonicMs();
    if (this.#quiet.version !== versionOf(stats)) this.#quiet = { version: versionOf(stats), sinceMs: nowMs };
    return Math.max(nowMs - this.#quiet.sinceMs, clock.wallMs() - stats.mtimeMs);
  }
}

/** A logger that keeps a single file deletes the log, so only the time tells whether a numbered file continues it. */
export async function successorOf(gone: Entry, log: string, files: readonly RotatedFile[]): Promise<string[]> {
  const { mtimeMs } = (await gone.file?.stat()) ?? gone;
  const next = files.find(({ path, stats }) => numberOf(path, log) && stats.birthtimeMs >= mtimeMs);
  if (!next?.isDoubtful) return [];
  if (next.stats.birthtimeMs - mtimeMs <= handoverMs) return [next.path];
  throw doubtAbout(next.path, `${log} is gone, and this file was begun after its last line`);
}

/** Whether the log is written beside a numbered file that was begun after it. */
export function isRefuted(log: FileStats, { format, stats }: RotatedFile): boolean {
  const isWritten = log.size > 0 && log.mtimeMs > stats.birthtimeMs + handoverMs;
  return format === 'plain' && log.birthtimeMs <= stats.birthtimeMs && stats.birthtimeMs > 0 && isWritten;
}

/** Whether a file keeps growing. A logger would have left one that is much larger than the full log. */
function isFilling(log: FileStats, next: FileStats): boolean {
  return next.mtimeMs - (next.birthtimeMs || log.mtimeMs) >= quietMs && next.size < 2 * log.size;
}

function mayFollow(log: FileStats, next: FileStats): boolean {
  return log.size > 0 && next.mtimeMs >= log.mtimeMs && (next.birthtimeMs || Infinity) >= log.mtimeMs - handoverMs;
}
