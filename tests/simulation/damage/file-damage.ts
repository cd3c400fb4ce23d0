import { batchLayout, validateBatch } from '@naru/record';
import type { DiskImage, ImageEntry } from '@naru/runtime/simulated';
import { batchesIn } from '../checkers/truth.ts';

export const damageKinds = [
  'deleted',
  'emptied',
  'cut',
  'cut-cleanly',
  'flipped-start',
  'flipped-middle',
  'flipped-end',
  'flipped-epoch',
  'older',
  'oldest',
  'foreign',
] as const;
export type DamageKind = (typeof damageKinds)[number];

const pageBytes = 4_096;

/** The errors with which a broker refuses a directory that has lost too many copies of its identity. */
export const unidentifiedDirectory =
  /is not the meta.properties of a broker|but no meta.properties|belongs to (cluster|broker)|are copies of the directory/;

/** The subject of one damage case: a file, a directory, or all files of one or two types. */
export interface Target {
  readonly name: string;
  readonly paths: readonly string[];
  readonly kinds: readonly DamageKind[];
}

/** Earlier copies of the same disk, from which `older` and `oldest` restore. */
export type Backups = Readonly<Record<'older' | 'oldest', DiskImage>>;

/**
 * Lists everything that can be damaged on a disk. The list is derived from the contents of the disk, so a new file type
 * is covered as soon as a node writes it. One file can be used to validate another, so all files of a type are also
 * damaged together, and each pair of types that share a directory is deleted together.
 */
export function targetsOn(image: DiskImage): Target[] {
  const targets: Target[] = representativePaths(image).map((path) => ({
    name: path,
    paths: [path],
    kinds: damageKinds,
  }));
  const files = [...image].flatMap(([path, { kind }]) => (kind === 'file' ? [path] : []));
  const types = [...Map.groupBy(files, typeOf)].sort(([a], [b]) => (a < b ? -1 : 1));
  for (const [index, [type, paths]] of types.entries()) {
    if (paths.length > 1) targets.push({ name: type, paths, kinds: damageKinds });
    const directories = new Set(paths.map(directoryOf));
    for (const [otherType, others] of types.slice(index + 1)) {
      if (!others.some((path) => directories.has(directoryOf(path)))) continue;
      targets.push({ name: `${type},${otherType}`, paths: [...paths, ...others], kinds: ['deleted'] });
    }
  }
  return targets;
}

/** All paths, except that the numbered values of a store are represented by the first, middle and last value. */
function representativePaths(image: DiskImage): string[] {
  const series = Map.groupBy(image.keys(), (path) =>
    image.get(path)?.kind === 'value' ? path.replace(/\d+$/, '') : path,
  );
  return [...series.values()].flatMap((paths) =>
    paths.filter((_, index) => index === 0 || index === paths.length >> 1 || index === paths.length - 1),
  );
}

export function directoryOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'));
}

/** `*.log` for a name with an extension, otherwise the name. */
export function typeOf(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1).replace(/^.+\./, '*.');
}

/** Returns the damaged copy of a disk. Entries that the damage does not change are the same objects as before. */
export function damaged(image: DiskImage, target: Target, kind: DamageKind, backups: Backups): DiskImage {
  const result = new Map(image);
  for (const path of target.paths) {
    const entry = image.get(path);
    if (entry === undefined) continue;
    if (kind === 'deleted' || kind === 'older' || kind === 'oldest') {
      for (const each of image.keys()) if (isWithin(each, path)) result.delete(each);
      if (kind === 'deleted') continue;
      for (const [each, old] of backups[kind]) if (isWithin(each, path)) result.set(each, old);
    } else if (kind === 'foreign') {
      result.set(path, namesakeOf(image, path) ?? entry);
    } else if ('bytes' in entry) {
      result.set(path, { ...entry, bytes: damagedFile(path, entry.bytes, kind) });
    } else if (kind === 'emptied' || kind === 'cut') {
      // A directory is truncated as if by an interrupted copy: the second half of its entries is missing.
      const children = [...image.keys()].filter((each) => directoryOf(each) === path);
      const lost = children.slice(kind === 'cut' ? children.length >> 1 : 0);
      for (const each of image.keys()) if (lost.some((child) => isWithin(each, child))) result.delete(each);
    }
  }
  return result;
}

/** Flips one bit in the leader epoch or the base offset of a segment's last batch. No checksum covers these fields. */
export function withBit(image: DiskImage, path: string, field: 'epoch' | 'offset', bit: number): DiskImage {
  const entry = image.get(path);
  if (entry?.kind !== 'file' || !isSegment(entry.bytes)) return image;
  const bytes = Buffer.from(entry.bytes);
  const lowestWord = field === 'epoch' ? batchLayout.partitionLeaderEpoch : batchLayout.baseOffset + 4;
  const position = startOfLastItem(bytes) + lowestWord;
  // An earlier step of a mixture may have cut off the field.
  if (position + 4 > bytes.length) return image;
  bytes.writeInt32BE(bytes.readInt32BE(position) ^ (1 << bit), position);
  return new Map(image).set(path, { ...entry, bytes });
}

