import { readFileSync } from 'node:fs';
import { totalmem } from 'node:os';

const version2 = /^0::(.*)$/m;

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
  const groups = read('/proc/self/cgroup');
  const version1 = /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m.exec(groups)?.[1];
  const limits = pathsTo(version1 ?? version2.exec(groups)?.[1]).map((path) => {
    if (version1 === undefined) return read(`/sys/fs/cgroup${path}/memory.max`);
    return /^hierarchical_memory_limit (\d+)/m.exec(read(`/sys/fs/cgroup/memory${path}/memory.stat`))?.[1];
  });
  return Math.min(hostBytes, ...limits.map(Number).filter((bytes) => bytes > 0));
}

/** Returns a meter for the socket buffers that count against a container's limit, which they do only in version 2. */
export function socketMeter(read = readSystemFile, hostBytes = totalmem()): () => number {
  const counter = /^sock (\d+)/m;
  // A group without the memory controller is charged to the nearest one above it.
  const path = pathsTo(version2.exec(read('/proc/self/cgroup'))?.[1])
    .map((group) => `/sys/fs/cgroup${group}/memory.stat`)
    .findLast((each) => counter.test(read(each)));
  // A group without a limit may be a whole login session.
  if (path === undefined || memoryLimit(read, hostBytes) === hostBytes) return () => 0;
  return () => Number(counter.exec(read(path))?.[1] ?? 0);
}

/** Begins at the root, where a container may see its own group, although the path is that of the host. */
function pathsTo(group = ''): string[] {
  return group.split('/').map((_, i, names) => names.slice(0, i + 1).join('/'));
}
