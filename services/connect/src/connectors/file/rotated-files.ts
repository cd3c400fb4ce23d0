import { type Stats, statSync } from 'node:fs';
import { readdir, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, parse, resolve } from 'node:path';

/** A file that a rotation may have made of a log. */
export interface RotatedFile {
  readonly path: string;
  readonly stats: Stats;
  /** `other` is a compression that cannot be read. */
  readonly format: 'plain' | 'gzip' | 'other';
  /** The path without its numbers and its compression. The files of one rotation scheme share it. */
  readonly shape: string;
  /** A name such as `app-2.log` may as well belong to another writer. */
  readonly isDoubtful: boolean;
}

const compression = /\.(gz|bz2|xz|zst|lz4|lzo|lz|br|zip|7z|Z)$/;
const numbering = /^[._-]\d[\d._:T-]*Z?$/;
const date = /(19|20)\d\d[._-]?[01]\d[._-]?[0-3]\d|\d{10}/;
/** A directory that cannot be listed, or a link that leads nowhere, must not stop the reading of the log itself. */
const absenceCodes = new Set(['ENOENT', 'ENOTDIR', 'EACCES', 'EPERM', 'ELOOP']);

function unlessAbsent(error: NodeJS.ErrnoException): undefined {
  if (!absenceCodes.has(error.code ?? '')) throw error;
}

/** Returns the file that a path leads to through symbolic links. */
export async function targetOf(path: string): Promise<string> {
  return (await realpath(path).catch(unlessAbsent)) ?? resolve(path);
}

export function isSameInode(a: Stats, b: Stats | undefined): boolean {
  return a.ino === b?.ino && a.dev === b.dev;
}

/** Without the system call `statx`, Node returns the change time as the time of birth. */
const root = statSync('/');
const knowsBirths = root.birthtimeMs !== root.ctimeMs;

/** Returns 0 if the time is unknown. */
export function birthOf({ birthtimeMs }: Stats): number {
  return knowsBirths ? birthtimeMs : 0;
}

export function shapeOf(path: string): string {
  return join(dirname(path), basename(path).replace(compression, '').replace(/\d+/g, '#'));
}

/** Where the rotated files of a log can be. */
export interface Whereabouts {
  /** The targets differ from the path if it is a symbolic link. */
  readonly paths: readonly [path: string, earlierTarget: string, target: string];
  /** The paths at which files were last seen. */
  readonly known: readonly string[];
  /** Relative to the directory of the log, like logrotate's `olddir`. */
  readonly directory: string | undefined;
}

/** Returns the rotated files of a log, oldest first. Each file appears once, and the log itself does not. */
export async function listRotated(where: Whereabouts, log: Stats | undefined): Promise<RotatedFile[]> {
  const names = new Map<string, boolean>(where.known.map((path) => [path, true]));
  const listings = new Map<string, string[]>();
  const list = async (directory: string): Promise<string[]> => {
    const stem = commonStart(where.paths.map((path) => parse(path).name.replace(/\d.*/, '')));
    const all = listings.get(directory) ?? (await readdir(directory).catch(unlessAbsent)) ?? [];
    const related = all.filter((name) => name.startsWith(stem));
    listings.set(directory, related);
    return related;
  };
  for (const path of new Set(where.paths)) {
    const own = dirname(path);
    for (const directory of new Set([await targetOf(own), await targetOf(resolve(own, where.directory ?? '.'))])) {
      for (const name of await list(directory)) {
        const kinship = kinshipOf(name.replace(compression, ''), basename(path));
        const found = join(directory, name);
        if (kinship !== undefined && names.get(found) !== false) names.set(found, kinship === 'doubtful');
      }
    }
  }
  const [path, first, last] = where.paths;
  if (first !== last && shapeOf(first) === shapeOf(last)) {
    // A link has moved along numbered files, and has probably led to those in between as well.
    for (const name of await list(dirname(first))) {
      const found = join(dirname(first), name);
      if (shapeOf(found) === shapeOf(first) && byNumbers(first, found) <= 0 && byNumbers(found, last) < 0)
        names.set(found, false);
    }
  }
  return inOrder(await statAll(names, log), basename(last) === basename(path) ? undefined : shapeOf(last));
}

function commonStart([first = '', ...others]: readonly string[]): string {
  let start = first;
  while (!others.every((other) => other.startsWith(start))) start = start.slice(0, -1);
  return start;
}

/** Recognizes `app.log.1`, `app.log-20300131`, `app-2030-01-31.log`, `app.1.log` and `app.log.bak`. */
function kinshipOf(name: string, log: string): 'certain' | 'doubtful' | undefined {
  if (name.startsWith(log) && numbering.test(name.slice(log.length))) return 'certain';
  const { name: stem, ext } = parse(log);
  const infix = name.slice(stem.length).replace(ext, '');
  if (!name.startsWith(stem) || !numbering.test(infix)) return name.startsWith(log) ? 'doubtful' : undefined;
  return date.test(infix) && name.includes(ext) ? 'certain' : 'doubtful';
}

async function statAll(names: ReadonlyMap<string, boolean>, log: Stats | undefined): Promise<RotatedFile[]> {
  const files = new Map<string, RotatedFile>();
  for (const [path, isDoubtful] of names) {
    const stats = await stat(path).catch(unlessAbsent);
    if (!stats?.isFile() || isSameInode(stats, log)) continue;
    const [, extension] = compression.exec(path) ?? [];
    const format = extension === undefined ? 'plain' : extension === 'gz' ? 'gzip' : 'other';
    const inode = `${stats.dev} ${stats.ino}`;
    if (files.get(inode)?.isDoubtful !== false)
      files.set(inode, { path, stats, format, shape: shapeOf(path), isDoubtful });
  }
  // While the original exists, its compressed file may be incomplete.
  const paths = new Set([...files.values()].map(({ path }) => path));
  return [...files.values()].filter(
    ({ path, format }) => format === 'plain' || !paths.has(path.replace(compression, '')),
  );
}

/** Names give the best order, because a late writer can make an old file the last one to be modified. */
function inOrder(files: RotatedFile[], linkedShape: string | undefined): RotatedFile[] {
  const shapes = new Map<string, RotatedFile[]>();
  for (const file of files.sort((a, b) => a.stats.mtimeMs - b.stats.mtimeMs)) {
    if (!shapes.has(file.shape)) shapes.set(file.shape, []);
    shapes.get(file.shape)?.push(file);
  }
  for (const group of shapes.values()) {
    group.sort((a, b) => byNumbers(a.path, b.path));
    const [lowest, highest] = [group[0], group.at(-1)] as [RotatedFile, RotatedFile];
    // Most programs give the highest number to the oldest file, but some count upwards.
    if (lowest.shape === linkedShape || date.test(basename(lowest.path)) || isOlder(lowest, highest)) group.reverse();
  }
  return files.map(({ shape }) => shapes.get(shape)?.pop() as RotatedFile);
}

function isOlder(a: RotatedFile, b: RotatedFile): boolean {
  if ((a.format === 'plain') !== (b.format === 'plain')) return b.format === 'plain';
  const isModifiedEarlier = a.stats.mtimeMs < b.stats.mtimeMs;
  return isModifiedEarlier && (a.format !== 'plain' || birthOf(a.stats) <= birthOf(b.stats));
}

/** `Intl.Collator` would do, but it loads several megabytes of tables. */
function byNumbers(a: string, b: string): number {
  const [first, second] = [a, b].map((path) =>
    path.replace(compression, '').replace(/\d+/g, (digits) => digits.padStart(20, '0')),
  ) as [string, string];
  return first < second ? -1 : Number(first > second);
}
