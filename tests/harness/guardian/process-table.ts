/** Reads Linux's table of processes. On other systems, it is empty. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';

export interface ProcessStatus {
  readonly pid: number;
  readonly name: string;
  readonly parent: number;
  /** The time from the boot to the start. It distinguishes the process from a later one with the same id. */
  readonly startTicks: number;
}

/** Returns an empty text if the process has ended, or if the file is not readable. */
export function readProcessFile(pid: number, file: string): string {
  try {
    return readFileSync(`/proc/${pid}/${file}`, 'utf8');
  } catch {
    return '';
  }
}

/** Undefined if the process has ended, even if its parent has not waited for it yet. */
export function statusOf(pid: number): ProcessStatus | undefined {
  // The name in parentheses may contain anything.
  const [, name, rest = ''] = /\((.*)\) (.*)/s.exec(readProcessFile(pid, 'stat')) ?? [];
  const fields = rest.split(' ');
  if (name === undefined || fields[0] === 'Z') return undefined;
  return { pid, name, parent: Number(fields[1]), startTicks: Number(fields[19]) };
}

export function allProcesses(): ProcessStatus[] {
  const pids = existsSync('/proc') ? readdirSync('/proc').map(Number).filter(Number.isInteger) : [];
  return pids.flatMap((pid) => statusOf(pid) ?? []);
}

export function killIfRunning(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch {
    // It has ended, or it now belongs to another user.
  }
}
