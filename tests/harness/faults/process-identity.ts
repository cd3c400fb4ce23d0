import { readFileSync } from 'node:fs';

/**
 * `PID.START`, with the start time in ticks since boot, so that a later process with the same pid has another identity.
 * Undefined if there is no such process.
 */
export function processIdentity(pid: number | string): string | undefined {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    // The name in parentheses may contain anything. The start time is the twentieth field after it.
    return `${pid}.${stat.slice(stat.lastIndexOf(')') + 2).split(' ')[19]}`;
  } catch {
    return undefined;
  }
}

/** Whether the process with this identity is still running. */
export function isAlive(identity: string): boolean {
  return processIdentity(identity.split('.')[0] as string) === identity;
}
