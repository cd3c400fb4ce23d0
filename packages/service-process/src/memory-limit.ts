import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';

/** Returns an empty text if the system has no such file. */
export function readSystemFile(path: string): string {
  try {
    return readFileSync(path, 'latin1');
  } catch {
    return '';
  }
}

/**
 * The memory at which the kernel ends this process: the lowest hard limit of its control group, the groups above it and
 * the host. `process.constrainedMemory` ignores the groups above, and may return a soft limit.
 */
export function memoryLimit(read = readSystemFile, hostBytes = totalmem()): number {
  const { paths, isVersion1 } = controlGroups('memory', read);
  const limits = paths.map((path) => {
    if (!isVersion1) return read(`${path}/memory.max`);
    return /^hierarchical_memory_limit (\d+)/m.exec(read(`${path}/memory.stat`))?.[1];
  });
  return Math.min(hostBytes, ...limits.map(Number).filter((bytes) => bytes > 0));
}

/** Returns a meter for the socket buffers that count against a container's limit, which they do only in version 2. */
export function socketMeter(read = readSystemFile, hostBytes = totalmem()): () => number {
  const counter = /^sock (\d+)/m;
  const files = controlGroups('memory', read).paths.map((group) => `${group}/memory.stat`);
  // A group without the memory controller is charged to the nearest one above it.
  const path = files.findLast((each) => counter.test(read(each)));
  // A group without a limit may be a whole login session.
  if (path === undefined || memoryLimit(read, hostBytes) === hostBytes) return () => 0;
  return () => Number(counter.exec(read(path))?.[1] ?? 0);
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
