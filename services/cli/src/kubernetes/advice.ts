// A message ends with the commands that it advises, each on an indented line that can be pasted into a shell.
import { quoted } from '@naru/observability';
import type { Kubectl } from './kubectl.ts';

function shellLine(words: readonly string[]): string {
  return words.map(quoted).join(' ');
}

/** Commands name the context, because the user may have switched to another cluster meanwhile. */
export function kubectlCommand({ scope }: Kubectl, ...words: readonly string[]): string {
  return `\n  ${shellLine(['kubectl', ...scope, ...words])}`;
}

export function naruCommand({ scope }: Kubectl, ...words: readonly string[]): string {
  return `\n  ${shellLine(['naru', 'kubernetes', ...scope, ...words])}`;
}

export type FlagChanges = Readonly<Record<string, string | boolean | readonly string[] | undefined>>;

/** Returns the running command as advice, with some flags changed. */
export type Again = (changes?: FlagChanges) => string;

export function againWith(kubectl: Kubectl, words: readonly string[], flags: FlagChanges): Again {
  return (changes) => {
    const options = Object.entries({ ...flags, ...changes }).flatMap(([name, value = false]) =>
      [value].flat().flatMap((each) => (each === false ? [] : each === true ? `--${name}` : `--${name}=${each}`)),
    );
    return naruCommand(kubectl, ...words, ...options);
  };
}

/** Prints `advice` if a signal ends the process during `work`. */
export async function whileInterruptible(
  kubectl: Kubectl,
  advice: () => string,
  work: () => Promise<void>,
): Promise<void> {
  const end = (signal: NodeJS.Signals = 'SIGINT'): void => {
    kubectl.abort();
    // A shell continues its script unless the signal itself has ended the command.
    process.stderr.write(`Interrupted. ${advice()}\n`, () => process.kill(process.pid, signal));
  };
  process.once('SIGINT', end).once('SIGTERM', end);
  await work().finally(() => process.off('SIGINT', end).off('SIGTERM', end));
}
