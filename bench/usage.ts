// What server processes use, read from /proc. On systems without /proc, the results are NaN.
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';

/** The user and system time of all threads of the processes. The kernel reports hundredths of a second. */
export function cpuSecondsOf(pids: readonly number[]): number {
  return sum(pids, (pid) => secondsIn(read(pid, 'stat')));
}

/** The CPU time of the event loops. It is NaN for JVMs, whose main threads serve no requests. */
export function mainThreadSecondsOf(pids: readonly number[]): number {
  return sum(pids, (pid) => (read(pid, 'comm') === 'java\n' ? Number.NaN : secondsIn(read(pid, `task/${pid}/stat`))));
}

/** The CPU time of the JIT compilers' threads. It is NaN unless all processes are JVMs. */
export function compilerSecondsOf(pids: readonly number[]): number {
  return sum(pids, (pid) => {
    if (read(pid, 'comm') !== 'java\n') return Number.NaN;
    return sum(readdirSync(`/proc/${pid}/task`).map(Number), (thread) => {
      const stat = read(pid, `task/${thread}/stat`);
      return stat.includes('CompilerThre') ? secondsIn(stat) : 0;
    });
  });
}

/** The CPU time of the descendants that have exited and were waited for. */
export function exitedChildrenSeconds(pid: number): number {
  return secondsIn(read(pid, 'stat'), 13);
}

function secondsIn(stat: string, userField = 11): number {
  const fields = stat.split(') ').at(-1)?.split(' ') ?? [];
  return (Number(fields[userField]) + Number(fields[userField + 1])) / 100;
}

/** The write requests that the block device of a directory has completed, for all processes. */
export function deviceWritesOf(directory: string): number {
  const { dev } = statSync(directory);
  const [major, minor] = [(dev >> 8) & 0xfff, (dev & 0xff) | ((dev >> 12) & 0xfff00)];
  try {
    return Number(readFileSync(`/sys/dev/block/${major}:${minor}/stat`, 'utf8').trim().split(/ +/)[4]);
  } catch {
    return Number.NaN;
  }
}

/** The resident memory varies by this factor with the moments of garbage collection. */
export const memoryTolerance = 1.1;

export function residentMebibytesOf(pid: number): number {
  return Number(/^VmRSS:\s+(\d+) kB/m.exec(read(pid, 'status'))?.[1]) / 1_024;
}

export function peakMebibytesOf(pid: number): number {
  return Number(/^VmHWM:\s+(\d+) kB/m.exec(read(pid, 'status'))?.[1]) / 1_024;
}

export function resetPeakMemory(pids: readonly number[]): void {
  if (process.platform === 'linux') for (const pid of pids) writeFileSync(`/proc/${pid}/clear_refs`, '5');
}

/** Counts files and connections. */
export function bytesReadBy(pid: number): number {
  return Number(/^rchar: (\d+)/m.exec(read(pid, 'io'))?.[1]);
}

/** The system calls with which the processes have read and written files and connections. */
export function readsAndWritesOf(pids: readonly number[]): number {
  return sum(pids, (pid) => {
    const [, reads, writes] = /^syscr: (\d+)\nsyscw: (\d+)/m.exec(read(pid, 'io')) ?? [];
    return Number(reads) + Number(writes);
  });
}

/** Counts files and connections. */
export function openFilesOf(pid: number): number {
  try {
    return readdirSync(`/proc/${pid}/fd`).length;
  } catch {
    return Number.NaN;
  }
}

export function openFilesLimitOf(pid: number): number {
  return Number(/^Max open files\s+(\d+)/m.exec(read(pid, 'limits'))?.[1]);
}

export interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
}

/** Measures the duration of `work`, and the CPU time that the processes use meanwhile. */
export async function costOf(pids: readonly number[], work: () => Promise<unknown>): Promise<Cost> {
  const [before, startedAtMs] = [cpuSecondsOf(pids), performance.now()];
  await work();
  return { seconds: (performance.now() - startedAtMs) / 1_000, cpuSeconds: cpuSecondsOf(pids) - before };
}

function sum(pids: readonly number[], valueFor: (pid: number) => number): number {
  return pids.reduce((total, pid) => total + valueFor(pid), 0);
}

function read(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}
