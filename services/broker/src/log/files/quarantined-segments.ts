import { type Disk, DiskError, isDiskError, type Random } from '@naru/runtime';
import { StorageError } from '../log-errors.ts';
import { scanBatches } from '../segment/batch-scan.ts';
import { logSuffix, segmentName } from '../segment/segment.ts';
import { recoveryBytes } from '../shortage.ts';
import { strayName } from './partition-directory.ts';

const chunkBytes = 1_048_576;

/** The end of a segment file, which becomes a segment of its own. */
interface Part {
  readonly path: string;
  readonly position: number;
  readonly baseOffset: number;
}

/**
 * Durably copies the log, from the batch that contains `offset` onwards, into a new `…-stray` directory next to it, and
 * returns its path. The bytes are copied verbatim, so that those after a corrupt batch are kept as well.
 * Nothing may be appended during the call. On failure, removes the partial copy and throws `StorageError`.
 */
export async function quarantineSegments(
  { disk, random }: { readonly disk: Disk; readonly random: Random },
  { directory }: { readonly directory: string },
  offset: number,
): Promise<string> {
  const target = strayPathOf(directory, random);
  try {
    const parts = await partsFrom(disk, directory, offset);
    let bytes = 0;
    for (const { path, position } of parts) bytes += ((await disk.stat(path))?.size ?? 0) - position;
    if (bytes > (await recoveryBytes(disk, directory)))
      throw new DiskError('full', target, `${bytes} bytes would fill the disk`);
    await disk.makeDirectory(target);
    for (const part of parts) await copy(disk, part, `${target}/${segmentName(part.baseOffset)}${logSuffix}`);
    await disk.syncDirectory(target);
    return target;
  } catch (error) {
    if (!isDiskError(error)) throw error;
    await disk.remove(target).catch(() => {});
    const message = `could not copy the end of ${directory} to ${target}: ${error.message}`;
    throw new StorageError(error.code === 'full' ? 'full' : 'failed', message, { cause: error });
  }
}

export function strayPathOf(directory: string, random: Random): string {
  const nameStart = directory.lastIndexOf('/') + 1;
  const uniqueId = Buffer.from(random.nextBytes(16)).toString('hex');
  return directory.slice(0, nameStart) + strayName(directory.slice(nameStart), uniqueId);
}

/** Whether the disk of a log keeps a reserve after a quarantine of this size: as much again, up to a tenth of it. */
export async function hasRoomFor(disk: Disk, directory: string, bytes: number): Promise<boolean> {
  const parent = directory.slice(0, directory.lastIndexOf('/'));
  const reserveBytes = Math.min((await disk.totalBytes(parent)) / 10, bytes) + 2 * chunkBytes;
  return (await disk.freeBytes(parent)) >= bytes + reserveBytes;
}

async function partsFrom(disk: Disk, directory: string, offset: number): Promise<Part[]> {
  const segments = (await disk.list(directory))
    .filter((name) => /^\d{20}\.log$/.test(name))
    .map((name) => ({ path: `${directory}/${name}`, position: 0, baseOffset: Number.parseInt(name, 10) }));
  const index = segments.findLastIndex(({ baseOffset }) => baseOffset <= offset);
  const first = segments[index];
  if (first === undefined) return segments;
  const file = await disk.open(first.path);
  try {
    const start = { position: 0, offset: first.baseOffset, mayHaveGaps: true };
    const { position, nextOffset } = await scanBatches(file, start, ({ lastOffset }) =>
      lastOffset >= offset ? 'the quarantine starts here' : undefined,
    );
    const later = segments.slice(index + 1);
    if (position === file.size) return later;
    // Invalid bytes after the last batch have the offset of the next segment, whose name is taken.
    const isTaken = later.some(({ baseOffset }) => baseOffset === nextOffset);
    return [{ path: first.path, position, baseOffset: isTaken ? first.baseOffset : nextOffset }, ...later];
  } finally {
    await file.close();
  }
}

async function copy(disk: Disk, from: Part, to: string): Promise<void> {
  const source = await disk.open(from.path);
  try {
    const target = await disk.open(to, { create: true });
    try {
      for (let position = from.position; position < source.size; position += chunkBytes) {
        target.append([await source.read(position, chunkBytes)]);
      }
      await target.sync();
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}
