import { type Disk, isDiskError, isDiskShortage, type Random } from '@naru/runtime';
import { journalDirectoryName, makeSubdirectory } from '../files/partition-directory.ts';
import { GroupCommit } from '../group-commit.ts';
import { ignoreShortage } from '../shortage.ts';
import { JournalFile, journalDirectoryIn, journalPathsIn } from './journal-file.ts';
import { blockBytes, type FrameBuilder } from './journal-format.ts';
import type { JournalLease } from './journal-lease.ts';
import { WriteBack } from './write-back.ts';

/** The journal takes at most this share of a small disk. */
const diskShareMax = 1 / 32;
/** The write-back of one file ends when this share of the other file is used. The rest absorbs slow syncs. */
const writeBackShare = 0.7;

export interface JournalSpaceOptions {
  readonly disk: Disk;
  readonly random: Random;
  /** The data directory. */
  readonly path: string;
  /** `log.journal.bytes`. */
  readonly journalBytes: number;
}

interface Half {
  readonly file: JournalFile;
  readonly logs: WriteBack;
}

/**
 * The two files of a journal. Frames go to the current file while the logs of the previous file are written back. That
 * file then becomes the spare file. All methods throw `DiskError` or `StorageError`, which are permanent.
 */
export class JournalSpace {
  readonly #options: JournalSpaceOptions;
  readonly #reclaims = new GroupCommit(() => this.#reclaim());
  #current: Half | undefined;
  #previous: Half | undefined;
  #spare: JournalFile | undefined;
  #isClosed = false;

  constructor(options: JournalSpaceOptions) {
    this.#options = options;
  }

  get isAvailable(): boolean {
    return this.#current !== undefined;
  }

  get usedBytes(): number {
    return (this.#current?.file.usedBytes ?? 0) + (this.#previous?.file.usedBytes ?? 0);
  }

  /** Returns false if the journal or the disk is full, or the file has disappeared. */
  write(frame: FrameBuilder, leases: Iterable<JournalLease>): boolean {
    if (!this.#current?.file.hasRoomFor(frame)) this.rotate();
    const current = this.#current;
    if (!current?.file.hasRoomFor(frame)) return false;
    for (const lease of leases) current.logs.add(lease);
    try {
      current.file.write(frame);
      return true;
    } catch (error) {
      if (isDiskShortage(error) || isDiskError(error, 'not-found')) return false;
      throw error;
    }
  }

  /** Makes all frames durable. */
  sync(): Promise<unknown> | undefined {
    const [previous, current] = [this.#previous?.file.sync(), this.#current?.file.sync()];
    return previous === undefined ? current : Promise.all([previous, current]);
  }

  /** Continues in the spare file, if there is one and the current file was used. */
  rotate(): void {
    if (this.#spare === undefined || (this.#current?.logs.isEmpty && this.#current.file.usedBytes === 0)) return;
    this.#previous = this.#current;
    this.#current = { file: this.#spare, logs: new WriteBack() };
    this.#spare = undefined;
  }

  /**
   * Writes logs back in proportion to the use of the current file, so that their syncs are spread evenly among the
   * syncs of the journal. Returns true if it is time to `reclaim`.
   */
  pace(): boolean {
    if (this.#previous === undefined || this.#current === undefined) return false;
    this.#previous.logs.advanceTo(this.#current.file.usedShare / writeBackShare);
    return this.#previous.logs.isEmpty;
  }

  /** Completes the write-back of the previous file, and empties the unused files as far as the disk has space. */
  reclaim(): Promise<void> {
    return this.#reclaims.flush();
  }

  /** Writes all logs back. No frame may be written afterwards. */
  async drain(): Promise<void> {
    for (const half of [this.#previous, this.#current]) await half?.logs.finish();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#reclaims.exclusive(async () => {
      const files = [this.#previous?.file, this.#current?.file, this.#spare];
      this.#previous = this.#current = this.#spare = undefined;
      for (const file of files) await file?.close();
    });
  }

  /** No log may need the journal. */
  async remove(): Promise<void> {
    const { disk, path } = this.#options;
    await this.close();
    if ((await disk.stat(journalDirectoryIn(path))) === undefined) return;
    await disk.remove(journalDirectoryIn(path));
    await disk.syncDirectory(path);
  }

  async #reclaim(): Promise<void> {
    const previous = this.#previous;
    if (previous !== undefined && !this.#isClosed) {
      await previous.logs.finish();
      this.#previous = undefined;
      await previous.file.close();
    }
    await ignoreShortage(this.#prepareFiles());
  }

  /** A file is opened by name for each use, which also replaces a file that was removed from a running broker. */
  async #prepareFiles(): Promise<void> {
    const { disk, path, journalBytes } = this.#options;
    while (this.#spare === undefined && this.#previous === undefined && !this.#isClosed) {
      const totalBytes = Math.min(journalBytes, diskShareMax * (await disk.totalBytes(path)));
      const capacityBytes = blockBytes * Math.max(1, Math.floor(totalBytes / 2 / blockBytes));
      const unused = journalPathsIn(path).find((each) => each !== this.#current?.file.path) as string;
      await makeSubdirectory(disk, path, journalDirectoryName);
      this.#spare = await JournalFile.empty(this.#options, unused, capacityBytes);
      if (this.#current === undefined) this.rotate();
    }
  }
}
