import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * Information from /proc about the running process of a node. A field is undefined if it is not available to this user
 * or on this system.
 */
export interface ProcessView {
  readonly pid: number;
  readonly openFiles: number | undefined;
  readonly openFilesMax: number | undefined;
  readonly residentBytes: number | undefined;
  readonly swappedBytes: number | undefined;
  /** The memory limit of the control group, as set by systemd or a container runtime. */
  readonly memoryMaxBytes: number | undefined;
  /** The number of processes in the control group that were killed for lack of memory. */
  readonly outOfMemoryKills: number;
}

/**
 * Returns the process that `node.pid` names, if it is still running. Another program may have reused the process ID.
 */
export function nodeProcessIn(directory: string, kind: 'broker' | 'coordinator'): ProcessView | undefined {
  const pid = Number(read(join(directory, 'node.pid')) ?? Number.NaN);
  if (!Number.isSafeInteger(pid) || pid <= 0) return undefined;
  const words = read(`/proc/${pid}/cmdline`)?.split('\0') ?? [];
  if (!words.some((word) => word.includes(kind))) return undefined;
  const group = controlGroupOf(pid);
  return {
    pid,
    openFiles: countOf(`/proc/${pid}/fd`),
    openFilesMax: numberIn(read(`/proc/${pid}/limits`), /^Max open files\s+(\d+)/m),
    residentBytes: kibibytesIn(read(`/proc/${pid}/status`), /^VmRSS:\s+(\d+) kB/m),
    swappedBytes: kibibytesIn(read(`/proc/${pid}/status`), /^VmSwap:\s+(\d+) kB/m),
    memoryMaxBytes: numberIn(read(join(group, 'memory.max')), /^(\d+)/),
    outOfMemoryKills: numberIn(read(join(group, 'memory.events')), /^oom_kill (\d+)/m) ?? 0,
  };
}

function controlGroupOf(pid: number): string {
  const path = /^0::(.*)$/m.exec(read(`/proc/${pid}/cgroup`) ?? '')?.[1] ?? '/';
  return join('/sys/fs/cgroup', path);
}

function read(path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

function countOf(directory: string): number | undefined {
  try {
    return readdirSync(directory).length;
  } catch {
    return undefined;
  }
}

function numberIn(text: string | undefined, pattern: RegExp): number | undefined {
  const found = pattern.exec(text ?? '')?.[1];
  return found === undefined ? undefined : Number(found);
}

function kibibytesIn(text: string | undefined, pattern: RegExp): number | undefined {
  const found = numberIn(text, pattern);
  return found === undefined ? undefined : found * 1_024;
}
