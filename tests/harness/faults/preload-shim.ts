import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, statSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { lastLine } from '../processes.ts';

/** A data directory, and the directory in which the shim traces it. */
export interface TracedDisk {
  readonly data: string;
  readonly trace: string;
}

/**
 * The path of the library to preload. It is undefined if this host cannot use the library, and `refused` gives the
 * reason.
 */
export interface Shim {
  readonly library: string | undefined;
  readonly refused: string;
}

/** Compiles the library into `directory` and tries to preload it. */
export function compileShim(directory: string): Shim {
  if (process.platform !== 'linux')
    return { library: undefined, refused: `it requires Linux, this is ${process.platform}` };
  const source = fileURLToPath(new URL('./preload-shim.c', import.meta.url));
  const library = join(directory, 'preload-shim.so');
  const compiled = spawnSync('cc', ['-shared', '-fPIC', '-O1', '-o', library, source, '-ldl', '-pthread'], {
    encoding: 'utf8',
  });
  if (compiled.error !== undefined) return { library: undefined, refused: `no C compiler: ${compiled.error.message}` };
  if (compiled.status !== 0)
    return { library: undefined, refused: `it does not compile: ${lastLine(compiled.stderr)}` };
  // The loader ignores a library that it cannot load and only prints a line to standard error. Then no fault would take
  // effect.
  const tried = spawnSync(process.execPath, ['--version'], { encoding: 'utf8', env: { LD_PRELOAD: library } });
  if (tried.status === 0 && tried.stderr === '') return { library, refused: '' };
  return { library: undefined, refused: `it cannot be preloaded: ${lastLine(tried.stderr)}` };
}

/**
 * Controls the syncs and the wall clock of one node's process. The process maps the control file, so changes take
 * effect immediately.
 */
export class ShimControl {
  readonly disk: TracedDisk;
  readonly #isTraced: boolean;
  readonly #controlFile: string;
  readonly #library: string;

  /** Only a traced node can lose power. */
  constructor(library: string, nodeDirectory: string, isTraced = false) {
    this.#library = library;
    this.#controlFile = join(nodeDirectory, 'shim-control');
    this.disk = { data: join(nodeDirectory, 'data'), trace: join(nodeDirectory, 'shim-trace') };
    this.#isTraced = isTraced;
    if (isTraced) mkdirSync(this.disk.data, { recursive: true });
    this.reset();
  }

  get environment(): Readonly<Record<string, string>> {
    return {
      LD_PRELOAD: this.#library,
      NARU_CHAOS_CONTROL: this.#controlFile,
      // Operations through io_uring would bypass the shim.
      UV_USE_IO_URING: '0',
      ...(this.#isTraced && { NARU_CHAOS_DATA: this.disk.data, NARU_CHAOS_TRACE: this.disk.trace }),
    };
  }

  /** With an infinite delay, syncs hang until the next change. */
  setSyncs({ fails, delayMs }: { readonly fails: boolean; readonly delayMs: number }): void {
    this.#write(0, fails ? 1 : 0, Number.isFinite(delayMs) ? delayMs : -1);
  }

  delayReads(delayMs: number): void {
    this.#write(5, delayMs);
  }

  /** A negative value sets the clock back. */
  setClock(aheadMs: number): void {
    this.#write(2, aheadMs);
  }

  /** Makes one byte of a file unreadable. A file that replaces it is not affected. */
  spoilSector(path: string, how: 'fails' | 'hangs'): void {
    const { ino, size } = statSync(path);
    if (size <= 500_000) throw new Error(`${path} has ${size} bytes, and ends before the unreadable byte`);
    this.#write(3, ino, how === 'hangs' ? 1 : 0);
  }

  /** Resets syncs, reads and clock to normal. */
  reset(): void {
    this.#write(0, 0, 0, 0, 0, 0, 0);
  }

  #write(first: number, ...numbers: readonly number[]): void {
    const words = Buffer.from(Int32Array.from(numbers).buffer);
    // The file is written in place, because the process would not map a new file.
    const file = openSync(this.#controlFile, existsSync(this.#controlFile) ? 'r+' : 'w');
    writeSync(file, words, 0, words.length, 4 * first);
    closeSync(file);
  }
}
