import { type BigIntStats, statSync } from 'node:fs';
import { type FileHandle, stat } from 'node:fs/promises';

/** The status of a file. The inode numbers of network file systems have more digits than a `number`. */
export interface FileStats {
  readonly ino: bigint;
  readonly dev: bigint;
  readonly isFile: boolean;
  readonly size: number;
  readonly nlink: number;
  readonly mtimeMs: number;
  readonly ctimeMs: number;
  /** 0 if it is unknown. */
  readonly birthtimeMs: number;
}

/** Without the system call `statx`, Node returns the change time as the time of birth. */
const root = statSync('/');
const knowsBirths = root.birthtimeMs !== root.ctimeMs;

/** The status of an open file that another host has deleted. */
const stale: FileStats = { ino: -1n, dev: 0n, isFile: true, size: 0, nlink: 0, mtimeMs: 0, ctimeMs: 0, birthtimeMs: 0 };

/** Returns undefined if the file does not exist. */
export function statsOf(path: string | Buffer): Promise<FileStats | undefined> {
  return stat(path, { bigint: true }).then(converted, unlessMissing);
}

export function statsOfOpen(handle: FileHandle): Promise<FileStats> {
  return handle.stat({ bigint: true }).then(converted, (error) => unlessMissing(error) ?? stale);
}

export function isStale(stats: FileStats): boolean {
  return stats === stale;
}

/** For `catch`: returns undefined if the file does not exist. NFS reports `ESTALE` even if the file is open. */
export function unlessMissing(error: NodeJS.ErrnoException): undefined {
  if (error.code !== 'ENOENT' && error.code !== 'ESTALE') throw error;
}

/** A directory that cannot be listed, or a link that leads nowhere, must not stop the reading of the log itself. */
export function unlessAbsent(error: NodeJS.ErrnoException): undefined {
  if (!isForbidden(error) && error.code !== 'ENOTDIR' && error.code !== 'ELOOP') unlessMissing(error);
}

export function isForbidden(error: unknown): boolean {
  return ['EACCES', 'EPERM'].includes((error as NodeJS.ErrnoException).code ?? '');
}

export function isSameInode(a: FileStats, b: FileStats | undefined): boolean {
  return a.ino === b?.ino && a.dev === b.dev;
}

export function byTimes(a: FileStats, b: FileStats): number {
  return a.mtimeMs - b.mtimeMs || a.birthtimeMs - b.birthtimeMs;
}

/** Returns a text that changes whenever the file does. */
export function versionOf({ ino, size, ctimeMs }: FileStats): string {
  return `${ino} ${size} ${ctimeMs}`;
}

function converted(stats: BigIntStats): FileStats {
  return {
    ino: stats.ino,
    dev: stats.dev,
    isFile: stats.isFile(),
    size: Number(stats.size),
    nlink: Number(stats.nlink),
    mtimeMs: millisecondsOf(stats.mtimeNs),
    ctimeMs: millisecondsOf(stats.ctimeNs),
    birthtimeMs: knowsBirths ? millisecondsOf(stats.birthtimeNs) : 0,
  };
}

/** Rounds as Node does without `bigint`, because stored offsets have such times. */
function millisecondsOf(nanoseconds: bigint): number {
  return Number(nanoseconds / 1_000_000_000n) * 1_000 + Number(nanoseconds % 1_000_000_000n) / 1_000_000;
}
