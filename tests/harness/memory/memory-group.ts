import { existsSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { mebibyte } from '../expensive-requests.ts';
import { removeWithRun } from '../guardian/run.ts';

const root = '/sys/fs/cgroup';

/** The names of files and counters in the two versions of control groups. */
const version1 = { limit: 'limit_in_bytes', swap: 'swappiness', events: 'oom_control', anonymous: 'rss' };
const version2 = { limit: 'max', swap: 'swap.max', events: 'events', anonymous: 'anon' };

/** A control group with a limit of memory and without swap. */
export class MemoryGroup implements Disposable {
  readonly #path: string;
  readonly #names: typeof version1;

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
    const groups = readFileSync('/proc/self/cgroup', 'utf8');
    const own = /^\d+:memory:(.*)$/m.exec(groups)?.[1];
    this.#names = own === undefined ? version2 : version1;
    const parent = own === undefined ? limitingGroup(/^0::(.*)$/m.exec(groups)?.[1] ?? '/') : join(root, 'memory', own);
    this.#path = mkdtempSync(join(parent, 'naru-'));
    removeWithRun(this.#path);
    this.limit(limitMiB);
    // A kernel that does not account for swap lacks the file.
    if (existsSync(this.#file(this.#names.swap))) writeFileSync(this.#file(this.#names.swap), '0');
  }

  limit(limitMiB: number): void {
    writeFileSync(this.#file(this.#names.limit), String(limitMiB * mebibyte));
  }

  /** The words that run the rest of a command line in the group. */
  get command(): string[] {
    return ['sh', '-c', 'echo $$ > "$0" && exec "$@"', join(this.#path, 'cgroup.procs')];
  }

  get anonymousMiB(): number {
    return Math.round(this.#read('stat', this.#names.anonymous) / mebibyte);
  }

  /** How many processes the kernel has ended. */
  get killsCount(): number {
    return this.#read(this.#names.events, 'oom_kill');
  }

  /** The processes of the group must have ended. */
  [Symbol.dispose](): void {
    rmdirSync(this.#path);
  }

  #read(file: string, key: string): number {
    return Number(new RegExp(`^${key} (\\d+)`, 'm').exec(readFileSync(this.#file(file), 'utf8'))?.[1]);
  }

  #file(name: string): string {
    return join(this.#path, `memory.${name}`);
  }
}

/**
 * In version 2, a group that contains processes cannot limit groups below it. Returns the nearest group from `group`
 * upwards that already does, so that no existing group or process has to be changed.
 */
function limitingGroup(group: string): string {
  if (/\bmemory\b/.test(readFileSync(join(root, group, 'cgroup.subtree_control'), 'utf8'))) return join(root, group);
  if (group === '/') throw new Error('no group delegates the memory controller; a container needs --cgroupns=host');
  return limitingGroup(dirname(group));
}
