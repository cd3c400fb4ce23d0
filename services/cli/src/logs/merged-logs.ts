import type { LogFile } from './log-file.ts';
import { type Level, type LogLine, levels } from './log-line.ts';

/** Which lines to show. */
export interface LogFilter {
  /** Empty: all. */
  readonly nodes: ReadonlySet<string>;
  /** The lowest level to show. Lines without a level are always shown, because their severity is unknown. */
  readonly level: Level;
  readonly sinceMs: number;
}

export function isWanted({ node, level, timeMs }: LogLine, filter: LogFilter): boolean {
  if (filter.nodes.size > 0 && !filter.nodes.has(node)) return false;
  if (level !== undefined && levels.indexOf(level) < levels.indexOf(filter.level)) return false;
  return (timeMs ?? Number.NEGATIVE_INFINITY) >= filter.sinceMs;
}

/** Merges the current lines of the files by time, and holds at most one line of each file in memory. */
export function* mergedLines(files: readonly LogFile[], filter: LogFilter, isFinal: boolean): Generator<LogLine> {
  const runs = files.map((file) => wantedLines(file, filter, isFinal));
  const heads: (LogLine | undefined)[] = runs.map((run) => run.next().value);
  for (;;) {
    let first = -1;
    for (const [i, head] of heads.entries()) {
      if (head !== undefined && (first === -1 || orderOf(head) < orderOf(heads[first]))) first = i;
    }
    if (first === -1) return;
    yield heads[first] as LogLine;
    heads[first] = runs[first]?.next().value;
  }
}

/**
 * Positions the files at or before the start of their last `count` matching lines, and returns the number of merged
 * lines to skip. It reads increasingly large parts from the ends of the files, so that recent lines of large files
 * appear immediately.
 */
export function seekLast(files: readonly LogFile[], filter: LogFilter, count: number, isFinal: boolean): number {
  if (count === Number.POSITIVE_INFINITY && filter.sinceMs === Number.NEGATIVE_INFINITY) return 0;
  let found = 0;
  for (const file of files) found += seekLastOf(file, filter, count, isFinal);
  return Math.max(0, found - count);
}

const firstPartBytes = 64 * 1024;

function seekLastOf(file: LogFile, filter: LogFilter, count: number, isFinal: boolean): number {
  for (let partBytes = firstPartBytes; ; partBytes *= 4) {
    const start = Math.max(0, file.end - partBytes);
    file.seek(start);
    let found = 0;
    let isOlder = false;
    for (const line of file.lines(isFinal)) {
      if (isWanted(line, filter)) found++;
      else isOlder ||= orderOf(line) < filter.sinceMs && line.timeMs !== undefined;
    }
    if (start > 0 && found < count && !isOlder) continue;
    file.seek(start);
    return found;
  }
}

function* wantedLines(file: LogFile, filter: LogFilter, isFinal: boolean): Generator<LogLine, undefined> {
  for (const line of file.lines(isFinal)) if (isWanted(line, filter)) yield line;
}

function orderOf(line: LogLine | undefined): number {
  return line?.timeMs ?? Number.NEGATIVE_INFINITY;
}
