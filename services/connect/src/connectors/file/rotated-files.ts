import { readdir, realpath } from 'node:fs/promises';
import { basename, dirname, join, parse, relative, resolve } from 'node:path';
import { type FileStats, isSameInode, statsOf, unlessAbsent } from './file-stats.ts';
import {
  byNumbers,
  familyOf,
  formatOf,
  hasDate,
  isDated,
  isOrderedByName,
  kinshipOf,
  numberInSeries,
  shapeOf,
  uncompressed,
} from './rotated-names.ts';

/** The bounds of a walk through the directory of a log. */
const depthMax = 4;
const directoriesMax = 1_000;
const filesMax = 50_000;

/** A file that a rotation may have made of a log. */
export interface RotatedFile {
  readonly path: string;
  readonly stats: FileStats;
  readonly format: ReturnType<typeof formatOf>;
  /** The path without its numbers and its compression. */
  readonly shape: string;
  /** A name such as `app-2.log` may as well belong to another writer. */
  readonly isDoubtful: boolean;
  /** Whether the file may have been out of sight when the ledger was written. */
  readonly isUnusual?: boolean;
}

/** Where the rotated files of a log can be. */
export interface Whereabouts {
  /** The log in its real directory. */
  readonly log: string;
  /** The targets differ from the path if it is a symbolic link. */
  readonly paths: readonly [path: string, earlierTarget: string, target: string];
  /** The paths at which files were last seen. */
  readonly known: readonly string[];
  /** Paths that files of the log have got. The other files of their families belong to it as well. */
  readonly own: readonly string[];
  /** Relative to the directory of the log, like logrotate's `olddir`. */
  readonly directory: string | undefined;
  /** Matches the names of further rotated files. */
  readonly pattern: RegExp | undefined;
  /** Whether the log continues in numbered files, which count upwards. */
  readonly isContinued: boolean;
}

/** Returns the file that a path leads to through symbolic links. */
export async function targetOf(path: string): Promise<string> {
  return (await realpath(path).catch(unlessAbsent)) ?? resolve(path);
}

/** Returns undefined unless the path leads to a regular file. */
export async function fileAt(path: string, isDoubtful = false): Promise<RotatedFile | undefined> {
  const stats = await statsOf(path).catch(unlessAbsent);
  return stats?.isFile ? { path, stats, format: formatOf(path), shape: shapeOf(path), isDoubtful } : undefined;
}

/** Returns the files of a directory and of its subdirectories, the nearest first. It follows no links. */
export async function walk(root: string): Promise<string[]> {
  const files: string[] = [];
  const queue = [{ directory: root, depth: 0 }];
  for (const { directory, depth } of queue) {
    if (files.length >= filesMax) break;
    for (const entry of (await readdir(directory, { withFileTypes: true }).catch(unlessAbsent)) ?? []) {
      const path = join(directory, entry.name);
      if (entry.isFile()) files.push(path);
      const isEntered = entry.isDirectory() && entry.name !== 'node_modules' && entry.name !== '.git';
      if (isEntered && depth < depthMax && queue.length < directoriesMax)
        queue.push({ directory: path, depth: depth + 1 });
    }
  }
  return files;
}

