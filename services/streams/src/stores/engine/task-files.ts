import { closeSync, constants, existsSync, openSync, readFileSync, rmSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';

/** The files in the folder of a task. */
export class TaskFiles {
  readonly folder: string;
  readonly database: string;
  /** The database is locked while a thread has it open, so the hint for the assignor is in a separate file. */
  readonly #offsetSum: string;

  constructor(folder: string) {
    this.folder = folder;
    this.database = join(folder, 'state.sqlite');
    this.#offsetSum = join(folder, 'offset-sum');
  }

  readOffsetSum(): number | undefined {
    try {
      const text = readFileSync(this.#offsetSum, 'latin1').trim();
      return /^\d{1,16}$/.test(text) && existsSync(this.database) ? Number(text) : undefined;
    } catch {
      // Without the hint, a task may be assigned to another instance. That costs time but loses no state.
      return undefined;
    }
  }

  /** When the task was last opened or committed, or 0 if that is unknown. */
  lastUsedMs(): number {
    const { mtimeMs = 0, birthtimeMs = 0 } = statSync(this.#offsetSum, { throwIfNoEntry: false }) ?? {};
    // A file that was never overwritten may be a copy that has lost its time.
    return Math.abs(mtimeMs - birthtimeMs) < 1_000 ? 0 : Math.floor(mtimeMs);
  }

  /** Overwrites in place, so that a reader never finds the file empty. */
  writeOffsetSum(sum: number | undefined): void {
    const file = openSync(this.#offsetSum, constants.O_WRONLY | constants.O_CREAT);
    try {
      writeSync(file, `${String(sum ?? '').padEnd(16)}\n`, 0);
    } finally {
      closeSync(file);
    }
  }

  remove(): void {
    // Delete the database first, because without its write-ahead log it could contain a partial commit.
    rmSync(this.database, { force: true });
    rmSync(this.folder, { recursive: true, force: true });
  }
}
