import { spawnSync } from 'node:child_process';

/** Runs a program and returns its output. If the program fails, throws an error with the beginning of the output. */
export function run(program: string, args: readonly string[], cwd: string, env = process.env): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, {
    cwd,
    env,
    encoding: 'utf8',
    maxBuffer: 2 ** 28,
  });
  if (error !== undefined) throw new ReleaseError(`cannot run ${program}: ${error.message}`);
  if (status !== 0) {
    const reason = `${stderr}${stdout}`.trim().split('\n').slice(0, 8).join('\n');
    throw new ReleaseError(`${[program, ...args.slice(0, 2)].join(' ')} failed:\n${reason}`);
  }
  return stdout;
}

/** A failure that the message explains; it is printed without a stack. */
export class ReleaseError extends Error {}

export async function runMain(main: () => void | Promise<void>): Promise<void> {
  try {
    await main();
  } catch (error) {
    // The message of a system error, such as a full disk, already names the cause.
    if (!(error instanceof ReleaseError || (error instanceof Error && 'syscall' in error))) throw error;
    console.error(error.message);
    process.exitCode = 1;
  }
}
