import { type Disk, DiskError, isDiskError, type Random } from '@naru/runtime';
import { StorageError } from '../log-errors.ts';
import { strayName, writeTopicId } from './partition-directory.ts';

const chunkBytes = 1_048_576;

/**
 * Durably copies the segments that hold the records from `offset` onwards into a new `…-stray` directory next to the
 * log, and returns its path. The files are copied verbatim, so that the bytes after a corrupt batch are kept as well.
 * Nothing may be appended during the call. On failure, removes the partial copy and throws `StorageError`.
 */
export async function quarantineSegments(
  { disk, random }: { readonly disk: Disk; readonly random: Random },
  { directory, topicId }: { readonly directory: string; readonly topicId: string },
  offset: number,
): Promise<string> {
  const target = strayPathOf(directory, random);
  try {
    const names = (await disk.list(directory)).filter((name) => /^\d{20}\.log$/.test(name));
    const first = names.findLastIndex((name) => Number.parseInt(name, 10) <= offset);
    const copied = names.slice(Math.max(0, first));
    let bytes = 0;
    for (const name of copied) bytes += (await disk.stat(`${directory}/${name}`))?.size ?? 0;
    if (!(await hasRoomFor(disk, directory, bytes)))
      throw new DiskError('full', target, `${bytes} bytes would fill the disk`);
    await disk.makeDirectory(target);
    for (const name of copied) await copy(disk, `${directory}/${name}`, `${target}/${name}`);
    // This also syncs the directory.
    await writeTopicId(disk, target, topicId);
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

async function copy(disk: Disk, from: string, to: string): Promise<void> {
  const source = await disk.open(from);
  try {
    const target = await disk.open(to, { create: true });
    try {
      for (let position = 0; position < source.size; position += chunkBytes) {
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
