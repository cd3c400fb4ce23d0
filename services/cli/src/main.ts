import { closest } from '@naru/config';
import { fullVersion } from '@naru/observability/version';
import { CommandError } from './command.ts';
import { commands } from './command-table.ts';
import { formatHelp, UsageError } from './flags.ts';

/** The reader of the output has closed the pipe. */
let isOutputClosed = false;

async function main(argv: readonly string[]): Promise<number> {
  const [name, ...rest] = argv;
  if (name === undefined) {
    process.stderr.write(overview());
    return 1;
  }
  if (name === '--help' || name === 'help') {
    process.stdout.write(overview());
    return 0;
  }
  if (name === '--version') {
    process.stdout.write(`${fullVersion}\n`);
    return 0;
  }
  const entry = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (entry === undefined) {
    const suggestion = closest(name, Object.keys(commands));
    return fail(
      `unknown command '${name}'${suggestion === undefined ? '' : `; did you mean '${suggestion}'?`} (naru --help lists the commands)`,
    );
  }
  const { command } = await entry.load();
  if (rest.includes('--help') && !command.isPassedThrough) {
    process.stdout.write(formatHelp(command.usage, command.summary, command.flags));
    return 0;
  }
  if (rest.includes('--version')) {
    process.stdout.write(`${fullVersion}\n`);
    return 0;
  }
  try {
    return await command.run(rest);
  } catch (error) {
    if (isOutputClosed) return 0;
    if (error instanceof UsageError) return fail(`${error.message} (naru ${name} --help shows the flags)`);
    return fail(oneLine(error));
  }
}

function overview(): string {
  const width = Math.max(...Object.keys(commands).map((name) => name.length)) + 2;
  const rows = Object.entries(commands).map(([name, { summary }]) => `  ${name.padEnd(width)}${summary}`);
  return `Naru: a replicated commit log with Kafka's semantics.\n\nUsage: naru <command> [flags]\n\n${rows.join('\n')}\n\nnaru <command> --help shows the flags of a command.\n`;
}

/** The message to print for an error. With NARU_DEBUG set it includes the stack. */
function oneLine(error: unknown): string {
  if (process.env.NARU_DEBUG !== undefined && error instanceof Error) return error.stack ?? error.message;
  // These messages may have several lines: a ConfigError has one for each invalid setting.
  if (error instanceof CommandError || (error instanceof Error && error.name === 'ConfigError')) return error.message;
  const message = error instanceof Error ? error.message : String(error);
  return message.split('\n')[0] as string;
}

function fail(message: string): number {
  process.stderr.write(`${message}\n`);
  return 1;
}

// `naru console-consumer | head` closes the pipe: that is a normal end, not a failure. A command with a SIGINT handler
// shuts down as with Ctrl-C: it leaves its group and sends the records in flight.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (isOutputClosed) return;
  // The nodes of a local cluster stop when this process exits, so the process must not exit because its output is on a
  // full disk.
  if (error.code !== 'EPIPE' && process.argv[2] === 'cluster' && process.argv[3] === 'start') return;
  if (error.code !== 'EPIPE') process.exit(1);
  isOutputClosed = true;
  if (!process.emit('SIGINT')) process.exit(0);
});
// Without a reader of standard error the failure cannot be reported.
process.stderr.on('error', () => {});

process.exitCode = await main(process.argv.slice(2));
