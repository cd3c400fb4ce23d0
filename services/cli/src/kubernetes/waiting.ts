import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from '../command.ts';
import { remark } from '../flags.ts';
import type { Again } from './advice.ts';
import { asKubectlError, type Kubectl } from './kubectl.ts';

/** The namespace on which a command works, and how long the command waits for one step. */
export interface Target {
  readonly kubectl: Kubectl;
  readonly timeoutMs: number;
  readonly again: Again;
}

const pollMs = 2_000;

export function report(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Repeats `attempt` while it returns a reason to wait. An outage of the API server is such a reason. */
export async function waitUntil({ timeoutMs }: Target, attempt: () => Promise<string | undefined>): Promise<void> {
  const endMs = performance.now() + timeoutMs;
  for (let shown: string | undefined; ; await sleep(pollMs)) {
    const reason = await attempt().catch((error: unknown) => asKubectlError(error).message);
    if (reason === undefined) return;
    if (reason.includes('(Forbidden)')) throw new CommandError(reason);
    if (performance.now() > endMs) throw new CommandError(`timed out after ${timeoutMs / 1000} s: ${reason}`);
    // The next attempt reads the object again that has changed meanwhile.
    if (reason.includes('(Conflict)')) continue;
    if (reason !== shown) remark(`waiting: ${reason}`);
    shown = reason;
  }
}
