import { existsSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Command, CommandError } from '../command.ts';
import { type FlagValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { defaultDataDirectory } from '../local-cluster/layout.ts';
import { jsonText, readableText } from '../logs/line-text.ts';
import { LogFile } from '../logs/log-file.ts';
import { type Level, type LogLine, levels } from '../logs/log-line.ts';
import { type LogPath, logPathsAt } from '../logs/log-paths.ts';
import { isWanted, type LogFilter, mergedLines, seekLast } from '../logs/merged-logs.ts';
import { pipedLines } from '../logs/piped-lines.ts';
import { sinceMs } from '../logs/since.ts';
import { Output } from '../output.ts';

const flags = {
  follow: { kind: 'switch', doc: 'Also print lines that are written from now on, until Ctrl-C; also -f' },
  since: { kind: 'value', value: 'time', doc: 'Only lines of the last 30s, 10m, 2h or 1d, or since a time as printed' },
  level: { kind: 'value', value: 'level', default: 'debug', doc: `The lowest level: ${levels.join(', ')}` },
  lines: {
    kind: 'value',
    value: 'count',
    doc: "The last lines of all nodes together, or 'all' (default: 100, with --since all)",
  },
  json: { kind: 'switch', doc: 'Print JSON lines, for example for jq' },
  'data-dir': {
    kind: 'value',
    value: 'directory',
    default: defaultDataDirectory,
    doc: 'Directory of the local cluster, if no files or folders are given',
  },
} as const;

type Values = FlagValues<typeof flags>;

const defaultLines = 100;
/** How often files are checked for new lines, milliseconds. */
const followIntervalMs = 250;
const flushLines = 500;

export const command: Command<typeof flags> = {
  name: 'logs',
  summary: 'Prints the logs of several nodes, merged by time.',
  usage: `naru logs [<node> …] [--follow] [--since 10m] [--level warn]     the local cluster; <node> is for example broker-2
       naru logs <file or folder> … [<node> …]                      logs of other hosts
       kubectl logs <pod> | naru logs -                             standard input`,
  flags,
  run: async (argv) => {
    const words = argv.map((word) => (word === '-f' ? '--follow' : word));
    const { values, positional } = parseFlags(flags, words, Number.POSITIVE_INFINITY);
    const nodes = positional.filter(isNodeName);
    const places = positional.filter((word) => !isNodeName(word));
    const filter = { nodes: new Set(nodes), level: levelOf(values.level), sinceMs: sinceMs(values.since, Date.now()) };
    if (places.includes('-')) return printPiped(places, values, filter);
    const paths = places.length > 0 ? places.flatMap(logPathsAt) : localPaths(values['data-dir'], nodes);
    if (paths.length === 0) throw new CommandError(`no log files in ${places.join(', ')}`);
    return printFiles(paths, values, filter);
  },
};

function isNodeName(word: string): boolean {
  return /^(broker|coordinator)-\d+$/.test(word);
}

function levelOf(text: string): Level {
  const level = levels.find((candidate) => candidate === text);
  if (level === undefined) throw new UsageError(`--level must be ${levels.join(', ')}, not '${text}'`);
  return level;
}

function localPaths(dataDirectory: string, nodes: readonly string[]): LogPath[] {
  const all = existsSync(dataDirectory) ? logPathsAt(dataDirectory) : [];
  if (all.length === 0) {
    throw new CommandError(
      `no logs in ${dataDirectory}; start a cluster with: naru cluster start, or name the files or folders of the logs`,
    );
  }
  const missing = nodes.find((node) => !all.some((path) => path.node === node));
  if (missing !== undefined)
    throw new CommandError(
      `no log of ${missing} in ${dataDirectory}; there are ${all.map(({ node }) => node).join(', ')}`,
    );
  return nodes.length === 0 ? all : all.filter(({ node }) => nodes.includes(node));
}

async function printFiles(paths: readonly LogPath[], values: Values, filter: LogFilter): Promise<number> {
  const count = lineCount(values);
  const files = paths.map(({ path, node }) => new LogFile(path, node));
  const print = printer(values, Math.max(...paths.map(({ node }) => node.length)));
  const skipped = seekLast(files, filter, count, !values.follow);
  if (skipped > 0 && values.lines === undefined)
    process.stderr.write(`the last ${count} lines; --lines all prints all\n`);
  await print(mergedLines(files, filter, !values.follow), skipped);
  while (values.follow) {
    await sleep(followIntervalMs);
    // The sizes of all files are read before any lines, so that lines written at about the same time are merged in
    // timestamp order.
    const left = files.flatMap((file) => file.extend());
    await print(left.filter((line) => isWanted(line, filter)));
    await print(mergedLines(files, filter, false));
  }
  return 0;
}

function lineCount({ lines, since }: Values): number {
  if (lines === 'all' || (lines === undefined && since !== undefined)) return Number.POSITIVE_INFINITY;
  return lines === undefined ? defaultLines : wholeNumber('lines', lines, 0);
}

async function printPiped(places: readonly string[], values: Values, filter: LogFilter): Promise<number> {
  if (places.length > 1) throw new UsageError("'-' cannot be combined with files");
  if (values.lines !== undefined) throw new UsageError('--lines does not apply to standard input; use: | tail -n 50');
  const print = printer(values, 'coordinator-1'.length);
  for await (const lines of pipedLines(process.stdin)) await print(lines.filter((line) => isWanted(line, filter)));
  return 0;
}

type Print = (lines: Iterable<LogLine>, skipped?: number) => Promise<void>;

function printer({ json }: Values, nodeWidth: number): Print {
  const output = new Output(process.stdout);
  return async (lines, skipped = 0) => {
    let count = 0;
    for (const line of lines) {
      if (count++ < skipped) continue;
      output.write(json ? jsonText(line) : readableText(line, nodeWidth));
      if (count % flushLines === 0) await output.flush();
    }
    await output.flush();
  };
}
