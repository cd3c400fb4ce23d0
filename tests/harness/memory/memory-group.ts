import { mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { mebibyte } from '../expensive-requests.ts';

/** A control group with a limit of memory, below the group of this process. */
export class MemoryGroup implements Disposable {
  readonly #path: string;

  /** Why this process cannot create such a group, or undefined. */
  static obstacle(): string | undefined {
    try {
      new MemoryGroup(64)[Symbol.dispose]();
      return undefined;
    } catch (error) {
      return `cannot create a control group for memory: ${(error as Error).message}`;
    }
  }

  constructor(limitMiB: number) {
    // In version 2, a group that contains processes cannot limit groups below it.
    const own = /^\d+:memory:(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
    if (own === undefined) throw new Error('the system does not use version 1 of control groups');
    this.#path = mkdtempSync(join('/sys/fs/cgroup/memory', own, 'naru-'));
    this.limit(limitMiB);
    writeFileSync(join(this.#path, 'memory.swappiness'), '0');
  }

  limit(limitMiB: number): void {
    writeFileSync(join(this.#path, 'memory.limit_in_bytes'), String(limitMiB * mebibyte));
  }

  /** The words that run the rest of a command line in the group. */
  get command(): string[] {
    return ['sh', '-c', 'echo $$ > "$0" && exec "$@"', join(this.#path, 'cgroup.procs')];
  }

  get anonymousMiB(): number {
    return Math.round(this.#read('memory.stat', 'rss') / mebibyte);
  }

  /** How many processes the kernel has ended. */
  get killsCount(): number {
    return this.#read('memory.oom_control', 'oom_kill');
  }

  /** The processes of the group must have ended. */
  [Symbol.dispose](): void {
    rmdirSync(this.#path);
  }

  #read(file: string, key: string): number {
    return Number(new RegExp(`^${key} (\\d+)`, 'm').exec(readFileSync(join(this.#path, file), 'utf8'))?.[1]);
  }
}
