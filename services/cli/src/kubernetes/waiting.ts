import { CommandError } from '../command.ts';
import { type Trouble, waitWhile } from '../waiting.ts';
import type { Again } from './advice.ts';
import { asKubectlError, isForbidden, type Kubectl } from './kubectl.ts';

/** The namespace on which a command works, and how long the command waits for one step. */
export interface Target {
  readonly kubectl: Kubectl;
  readonly timeoutMs: number;
  readonly again: Again;
}

export function report(line: string): void {
  process.stdout.write(`${line}\n`);
}

/** Repeats `attempt` while it returns a reason to wait. An outage of the API server is such a reason. */
export function waitUntil({ timeoutMs }: Target, attempt: () => Promise<Trouble | string | undefined>): Promise<void> {
  return waitWhile(timeoutMs, async () => {
    const result = await attempt().catch((error: unknown) => asKubectlError(error).message);
    const trouble = typeof result === 'string' ? { text: result } : result;
    if (trouble === undefined) return undefined;
    const { text, toleratedAfterMs } = trouble;
    if (isForbidden(text) && toleratedAfterMs === undefined) throw new CommandError(text);
    if (isForbidden(text)) return { text, toleratedAfterMs: 0 };
    // The next attempt reads the object again that has changed meanwhile.
    return text.includes('(Conflict)') ? { text: '', failure: text } : trouble;
  });
}
