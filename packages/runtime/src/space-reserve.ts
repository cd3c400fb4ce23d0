import { isDiskError, type ReserveFile } from './disk.ts';
import { StoreError } from './store.ts';

/** The first loan for a write. Each further attempt doubles it. */
const loanBytesMin = 32_768;
/** The reserve grows synchronously, so it grows in steps. */
const stepBytesMax = 1_048_576;
/** A growing reserve leaves this much free, so that small writes need no loan. */
const leftBytes = 262_144;

export function isOutOfSpace(error: unknown): boolean {
  return isDiskError(error, 'full') || (error instanceof StoreError && error.code === 'full');
}

/**
 * Disk space that a node holds in a file, and lends to the writes that it cannot do without. The space that a write has
 * not used returns to the file immediately, because the program that has filled the disk would otherwise take it.
 *
 * A loan follows a failed write instead of a measurement, because the reported free space ignores quotas and the blocks
 * that only root may use.
 */
export class SpaceReserve {
  readonly #file: ReserveFile;
  #borrowersCount = 0;
  #lentBytes = 0;
  #needsSync = false;
  #isSyncing = false;

  constructor(file: ReserveFile) {
    this.#file = file;
  }

  /** Includes the current loans. */
  get heldBytes(): number {
    return this.#file.sizeBytes + this.#lentBytes;
  }

  /** Moves the size one step towards `wantedBytes`. On a full disk, the reserve neither grows nor shrinks. */
  adjust(wantedBytes: number, freeBytes: number): void {
    if (this.#borrowersCount > 0 || freeBytes <= leftBytes) return;
    const { sizeBytes } = this.#file;
    const change = Math.floor(Math.min(wantedBytes - sizeBytes, stepBytesMax, freeBytes - leftBytes));
    if (change > 0 || sizeBytes > 2 * wantedBytes) this.#file.resize(sizeBytes + change);
    this.#needsSync ||= change > 0;
    if (this.#needsSync && !this.#isSyncing) void this.#sync();
  }

  /** Runs a repeatable write with growing loans, until it succeeds or the reserve is empty. */
  async lend<Result>(write: () => Promise<Result>, expectedBytes = 0): Promise<Result> {
    this.#borrowersCount++;
    try {
      for (let bytes = loanBytesMin + expectedBytes; ; bytes *= 2) {
        const hasMore = this.#release(bytes, 0);
        try {
          return await write();
        } catch (error) {
          if (!isOutOfSpace(error) || !hasMore) throw error;
        }
      }
    } finally {
      this.#endLoan();
    }
  }

  /** Like `lend`, for a synchronous write. It does not get the last `keptBytes` of the reserve. */
  lendNow<Result>(write: () => Result, keptBytes = 0): Result {
    this.#borrowersCount++;
    try {
      for (let bytes = loanBytesMin; ; bytes *= 2) {
        const hasMore = this.#release(bytes, keptBytes);
        try {
          return write();
        } catch (error) {
          if (!isOutOfSpace(error) || !hasMore) throw error;
        }
      }
    } finally {
      this.#endLoan();
    }
  }

  /** Runs a repeatable write, with a loan only if it lacks space. */
  cover<Result>(write: () => Promise<Result>): Promise<Result> {
    return write().catch((error: unknown) => (isOutOfSpace(error) ? this.lend(write) : Promise.reject(error)));
  }

  /** Like `cover`, for a synchronous write. */
  coverNow<Result>(write: () => Result): Result {
    try {
      return write();
    } catch (error) {
      if (!isOutOfSpace(error)) throw error;
      return this.lendNow(write);
    }
  }

  /** Nothing waits for the sync, and the next adjustment repeats a failed one. The writes of data report the fault. */
  async #sync(): Promise<void> {
    this.#needsSync = false;
    this.#isSyncing = true;
    await this.#file.sync().catch(() => {
      this.#needsSync = true;
    });
    this.#isSyncing = false;
  }

  /** Returns false if nothing was left to release. */
  #release(bytes: number, keptBytes: number): boolean {
    const before = this.#file.sizeBytes;
    if (before > keptBytes) this.#file.resize(Math.max(keptBytes, before - bytes));
    this.#lentBytes += before - this.#file.sizeBytes;
    return this.#file.sizeBytes < before;
  }

  #endLoan(): void {
    if (--this.#borrowersCount > 0 || this.#lentBytes === 0) return;
    this.#file.resize(this.heldBytes);
    this.#lentBytes = 0;
    // On a full disk, a loan ends after every write, so the sync waits until the disk has space again.
    this.#needsSync = true;
  }
}
