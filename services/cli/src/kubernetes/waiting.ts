import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../command.ts';
import { remark } from '../flags.ts';
import type { Again } from './advice.ts';
import { asKubectlError, isForbidden, type Kubectl } from './kubectl.ts';

/** The namespace on which a command works, and how long the command waits for one step. */
export interface Target {
  readonly kubectl: Kubectl;
  readonly timeoutMs: number;
  readonly again: Again;
}

/** A reason to wait. With `toleratedAfterMs`, the wait ends with a warning after that time, or at the time limit. */
export interface Trouble {
  readonly text: string;
  readonly toleratedAfterMs?: number;
}

/** How long a command waits for something without which its work is still done. */
export const graceMs = 120_000;
const pollMs = 2_000;

export function report(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Repeats `attempt` while it returns a reason to wait. An outage of the API server is such a reason. */
export async function waitUntil(
  { timeoutMs }: Target,
  attempt: () => Promise<Trouble | string | undefined>,
): Promise<void> {
  const startMs = performance.now();
  for (let shown: string | undefined; ; await sleep(pollMs)) {
    const trouble = await attempt().catch((error: unknown) => asKubectlError(error).message);
    if (trouble === undefined) return;
    const { text: reason, toleratedAfterMs }: Trouble = typeof trouble === 'string' ? { text: trouble } : trouble;
    const waitedMs = performance.now() - startMs;
    if (toleratedAfterMs !== undefined && waitedMs >= Math.min(toleratedAfterMs, timeoutMs))
      return remark(`WARNING: ${reason}`);
    if (isForbidden(reason)) throw new CommandError(reason);
    if (waitedMs > timeoutMs) throw new CommandError(`timed out after ${timeoutMs / 1000} s: ${reason}`);
    // The next attempt reads the object again that has changed meanwhile.
    if (reason.includes('(Conflict)')) continue;
    if (reason !== shown) remark(`waiting: ${reason}`);
    shown = reason;
  }
}
