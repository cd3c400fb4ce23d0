// Some loggers leave a full `app.log` in place, and continue in `app1.log` and `app2.log`. Other programs give such
// names to unrelated logs.
import { basename, dirname, join, parse } from 'node:path';
import type { TaskClock } from '../../api/connector.ts';
import { type FileStats, versionOf } from './file-stats.ts';
import { fileAt, type RotatedFile } from './rotated-files.ts';
import { numberInSeries, uncompressed } from './rotated-names.ts';
import { doubtAbout } from './search.ts';

/** A logger creates the next file as soon as one is full. */
const handoverMs = 1_000;
const fullBytesMin = 1_000;
/** A log that is written again within this time has not been left. */
const quietMs = 5_000;

/** Decides whether the numbered files beside a log continue it. */
export class Series {
  /** Whether the directory must be listed even though the followed file does not change. */
  isWatched = false;
  readonly #clock: TaskClock;
  /** After this time, a doubt stops the task. Undefined if the user has named the rotated files. */
  readonly #patienceMs: number | undefined;
  #quiet = { version: '', sinceMs: 0 };

  constructor(clock: TaskClock, patienceMs: number | undefined) {
    this.#clock = clock;
    this.#patienceMs = patienceMs;
  }

  /** A cheap test for an idle task. */
  async mayBegin(log: string, stats: FileStats | undefined): Promise<boolean> {
    if (this.isWatched || this.#patienceMs === undefined) return this.isWatched;
    const { dir, name, ext } = parse(log);
    const next = await fileAt(join(dir, `${name}1${ext}`));
    return next !== undefined && stats !== undefined && mayFollow(stats, next.stats);
  }

  /** Returns the log and its numbered files if they belong to it. They do if one of them is certain. */
  of(log: string, files: readonly RotatedFile[]): RotatedFile[] {
    const numbered = new Map(files.map((file) => [numberOf(file.path, log), file]));
    numbered.delete(undefined);
    const series = [...numbered.values()];
    const first = numbered.get(0);
    this.isWatched = series.some((file) => file !== first && !file.isDoubtful);
    if (this.isWatched) return series;
    const next = series.find((file) => file !== first && numberOf(file.path, log) === 1);
    const isLeft = first?.path !== log || (next !== undefined && mayFollow(first.stats, next.stats));
    if (!isLeft || this.#patienceMs === undefined) return [];
    const pairs = series.flatMap((file) => {
      const after = numbered.get((numberOf(file.path, log) as number) + 1);
      return after && after.stats.birthtimeMs >= file.stats.mtimeMs ? [[file, after] as const] : [];
    });
    const handovers = pairs.filter(([{ stats, format }, after]) => {
      const isFull = stats.size >= fullBytesMin || format !== 'plain';
      return isFull && after.stats.birthtimeMs - stats.mtimeMs <= handoverMs;
    });
    const sizes = pairs.map(([{ stats }]) => stats.size);
    const isRegular = pairs.length > 1 && Math.max(...sizes) < 2 * Math.min(...sizes);
    const isDoubted = first?.path === log && first.stats.size >= fullBytesMin && Boolean(next?.stats.size);
    this.isWatched = handovers.length > 0 || isRegular || isDoubted;
    const idleMs = first?.path === log ? this.#idleMsOf(first.stats) : Infinity;
    if (handovers.length > 1 || ((handovers.length > 0 || isRegular) && idleMs >= quietMs)) return series;
    if (isDoubted && idleMs >= Math.max(quietMs, this.#patienceMs))
      throw doubtAbout(next?.path as string, `${log} has not changed since this file was begun`);
    return [];
  }

  #idleMsOf(stats: FileStats): number {
    const nowMs = this.#clock.monotonicMs();
    if (this.#quiet.version !== versionOf(stats)) this.#quiet = { version: versionOf(stats), sinceMs: nowMs };
    return Math.max(nowMs - this.#quiet.sinceMs, this.#clock.wallMs() - stats.mtimeMs);
  }
}

export function numberOf(path: string, log: string): number | undefined {
  return dirname(path) === dirname(log) ? numberInSeries(uncompressed(basename(path)), basename(log)) : undefined;
}

/** Whether the log is written beside its only numbered file, which therefore is another log. */
export function isRefuted(log: string, files: readonly RotatedFile[]): boolean {
  const first = files.find(({ path }) => path === log)?.stats;
  const [next, other] = files.filter(({ path }) => numberOf(path, log));
  if (first === undefined || next?.format !== 'plain' || other !== undefined) return false;
  return first.birthtimeMs < next.stats.birthtimeMs && !mayFollow(first, next.stats);
}

function mayFollow(log: FileStats, next: FileStats): boolean {
  return log.size > 0 && next.mtimeMs >= log.mtimeMs && (next.birthtimeMs || Infinity) >= log.mtimeMs - handoverMs;
}
