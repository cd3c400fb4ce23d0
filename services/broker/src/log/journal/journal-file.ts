import { assert, type Disk, type DiskFile, type Random } from '@naru/runtime';
import { journalDirectoryName } from '../files/partition-directory.ts';
import { blockBytes, type FrameBuilder, generationBytes } from './journal-format.ts';

/** The largest step in which a file grows ahead of its frames. */
const growthBytesMax = 262_144;
/** Larger writes would create larger units in the page cache, which some file systems write back as a whole. */
const zeros = new Uint8Array(32_768);

export function journalDirectoryIn(dataDirectory: string): string {
  return `${dataDirectory}/${journalDirectoryName}`;
}

export function journalPathsIn(dataDirectory: string): readonly string[] {
  return ['0', '1'].map((name) => `${journalDirectoryIn(dataDirectory)}/${name}.journal`);
}

/**
 * One use of a journal file, from its start. Files are overwritten, because the sync of a file that has grown must also
 * write the file system's own metadata. All methods throw `DiskError`.
 */
export class JournalFile {
  readonly path: string;
  readonly #file: DiskFile;
  readonly #generation: Uint8Array;
  readonly #capacityBytes: number;
  #usedBytes = 0;
  #syncedBytes = 0;

  private constructor(path: string, file: DiskFile, generation: Uint8Array, capacityBytes: number) {
    this.path = path;
    this.#file = file;
    this.#generation = generation;
    this.#capacityBytes = capacityBytes;
  }

  /** Creates the file, or durably discards its frames. */
  static async empty(
    { disk, random }: { readonly disk: Disk; readonly random: Random },
    path: string,
    capacityBytes: number,
  ): Promise<JournalFile> {
    const file = await disk.open(path, { create: true });
    try {
      if (file.size > capacityBytes) file.truncate(capacityBytes);
      if (file.size > 0) {
        file.writeAt(0, zeros.subarray(0, Math.min(blockBytes, file.size)));
        await file.sync();
      }
      await disk.syncDirectory(path.slice(0, path.lastIndexOf('/')));
      return new JournalFile(path, file, random.nextBytes(generationBytes), capacityBytes);
    } catch (error) {
      await file.close().catch(() => {});
      throw error;
    }
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get usedShare(): number {
    return this.#usedBytes / this.#capacityBytes;
  }

  hasRoomFor(frame: FrameBuilder): boolean {
    return this.#usedBytes + frame.sizeBytes <= this.#capacityBytes;
  }

  write(frame: FrameBuilder): void {
    assert(this.hasRoomFor(frame), 'a frame fits into its file');
    const file = this.#file;
    const end = this.#usedBytes + frame.sizeBytes;
    const size = end <= file.size ? end : Math.min(this.#capacityBytes, end + Math.min(growthBytesMax, file.size));
    while (file.size < size) file.append([zeros.subarray(0, size - file.size)]);
    file.writeAt(this.#usedBytes, frame.encode(this.#generation, this.#syncedBytes));
    this.#usedBytes = end;
  }

  /** Returns undefined if all frames are durable. */
  sync(): Promise<void> | undefined {
    const usedBytes = this.#usedBytes;
    if (this.#syncedBytes === usedBytes) return undefined;
    return this.#file.sync().then(() => {
      this.#syncedBytes = Math.max(this.#syncedBytes, usedBytes);
    });
  }

  /** An error is irrelevant, because nothing depends on writes that were not synced. */
  close(): Promise<void> {
    return this.#file.close().catch(() => {});
  }
}
