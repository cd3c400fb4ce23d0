import { closest } from '@naru/config';
import { fullVersion } from '@naru/observability/version';
import { type Command, CommandError, Redirection } from './command.ts';
import { commands, tools } from './command-table.ts';
import { formatHelp, InformationRequest, UnknownFlagError, UsageError } from './flags.ts';

/** The reader of the output has closed the pipe. */
let isOutputClosed = false;

async function main(argv: readonly string[]): Promise<number> {
  const [typed, ...rest] = argv;
  if (typed === undefined) {
    process.stderr.write(overview());
    return 1;
  }
  if (['help', '--help', '-help', '-h'].includes(typed)) {
    if (rest[0] === undefined || rest[0].startsWith('-')) return print(overview());
    return main([...rest, '--help']);
  }
  if (['version', '--version', '-version'].includes(typed)) return print(`${fullVersion}\n`);
  const tool = typed.replace(/\.sh$/, '');
  const [name = '', ...action] = Object.hasOwn(tools, tool) ? (tools[tool] as string).split(' ') : [typed];
  const entry = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (entry === undefined) {
    const suggestion = closest(tool, [...Object.keys(commands), ...Object.keys(tools)]);
    return fail(
      `unknown command '${name}'${suggestion === undefined ? '' : `; did you mean '${suggestion}'?`} (naru --help lists the commands)`,
    );
  }
  return run(name, (await entry.load()).command, [...action, ...rest]);
}

async function run(name: string, command: Command, argv: readonly string[]): Promise<number> {
  const help = (): number => print(formatHelp(command.usage, command.summary, command.flags));
  if (argv.includes('--help') && !command.isPassedThrough) return help();
  if (argv.includes('--version')) return print(`${fullVersion}\n`);
  try {
    return await command.run(argv);
  } catch (error) {
    if (isOutputClosed) return 0;
    if (error instanceof Redirection) return main(error.argv);
    if (error instanceof InformationRequest) return error.subject === 'help' ? help() : print(`${fullVersion}\n`);
    if (!(error instanceof UsageError)) return fail(oneLine(error));
    const owners = error instanceof UnknownFlagError ? await toolsWithFlag(error.flag) : [];
    const hint = owners.length === 0 || owners.length > 2 ? '' : `; it is a flag of ${owners.join(' and ')}`;
    return fail(`${error.message}${hint} (naru ${name} --help shows the flags)`);
  }
}

/** Finds the intended tool of a command line that was copied with the name of another tool. */
async function toolsWithFlag(flag: string): Promise<string[]> {
  const owners: string[] = [];
  for (const [tool, name] of Object.entries(tools)) {
    const flags = (await commands[name]?.load())?.command.flags ?? {};
    if (Object.hasOwn(flags, flag) && flags[flag]?.compatibility === undefined) owners.push(`${tool}.sh`);
  }
  return owners;
}

function print(text: string): number {
  process.stdout.write(text);
  return 0;
}

function overview(): string {
  const width = Math.max(...Object.keys(commands).map((name) => name.length)) + 2;
  const rows = Object.entries(commands).map(([name, { summary }]) => `  ${name.padEnd(width)}${summary}`);
  return `Naru: a replicated commit log with Kafka's semantics.\n\nUsage: naru <command> [flags]\n\n${rows.join('\n')}\n\nnaru help <command> shows the flags of a command.\n`;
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