/** Flips a bit of the last epoch, and removes the state and the journal that refute the epoch. */
export function withUncheckedEpoch(image: DiskImage, path: string, bit = 8): DiskImage {
  const flipped = withBit(image, path, 'epoch', bit);
  if (flipped === image) return image;
  const isEvidence = (file: string): boolean => file.endsWith('.journal') || file === `${directoryOf(path)}/log-state`;
  return new Map([...flipped].filter(([file]) => !isEvidence(file)));
}

/** The next file with the same name and other content, which belongs to another log or data directory. */
function namesakeOf(image: DiskImage, path: string): ImageEntry | undefined {
  const name = path.slice(directoryOf(path).length);
  const paths = [...image.keys()].filter((each) => each.endsWith(name));
  const entries = [...paths.slice(paths.indexOf(path)), ...paths].map((each) => image.get(each));
  return entries.find((entry) => entry?.kind === 'file' && !isSame(entry, image.get(path)));
}

function isWithin(path: string, root: string): boolean {
  return path.startsWith(root) && (path.length === root.length || path[root.length] === '/');
}

type ByteDamage = Exclude<DamageKind, 'deleted' | 'older' | 'oldest' | 'foreign'>;

/** Damages the content of a file, and not the zeros that fill its last pages. Segments have no such padding. */
function damagedFile(path: string, bytes: Uint8Array, kind: ByteDamage): Uint8Array {
  if (path.endsWith('.log') || bytes.length % pageBytes !== 0) return damagedBytes(bytes, kind);
  const content = damagedBytes(bytes.subarray(0, bytes.findLastIndex((byte) => byte !== 0) + 1), kind);
  if (kind === 'emptied' || kind === 'cut') return content;
  // A file that has lost its last line looks complete only with its padding.
  const padded = new Uint8Array(bytes.length);
  padded.set(content);
  return padded;
}

export function damagedBytes(bytes: Uint8Array, kind: ByteDamage): Uint8Array {
  switch (kind) {
    case 'emptied':
      return bytes.subarray(0, 0);
    case 'cut':
      return bytes.subarray(0, bytes.length >> 1);
    case 'cut-cleanly':
      return bytes.subarray(0, startOfLastItem(bytes));
    case 'flipped-start':
      // In a segment this is the lowest byte of the first base offset, which no checksum covers.
      return flipped(bytes, Math.min(7, bytes.length - 1));
    case 'flipped-middle':
      return flipped(bytes, bytes.length >> 1);
    case 'flipped-end':
      // The last byte of a text file is only a line end.
      return flipped(bytes, Math.max(0, bytes.length - 2));
    case 'flipped-epoch':
      // No checksum covers the leader epoch of a batch. A larger one makes the log look newer than all others.
      return isSegment(bytes) ? flipped(bytes, startOfLastItem(bytes) + batchLayout.partitionLeaderEpoch + 2) : bytes;
  }
}

/** The lowest bit turns a digit into another digit, which a parser accepts. */
function flipped(bytes: Uint8Array, position: number): Uint8Array {
  const copy = new Uint8Array(bytes);
  if (position >= 0 && position < copy.length) copy[position] = (copy[position] as number) ^ 1;
  return copy;
}

/**
 * Returns the start of the last batch or line, where a truncated file still looks complete. Returns the length for
 * other files.
 */
function startOfLastItem(bytes: Uint8Array): number {
  if (isSegment(bytes)) return bytes.length - ([...batchesIn(bytes)].at(-1)?.bytes.length ?? 0);
  const lineEnd = 0x0a;
  return bytes.at(-1) === lineEnd ? bytes.lastIndexOf(lineEnd, -2) + 1 : bytes.length;
}

function isSegment(bytes: Uint8Array): boolean {
  return validateBatch(bytes, 0, { maxBatchBytes: bytes.length, source: 'log' }).kind === 'valid';
}

/** The paths whose content differs between two copies of a disk, or that only one of them has. */
export function changedPaths(before: DiskImage, after: DiskImage): string[] {
  const paths = new Set([...before.keys(), ...after.keys()]);
  return [...paths].filter((path) => !isSame(before.get(path), after.get(path))).sort();
}

function isSame(a: ImageEntry | undefined, b: ImageEntry | undefined): boolean {
  if (a === b) return true;
  if (a === undefined || b === undefined || a.kind !== b.kind) return false;
  return !('bytes' in a && 'bytes' in b) || Buffer.compare(a.bytes, b.bytes) === 0;
}