/** Returns the rotated files of a log, oldest first. Each file appears once, and the log itself does not. */
export async function listRotated(where: Whereabouts, log: FileStats | undefined): Promise<RotatedFile[]> {
  const names = new Map<string, boolean>(where.known.map((path) => [path, true]));
  const usual = new Set<string>();
  const listings = new Map<string, string[]>();
  const list = async (directory: string, part: string): Promise<string[]> => {
    const all = listings.get(directory) ?? (await readdir(directory).catch(unlessAbsent)) ?? [];
    listings.set(directory, all);
    return all.filter((name) => name.includes(part) || where.pattern?.test(name)).map((name) => join(directory, name));
  };
  for (const path of new Set(where.paths)) {
    const { dir, base, name: stem } = parse(path);
    for (const directory of new Set([await targetOf(dir), await targetOf(resolve(dir, where.directory ?? '.'))])) {
      for (const found of await list(directory, stem)) {
        const name = uncompressed(basename(found));
        const kinship = kinshipOf(name, base);
        if (kinship !== undefined) usual.add(found);
        if (kinship === 'certain' || isDated(name, base) || where.pattern?.test(name)) names.set(found, false);
        else if (kinship !== undefined || numberInSeries(name, base)) names.set(found, names.get(found) ?? true);
      }
    }
  }
  const [path, first, last] = where.paths;
  if (first !== last && shapeOf(first) === shapeOf(last)) {
    // A link has moved along numbered files, and has probably led to those in between as well.
    for (const found of await list(dirname(first), parse(first).name.replace(/\d.*/, ''))) {
      if (shapeOf(found) !== shapeOf(first) || byNumbers(first, found) > 0 || byNumbers(found, last) >= 0) continue;
      names.set(found, false);
      usual.add(found);
    }
  }
  const { dir: root, name: stem } = parse(where.log);
  for (const [family, own] of new Map(where.own.map((one) => [familyOf(one, where.log), one]))) {
    const hasNumberedDirectory = /^(?!\.\.).*\d/.test(relative(root, dirname(own)));
    const near = hasNumberedDirectory ? await walk(root) : await list(dirname(own), family.includes(stem) ? stem : '');
    for (const found of near) if (familyOf(found, where.log) === family) names.set(found, false);
  }
  const files = (await statAll(names, log)).map((file) => ({ ...file, isUnusual: !usual.has(file.path) }));
  return inOrder(files, where, basename(last) === basename(path) ? undefined : shapeOf(last));
}

async function statAll(names: ReadonlyMap<string, boolean>, log: FileStats | undefined): Promise<RotatedFile[]> {
  const files = new Map<string, RotatedFile>();
  for (const [path, isDoubtful] of names) {
    const file = await fileAt(path, isDoubtful);
    if (file === undefined || isSameInode(file.stats, log)) continue;
    const inode = `${file.stats.dev} ${file.stats.ino}`;
    if (files.get(inode)?.isDoubtful !== false) files.set(inode, file);
  }
  // While the original exists, its compressed file may be incomplete.
  const paths = new Set([...files.values()].map(({ path }) => path));
  return [...files.values()].filter(({ path, format }) => format === 'plain' || !paths.has(uncompressed(path)));
}

/** Names give the best order, because a late writer can make an old file the last one to be modified. */
function inOrder(
  files: RotatedFile[],
  { log, isContinued }: Whereabouts,
  linkedShape: string | undefined,
): RotatedFile[] {
  files.sort((a, b) => a.stats.mtimeMs - b.stats.mtimeMs || byNumbers(a.path, b.path));
  const keyOf = ({ path, shape }: RotatedFile): string => (shape === linkedShape ? shape : familyOf(path, log));
  const families = new Map(files.map((file): [string, RotatedFile[]] => [keyOf(file), []]));
  for (const file of files) families.get(keyOf(file))?.push(file);
  for (const group of families.values()) {
    if (!isOrderedByName(group.map(({ path }) => path))) {
      if (group.every(({ format, stats }) => format === 'plain' && stats.birthtimeMs > 0))
        group.sort((a, b) => a.stats.birthtimeMs - b.stats.birthtimeMs);
      continue;
    }
    group.sort((a, b) => byNumbers(a.path, b.path));
    const [lowest, highest] = [group[0], group.at(-1)] as [RotatedFile, RotatedFile];
    // Most programs give the highest number to the oldest file, but some count upwards.
    const isUpwards = isContinued ? !isOlder(highest, lowest) : isOlder(lowest, highest);
    if (lowest.shape !== linkedShape && !hasDate(lowest.path) && !isUpwards) group.reverse();
  }
  return files.map((file) => families.get(keyOf(file))?.shift() as RotatedFile);
}

function isOlder(a: RotatedFile, b: RotatedFile): boolean {
  if ((a.format === 'plain') !== (b.format === 'plain')) return b.format === 'plain';
  const isModifiedEarlier = a.stats.mtimeMs < b.stats.mtimeMs;
  return isModifiedEarlier && (a.format !== 'plain' || a.stats.birthtimeMs <= b.stats.birthtimeMs);
}
