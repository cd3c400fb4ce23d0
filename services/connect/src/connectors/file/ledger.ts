import { dirname, relative, resolve } from 'node:path';
import type { SourceFields } from '../../api/record.ts';
import type { FileStats } from './file-stats.ts';
import { checkOffset, type FileOffset, type LineFile } from './text-file.ts';

/** Bounds the size of an offset, and the number of open files. */
export const rotatedMax = 16;

/** What a task knows about the log or one of its rotated files. */
export interface Entry {
  /** Where the file was last seen. */
  path: string;
  /** Where reading continues. Undefined for a file that is left out. */
  offset: FileOffset | undefined;
  /** A stored `number` may be rounded. 0 stands for a file that does not exist yet. */
  ino: bigint | number;
  birthtimeMs: number;
  mtimeMs: number;
  /** The size at which a rotated file was complete and quiet. Undefined while it is followed. */
  finalSize: number | undefined;
  /** The rest is not stored. */
  file?: LineFile | undefined;
  /** The copy that remains on the disk of an open file that was deleted. */
  copy?: FileStats | undefined;
  /** Set if the inode no longer has the content that was read. */
  isOverwritten?: boolean;
  /** When the task began to wait for late lines, and when it last saw the file change. */
  waiting?: { readonly sinceMs: number; changedMs: number; size: number } | undefined;
  /** Whether a last line without a line break has been sent. */
  isCut?: boolean;
  /** Whether the subdirectories have been searched for the file. */
  isSought?: boolean;
}

/** The state of a task. Each offset contains all of it, so that a transaction can end after any line. */
export interface Ledger {
  /** A rotated file that has no entry is unread if it was modified after this time. */
  sinceMs: number;
  /** Oldest first. */
  rotated: Entry[];
  /** The file that the path leads to, or will lead to when it exists. */
  log: Entry;
}

type StoredEntry = [string, number | string, number, number, number | null, ...StoredOffset];
type StoredOffset = [number?, (string | null)?, (number | null)?];

/** Whether the task has read the entry's file, or will. Other entries only keep a file from looking new. */
export function isOwn({ offset, finalSize }: Entry): boolean {
  return offset?.__crc !== undefined || finalSize === undefined;
}

export function newEntry(path: string, stats: FileStats | undefined): Entry {
  return { path, offset: { position: 0 }, ...identityOf(stats), finalSize: undefined };
}

export function identityOf(stats: FileStats | undefined): Pick<Entry, 'ino' | 'birthtimeMs' | 'mtimeMs'> {
  return { ino: stats?.ino ?? 0, birthtimeMs: stats?.birthtimeMs ?? 0, mtimeMs: stats?.mtimeMs ?? 0 };
}

/** Inode numbers are reused at once, so the time of birth must match too if it is known. */
export function hasIdentityOf({ ino, birthtimeMs }: Entry, stats: FileStats): boolean {
  const isSame = ino === (typeof ino === 'number' ? Number(stats.ino) : stats.ino);
  return isSame && (birthtimeMs === stats.birthtimeMs || birthtimeMs === 0 || stats.birthtimeMs === 0);
}

/**
 * Returns the field `__files` for the offsets of one file. The other fields have that file's offset, as releases
 * that follow one file at a time expect it.
 */
export function encodeLedger({ sinceMs, rotated, log }: Ledger, current: Entry, path: string): string {
  const entries = [...rotated, log];
  const stored = entries.map((entry): StoredEntry => {
    const { birthtimeMs, mtimeMs, finalSize = null, offset } = entry;
    const ino = typeof entry.ino === 'bigint' && entry.ino >= 2 ** 53 ? `${entry.ino}` : Number(entry.ino);
    const name = relative(dirname(path), entry.path);
    if (entry === current || offset === undefined) return [name, ino, birthtimeMs, mtimeMs, finalSize];
    return [name, ino, birthtimeMs, mtimeMs, finalSize, offset.position, offset.__head ?? null, offset.__crc ?? null];
  });
  return JSON.stringify([sinceMs, entries.indexOf(current), ...stored]);
}

/** Returns undefined for an offset of an earlier release, of Java's connector, or of an operator. */
export function decodeLedger(offset: SourceFields | undefined, path: string): Ledger | undefined {
  if (typeof offset?.__files !== 'string') return undefined;
  const [sinceMs, current, ...stored] = JSON.parse(offset.__files) as [number, number, ...StoredEntry[]];
  const entries = stored.map(([name, ino, birthtimeMs, mtimeMs, finalSize, position, head, crc], index): Entry => {
    const own =
      position === undefined ? undefined : checkOffset({ position, __head: head ?? null, __crc: crc ?? null });
    return {
      path: resolve(dirname(path), name),
      offset: index === current ? checkOffset(offset) : own,
      ino: typeof ino === 'string' ? BigInt(ino) : ino,
      birthtimeMs,
      mtimeMs,
      finalSize: finalSize ?? undefined,
    };
  });
  return { sinceMs, rotated: entries.slice(0, -1), log: entries.at(-1) as Entry };
}

/** Replaces the oldest complete entries with `sinceMs`, which must stay below the time of every unread file. */
export function shorten(ledger: Ledger, belowMs: number): void {
  const removable = ledger.rotated.filter(({ finalSize, mtimeMs }) => finalSize !== undefined && mtimeMs < belowMs);
  const excess = Math.max(0, ledger.rotated.length - rotatedMax);
  const removed = new Set(removable.sort((a, b) => a.mtimeMs - b.mtimeMs).slice(0, excess));
  for (const { mtimeMs } of removed) ledger.sinceMs = Math.max(ledger.sinceMs, mtimeMs);
  ledger.rotated = ledger.rotated.filter((entry) => !removed.has(entry));
}
