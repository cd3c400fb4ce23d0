import { setTimeout as sleep } from 'node:timers/promises';
import { CommandError } from './command.ts';
import { remark } from './flags.ts';

/** A reason to wait. With `toleratedAfterMs`, the wait ends with a warning after that time, or at the time limit. */
export interface Trouble {
  readonly text: string;
  readonly toleratedAfterMs?: number;
  /** The message at the time limit, if `text` does not suffice. */
  readonly failure?: string;
}

/** How long a command waits for something without which its work is still done. */
export const graceMs = 120_000;
const pollMs = 2_000;

/** Repeats `attempt` while it returns a reason to wait. An empty reason is not printed. */
export async function waitWhile(timeoutMs: number, attempt: () => Promise<Trouble | undefined>): Promise<void> {
  const startMs = performance.now();
  for (let shown: string | undefined; ; await sleep(pollMs)) {
    const trouble = await attempt();
    if (trouble === undefined) return;
    const { text, toleratedAfterMs, failure = text } = trouble;
    const waitedMs = performance.now() - startMs;
    if (toleratedAfterMs !== undefined && waitedMs >= Math.min(toleratedAfterMs, timeoutMs))
      return remark(`WARNING: ${text}`);
    if (waitedMs > timeoutMs) throw new CommandError(`timed out after ${timeoutMs / 1000} s: ${failure}`);
    if (text === '' || text === shown) continue;
    remark(`waiting: ${text}`);
    shown = text;
  }
}
