import { closeSync, existsSync, fstatSync, openSync, readdirSync, readFileSync, readlinkSync, readSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { NodeFile } from './node-files.ts';

/**
 * Information from /proc about the running process of a node. A field is undefined if it is not available to this user
 * or on this system.
 */
export interface ProcessView {
  readonly pid: number;
  /** A signal such as SIGSTOP has suspended the process. */
  readonly isStopped: boolean;
  readonly openFiles: number | undefined;
  readonly openFilesMax: number | undefined;
  readonly residentBytes: number | undefined;
  readonly swappedBytes: number | undefined;
  /** The memory limit of the control group, as set by systemd or a container runtime. */
  readonly memoryMaxBytes: number | undefined;
  /** The number of processes in the control group that were killed for lack of memory. */
  readonly outOfMemoryKills: number;
}

/** Returns the process of a node. `node.pid` is missing or outdated until the node is ready. */
export function nodeProcessOf({ nodeDirectory, path }: NodeFile): ProcessView | undefined {
  const recorded = Number(read(join(nodeDirectory, 'node.pid')));
  const pid = isNode(recorded) ? recorded : processIds().find((id) => isNode(id) && usesFile(id, path));
  if (pid === undefined) return undefined;
  const group = controlGroupOf(pid);
  return {
    pid,
    isStopped: /^State:\s+T/m.test(read(`/proc/${pid}/status`) ?? ''),
    openFiles: countOf(`/proc/${pid}/fd`),
    openFilesMax: numberIn(read(`/proc/${pid}/limits`), /^Max open files\s+(\d+)/m),
    residentBytes: kibibytesIn(read(`/proc/${pid}/status`), /^VmRSS:\s+(\d+) kB/m),
    swappedBytes: kibibytesIn(read(`/proc/${pid}/status`), /^VmSwap:\s+(\d+) kB/m),
    memoryMaxBytes: numberIn(read(join(group, 'memory.max')), /^(\d+)/),
    outOfMemoryKills: numberIn(read(join(group, 'memory.events')), /^oom_kill (\d+)/m) ?? 0,
  };
}

function processIds(): number[] {
  return existsSync('/proc/self') ? readdirSync('/proc').map(Number) : [];
}

/** Another program may have reused the process ID, which only /proc reveals. */
function isNode(pid: number): boolean {
  if (!Number.isSafeInteger(pid) || pid <= 0) return false;
  if (existsSync('/proc/self'))
    return wordsOf(pid).some((word) =>
      /^(?:broker|coordinator|server|[\w-]*server-start)$|(?:broker|coordinator)\/(?:src\/)?main\./.test(word),
    );
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}

function wordsOf(pid: number): string[] {
  return read(`/proc/${pid}/cmdline`)?.split('\0') ?? [];
}

function usesFile(pid: number, path: string): boolean {
  try {
    const directory = readlinkSync(`/proc/${pid}/cwd`);
    return wordsOf(pid).some((word) => resolve(directory, word.replace(/^--config=/, '')) === resolve(path));
  } catch {
    return false;
  }
}

/** Returns the error with which the log of a node ends, if the node has exited because of one. */
export function fatalErrorOf({ logFile, nodeDirectory }: NodeFile): string | undefined {
  let file: number | undefined;
  try {
    file = openSync(logFile ?? join(nodeDirectory, 'node.log'), 'r');
    const tail = Buffer.alloc(65_536);
    const length = readSync(file, tail, 0, tail.length, Math.max(0, fstatSync(file).size - tail.length));
    const lines = tail.toString('utf8', 0, length).split('\n');
    // Every start logs the budget.
    const last = lines.findLast((line) =>
      /"msg":"(?:fatal error|unexpected error|set the file descriptor budget)"/.test(line),
    );
    // The log appends the messages of the causes, which the error usually contains already.
    return last && [...new Set(JSON.parse(last).err?.message.split(': '))].join(': ');
  } catch {
    return undefined;
  } finally {
    if (file !== undefined) closeSync(file);
  }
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
