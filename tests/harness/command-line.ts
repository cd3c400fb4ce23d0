import { type ParseArgsOptionsConfig, parseArgs } from 'node:util';
import { guardRun } from './guardian/run.ts';

/** Invalid arguments. `message` names the problem and the valid values. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
}

export type Values<T extends ParseArgsOptionsConfig> = ReturnType<typeof parseArgs<{ options: T }>>['values'];

/** Parses the options of a test program. Throws a UsageError if they are invalid. */
export function parseOptions<const T extends ParseArgsOptionsConfig>(argv: readonly string[], options: T): Values<T> {
  return parseCommand(argv, options, false).values;
}

/** Like `parseOptions`, for a program that also has operands. */
export function parseCommand<const T extends ParseArgsOptionsConfig>(
  argv: readonly string[],
  options: T,
  allowPositionals = true,
): { values: Values<T>; positionals: string[] } {
  try {
    return parseArgs({ args: [...argv], options, allowPositionals });
  } catch (error) {
    throw new UsageError((error as Error).message.replaceAll('\n', ' '));
  }
}

/** Parses a whole number that is at least `least`. */
export function wholeNumber(option: string, text: string, least = 1): number {
  const number = Number(text);
  if (!/^\d+$/.test(text) || number < least || !Number.isSafeInteger(number)) {
    throw new UsageError(`--${option} is a whole number from ${least} on, not '${text}'`);
  }
  return number;
}

/** Parses a number greater than 0. */
export function positiveNumber(option: string, text: string): number {
  const number = Number(text);
  if (text.trim() === '' || !Number.isFinite(number) || number <= 0) {
    throw new UsageError(`--${option} is a number above 0, not '${text}'`);
  }
  return number;
}

/** Throws a UsageError if one of `options` is given together with another that excludes it. */
export function refuseTogether(values: object, options: readonly string[], why: string): void {
  const given = options.filter((option) => ![undefined, false].includes((values as Record<string, never>)[option]));
  if (given.length > 0) throw new UsageError(`${given.map((option) => `--${option}`).join(', ')}: ${why}`);
}

/** Runs `main` under a guardian. Exits with the status that it returns, or with 2 and a message after a UsageError. */
export async function runCommand(main: () => Promise<number> | number): Promise<never> {
  guardRun();
  try {
    const status = await main();
    // Output that a pipe has not accepted yet would be lost.
    await new Promise((resolve) => process.stdout.write('', resolve));
    process.exit(status);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    console.error(`${error.message}\n--help lists the options`);
    process.exit(2);
  }
}

/**
 * Returns a signal that is aborted by the first Ctrl-C or SIGTERM, or when the output is closed (`| head`). The program
 * then stops its work, cleans up and prints a summary. A second Ctrl-C terminates the process immediately.
 */
export function interruption(): AbortSignal {
  const controller = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => controller.abort(signal));
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error;
    controller.abort('the output was closed');
  });
  return controller.signal;
}

/** Exit status of an interrupted program. */
export const interruptedStatus = 130;

/** The items that the value of `--shard`, such as `2/4`, selects. Throws a UsageError if there are none. */
export function inShard<Item>(items: readonly Item[], text = '1/1'): Item[] {
  const [number = 0, count = 0] = /^\d+\/\d+$/.test(text) ? text.split('/').map(Number) : [];
  if (number < 1 || number > count) throw new UsageError(`--shard is N/COUNT with N from 1 to COUNT, not '${text}'`);
  if (number > items.length) throw new UsageError(`--shard ${text} is empty; use at most ${items.length} shards`);
  return items.filter((_, index) => index % count === number - 1);
}
