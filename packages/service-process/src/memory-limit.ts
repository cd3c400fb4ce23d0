import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';

const socketsCounter = /^sock (\d+)/m;

/** Returns an empty text if the system has no such file. */
export function readSystemFile(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}

/** Like `readSystemFile`, but throws if the process lacks the resources to read the file now. */
function readIfPresent(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch (error) {
    if (['EMFILE', 'ENFILE', 'ENOMEM'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    return '';
  }
}

/** The memory limit of this process. An operator or an autoscaler can change it while the process runs. */
export class MemoryLimit {
  /**
   * The memory at which the kernel ends this process: the lowest hard limit of its control group, the groups above it
   * and the host. `process.constrainedMemory` ignores the groups above, and may return a soft limit.
   */
  bytes: number;
  readonly #read: typeof readSystemFile;
  readonly #hostBytes: () => number;
  #socketsFile: string | undefined;

  constructor(read = readIfPresent, hostBytes = totalmem) {
    this.#read = read;
    this.#hostBytes = hostBytes;
    this.bytes = hostBytes();
    this.update();
  }

  /** The socket buffers that count against a container's limit, which they do only in version 2. */
  get socketBytes(): number {
    try {
      return this.#socketsFile === undefined ? 0 : Number(socketsCounter.exec(this.#read(this.#socketsFile))?.[1] ?? 0);
    } catch {
      return 0;
    }
  }

  /** Reads the limit again, and returns it. */
  update(): number {
    try {
      const { paths, isVersion1 } = controlGroups('memory', this.#read);
      const hostBytes = this.#hostBytes();
      const limits = isVersion1
        ? [this.#nearest(paths, /^hierarchical_memory_limit (\d+)/m)?.value]
        : paths.map((path) => this.#read(`${path}/memory.max`));
      const bytes = Math.min(hostBytes, ...limits.map(Number).filter((each) => each > 0));
      // A group without a limit may be a whole login session.
      this.#socketsFile = isVersion1 || bytes === hostBytes ? undefined : this.#nearest(paths, socketsCounter)?.file;
      this.bytes = bytes;
    } catch {
      // A lack of file descriptors must not look like the removal of the limit.
    }
    return this.bytes;
  }

  /** A group without the memory controller is charged to the nearest one above it. Larger groups are slow to read. */
  #nearest(paths: readonly string[], counter: RegExp): { file: string; value: string } | undefined {
    for (const path of [...paths].reverse()) {
      const file = `${path}/memory.stat`;
      const value = counter.exec(this.#read(file))?.[1];
      if (value !== undefined) return { file, value };
    }
    return undefined;
  }
}

/** The directories of this process's control group and of the groups above it, beginning with the root. */
export function controlGroups(controller: string, read = readSystemFile): { paths: string[]; isVersion1: boolean } {
  const groups = read('/proc/self/cgroup');
  const version1 = new RegExp(`^\\d+:(?:\\w+,)*${controller}(?:,\\w+)*:(.*)$`, 'm').exec(groups)?.[1];
  const names = (version1 ?? /^0::(.*)$/m.exec(groups)?.[1] ?? '').split('/');
  const root = version1 === undefined ? '/sys/fs/cgroup' : `/sys/fs/cgroup/${controller}`;
  // A container may see its own group at the root, although the path is that of the host.
  return { paths: names.map((_, i) => root + names.slice(0, i + 1).join('/')), isVersion1: version1 !== undefined };
}
