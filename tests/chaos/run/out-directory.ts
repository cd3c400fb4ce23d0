import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { UsageError } from '../../harness/command-line.ts';
import { statusOf } from '../../harness/guardian/process-table.ts';
import { lastingPath } from '../../harness/guardian/run.ts';

const lockName = 'harness';

/**
 * The directory for the report and the files of failed runs. Only one harness uses it at a time, and the files of
 * earlier runs are kept.
 */
export class OutDirectory {
  readonly path: string;
  #lastNumber: number;

  /** Throws a UsageError if the directory is not writable or another harness uses it. */
  constructor(path: string) {
    this.path = path;
    try {
      mkdirSync(path, { recursive: true });
      this.#take();
      this.#lastNumber = Math.max(0, ...readdirSync(path).map((name) => Number(/^(\d+)-/.exec(name)?.[1] ?? 0)));
    } catch (error) {
      if (error instanceof UsageError) throw error;
      throw new UsageError(`--out ${path} cannot be written to: ${(error as Error).message}`);
    }
  }

  /** The default: a directory in the temporary directory that no other harness uses. */
  static usual(): OutDirectory {
    const path = lastingPath('naru-chaos');
    return new OutDirectory(ownerOf(path) === undefined ? path : `${path}-${process.pid}`);
  }

  /** Path for the files of the next run. */
  next(cell: string): string {
    return join(this.path, `${String(++this.#lastNumber).padStart(3, '0')}-${cell.replace('/', '-')}`);
  }

  get reportFile(): string {
    return join(this.path, 'report.html');
  }

  close(): void {
    rmSync(join(this.path, lockName), { force: true });
  }

  #take(): void {
    const owner = ownerOf(this.path);
    if (owner !== undefined) {
      throw new UsageError(`process ${owner} uses ${this.path}; choose another directory with --out`);
    }
    writeFileSync(join(this.path, lockName), `${process.pid}.${statusOf(process.pid)?.startTicks}`);
  }
}

/** Process id of the harness that uses the directory; undefined if there is none. */
function ownerOf(path: string): string | undefined {
  const lock = join(path, lockName);
  const [pid, startTicks] = existsSync(lock) ? readFileSync(lock, 'utf8').split('.') : [];
  return statusOf(Number(pid))?.startTicks === Number(startTicks) ? pid : undefined;
}
