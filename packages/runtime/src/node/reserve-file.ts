import { randomBytes } from 'node:crypto';
import { appendFileSync, type StatsFs, statfsSync, statSync, truncateSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { dirname } from 'node:path';
import type { ReserveFile } from '../disk.ts';

const blockBytes = 4_096;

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
  readonly #keptBytes: number;
  #fileBytes: number;

  /** The first `keptBytes` of the file are not part of the reserve. */
  constructor(path: string, keptBytes: number) {
    this.#path = path;
    this.#keptBytes = keptBytes;
    this.#fileBytes = this.#measure();
  }

  get sizeBytes(): number {
    return Math.max(0, this.#fileBytes - this.#keptBytes);
  }

  resize(bytes: number): void {
    const wantedBytes = bytes + this.#keptBytes;
    this.#fileBytes = this.#measure();
    let stepBytes = wantedBytes - this.#fileBytes;
    // XFS refuses the whole of a write that does not fit, so smaller writes take what remains.
    while (stepBytes !== 0) {
      try {
        if (stepBytes < 0) truncateSync(this.#path, wantedBytes);
        // Random bytes, because a compressing file system needs no space for zeros.
        else appendFileSync(this.#path, randomBytes(stepBytes));
      } catch {
        // The writes of data report every fault of the disk.
      }
      this.#fileBytes = this.#measure();
      const halfBytes = blockBytes * Math.ceil(stepBytes / 2 / blockBytes);
      stepBytes = stepBytes > blockBytes ? Math.min(halfBytes, wantedBytes - this.#fileBytes) : 0;
    }
  }

  async sync(): Promise<void> {
    const file = await open(this.#path, 'r+');
    await file.sync().finally(() => file.close());
  }

  freeBytesNow(): number | undefined {
    try {
      return spaceOf(statfsSync(dirname(this.#path))).freeBytes;
    } catch {
      return undefined;
    }
  }

  #measure(): number {
    try {
      return statSync(this.#path).size;
    } catch {
      return 0;
    }
  }
}
