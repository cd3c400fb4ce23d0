import {
  closeSync,
  existsSync,
  linkSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  truncateSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';

/** Returns random numbers in [0, 1). */
export type Dice = () => number;

/**
 * A rename or removal. `kept` is the suffix of a second hard link to the file that was at `path` before, beside the
 * journal; undefined if there was none.
 */
export type NameChange =
  | {
      readonly kind: 'rename';
      readonly kept: string | undefined;
      readonly inode: number;
      readonly from: string;
      readonly path: string;
    }
  | { readonly kind: 'removal'; readonly kept: string | undefined; readonly inode: number; readonly path: string };

/** The shim's record of the syncs and renames of a node's files. */
export interface SyncJournal {
  /** The size of the synced part of each file, by inode. */
  readonly synced: ReadonlyMap<number, number>;
  /** Renames and removals whose directory has not been synced since, in order. */
  readonly openChanges: readonly NameChange[];
}

export function parseJournal(text: string): SyncJournal {
  const synced = new Map<number, number>();
  let openChanges: NameChange[] = [];
  for (const line of text.split('\n')) {
    const [kind, first, second, ...rest] = line.split(' ');
    const change = { kept: first === '-' ? undefined : (first as string), inode: Number(second) };
    if (kind === 'S') synced.set(Number(first), Number(second));
    else if (kind === 'U') openChanges.push({ kind: 'removal', ...change, path: rest.join(' ') });
    else if (kind === 'R') {
      const [from, path] = rest.join(' ').split('\t') as [string, string];
      openChanges.push({ kind: 'rename', ...change, from, path });
    } else if (kind === 'D') {
      const directory = line.slice(2);
      openChanges = openChanges.filter((one) => dirname(one.path) !== directory);
    }
  }
  return { synced, openChanges };
}

/** Files that are not data of the node. */
const notData =
  /^(?:node\.log|node\.pid|stderr\.txt|shim-.*|(?:broker|coordinator)\.properties|LOCK|LOG|LOG\.old|\.lock)$/;

/** The data that a power loss destroyed. */
export interface PowerLoss {
  readonly bytesLost: number;
  readonly bytesFlipped: number;
  readonly namesUndone: number;
}

/**
 * Changes the files of a killed node as a power loss would. Each file is truncated to its last synced size plus a
 * random part of what was written later, in which a bit may be flipped. The last renames and removals whose directory
 * was not synced may be undone. Not simulated: files that disappear because their creation was not synced, and
 * overwritten bytes.
 */
export function losePower(nodeDirectory: string, journalFile: string, dice: Dice): PowerLoss {
  const journal = parseJournal(existsSync(journalFile) ? readFileSync(journalFile, 'utf8') : '');
  // File systems journal renames and removals in order, so only the most recent ones can be lost.
  const survivors = Math.floor(dice() * (journal.openChanges.length + 1));
  const undone = journal.openChanges.slice(survivors).toReversed();
  const namesUndone = undone.filter((change) => undo(change, journalFile)).length;
  let bytesLost = 0;
  let bytesFlipped = 0;
  for (const path of filesBelow(nodeDirectory)) {
    const { ino, size } = lstatSync(path);
    const synced = Math.min(size, journal.synced.get(ino) ?? 0);
    if (size === synced) continue;
    const kept = synced + Math.floor(dice() * (size - synced + 1));
    truncateSync(path, kept);
    bytesLost += size - kept;
    if (kept > synced && dice() < 0.5) {
      const from = Math.max(synced, kept - 4_096);
      flipBit(path, from + Math.floor(dice() * (kept - from)));
      bytesFlipped++;
    }
  }
  rmSync(journalFile, { force: true });
  // Everything that is on the disk now has survived, so it counts as synced.
  const safe = filesBelow(nodeDirectory).map((path) => lstatSync(path));
  writeFileSync(journalFile, safe.map(({ ino, size }) => `S ${ino} ${size}\n`).join(''));
  return { bytesLost, bytesFlipped, namesUndone };
}

function undo(change: NameChange, journalFile: string): boolean {
  const before = change.kept === undefined ? undefined : `${journalFile}.${change.kept}`;
  if (before !== undefined && !existsSync(before)) return false;
  if (change.kind === 'removal') {
    if (before === undefined || existsSync(change.path) || !existsSync(dirname(change.path))) return false;
    linkSync(before, change.path);
    return true;
  }
  const { inode, from, path } = change;
  // The directory was removed, or another synced file has taken the name.
  if (!existsSync(path) || lstatSync(path).ino !== inode || existsSync(from)) return false;
  renameSync(path, from);
  if (before !== undefined) linkSync(before, path);
  return true;
}

export function filesBelow(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (entry.isDirectory()) return filesBelow(path);
    return entry.isFile() && !notData.test(entry.name) ? [path] : [];
  });
}

export function flipBit(path: string, position: number, bit = 3): void {
  const file = openSync(path, 'r+');
  const byte = Buffer.alloc(1);
  readSync(file, byte, 0, 1, position);
  byte[0] = (byte[0] as number) ^ (1 << bit);
  writeSync(file, byte, 0, 1, position);
  closeSync(file);
}
