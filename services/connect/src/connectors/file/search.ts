// Looks for the files of a log under names that say too little.
import { basename, dirname, join, parse, relative } from 'node:path';
import { doubtAbout } from './file-gaps.ts';
import { unlessAbsent } from './file-stats.ts';
import { type Entry, hasIdentityOf } from './ledger.ts';
import type { SplitConfig } from './lines.ts';
import { fileAt, type RotatedFile, walk } from './rotated-files.ts';
import { isDated, kinshipOf, numberInSeries, outlineOf, uncompressed } from './rotated-names.ts';
import { openFile } from './survey.ts';
import { headBytes } from './text-file.ts';

const archiveName = /(?<![a-z])old|archiv|rotat|histor/i;

/**
 * Returns the paths in the tree of the log's directory that have the inode or the content of a lost entry. With
 * `sinceMs`, which is for a log that has left no such trace, they include the later rotated names of subdirectories.
 */
export async function search(
  log: string,
  lost: readonly Entry[],
  sinceMs: number | undefined,
  config: SplitConfig,
): Promise<string[]> {
  const { dir: root, base, name: stem } = parse(log);
  const paths = new Set(await walk(root));
  const isArchived = (path: string): boolean => {
    const name = uncompressed(basename(path));
    if (lost.length > 0 && name !== basename(path) && dirname(path) === root && numberInSeries(name, base)) return true;
    // A directory with a log of the same name belongs to another program.
    if (!name.includes(stem) || dirname(path) === root || paths.has(join(dirname(path), base))) return false;
    if (kinshipOf(name, base) !== 'certain' && !isDated(name, base)) return false;
    return name.startsWith(base) || archiveName.test(relative(root, dirname(path)));
  };
  const successorMs = (await fileAt(log))?.stats.birthtimeMs ?? 0;
  // A numbered file whose whole life lies between that of a lost file and that of the log has had the log's name.
  const isBetween = ({ path, stats }: RotatedFile): boolean =>
    dirname(path) === root &&
    Boolean(numberInSeries(basename(path), base)) &&
    stats.mtimeMs <= successorMs &&
    lost.some(({ mtimeMs }) => stats.birthtimeMs >= mtimeMs);
  const found: string[] = [];
  const between: string[] = [];
  for (const path of paths) {
    const isNamed = sinceMs !== undefined && isArchived(path);
    const file = path !== log && (isNamed || lost.length > 0) ? await fileAt(path) : undefined;
    if (file === undefined) continue;
    if (sinceMs !== undefined && isBetween(file)) between.push(path);
    let isOwn = isNamed && file.stats.mtimeMs >= sinceMs;
    for (const entry of lost) isOwn ||= await isFileOf(entry, file, stem, config);
    if (isOwn) found.push(path);
  }
  return found.length > 0 ? found : between;
}

async function isFileOf(entry: Entry, file: RotatedFile, stem: string, config: SplitConfig): Promise<boolean> {
  const { offset = { position: 0 }, birthtimeMs, mtimeMs } = entry;
  const { stats } = file;
  const isSame = hasIdentityOf(entry, stats);
  // A time of birth rules out that the number of the inode has been reused.
  if (isSame && ((birthtimeMs > 0 && stats.birthtimeMs > 0) || entry.file !== undefined)) return true;
  // Another log may begin with the same lines, but it was not created after them.
  const isCopy = stats.birthtimeMs > 0 ? stats.birthtimeMs > birthtimeMs && stats.birthtimeMs >= mtimeMs : true;
  const isRelated = offset.position > headBytes || basename(file.path).includes(stem);
  if (offset.position === 0) return isSame && isRelated;
  if (file.format === 'other' || !(isSame || (isCopy && isRelated && stats.mtimeMs >= mtimeMs - 1_000))) return false;
  const opened = await openFile(file, config).catch(unlessAbsent);
  return opened !== undefined && (await opened.resume(offset).finally(() => opened.close()));
}

/** Throws if a file whose name resembles that of the rotated log was written between that and the current log. */
export async function checkSimilar(log: string, rotated: RotatedFile, files: readonly RotatedFile[]): Promise<void> {
  const current = files.find(({ path }) => path === log)?.stats;
  const read = new Set(files.filter(({ isDoubtful }) => !isDoubtful).map(({ path }) => uncompressed(path)));
  const outline = outlineOf(rotated.path, log);
  const { name: stem, dir: root } = parse(log);
  for (const path of await walk(root)) {
    if (read.has(uncompressed(path)) || /\.(lock|lck|pid|swp|tmp)$/.test(path)) continue;
    if (dirname(path) !== dirname(rotated.path) || outlineOf(path, log) !== outline || !outline.includes(stem))
      continue;
    const { stats } = (await fileAt(path)) ?? {};
    if (!stats?.size || (stats.birthtimeMs || stats.mtimeMs) < rotated.stats.mtimeMs) continue;
    const isCopied = current !== undefined && current.birthtimeMs <= rotated.stats.birthtimeMs;
    if (current === undefined || stats.mtimeMs <= (isCopied ? current.mtimeMs : current.birthtimeMs))
      throw doubtAbout(path, `${log} was rotated to ${rotated.path}, and this file was written next`);
  }
}
