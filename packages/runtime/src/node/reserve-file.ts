import { randomBytes } from 'node:crypto';
import { appendFileSync, type StatsFs, statfsSync, statSync, truncateSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { ReserveFile } from '../disk.ts';

/** LevelDB writes a few small files when it takes the lock. This part of the file is never lent to another write. */
const lockBytes = 65_536;

/** Block counts are in units of `frsize`, which is smaller than `bsize` in the shared folders of Docker Desktop. */
export function spaceOf(found: Pick<StatsFs, 'bsize' | 'bavail' | 'blocks'> & { readonly frsize?: number }): {
  readonly freeBytes: number;
  readonly totalBytes: number;
} {
  const unitBytes = found.frsize || found.bsize;
  return { freeBytes: found.bavail * unitBytes, totalBytes: found.blocks * unitBytes };
}

export class NodeReserveFile implements ReserveFile {
  readonly #path: string;
  #fileBytes: number;

  constructor(path: string) {
    this.#path = path;
    this.#fileBytes = this.#measure();
  }

  get sizeBytes(): number {
    return Math.max(0, this.#fileBytes - lockBytes);
  }

  resize(bytes: number): void {
    this.#resizeFile(bytes + lockBytes);
  }

  async sync(): Promise<void> {
    const file = await open(this.#path, 'r+');
    await file.sync().finally(() => file.close());
  }

  /** Frees the space that taking the lock needs. */
  releaseForLock(): void {
    this.#resizeFile(this.sizeBytes);
  }

  freeBytesNow(): number | undefined {
    try {
      return spaceOf(statfsSync(dirname(this.#path))).freeBytes;
    } catch {
      return undefined;
    }
  }

  #resizeFile(bytes: number): void {
    const missingBytes = bytes - this.#measure();
    try {
      if (missingBytes < 0) truncateSync(this.#path, bytes);
      // Random bytes, because a compressing file system needs no space for zeros.
      else if (missingBytes > 0) appendFileSync(this.#path, randomBytes(missingBytes));
    } catch {
      // On a full disk, the file has taken what remained. The writes of data report every other fault of the disk.
    }
    this.#fileBytes = this.#measure();
  }

  #measure(): number {
    try {
      return statSync(this.#path).size;
    } catch {
      return 0;
    }
  }
}
