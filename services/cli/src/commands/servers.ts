import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { readProperties } from '@naru/config';
import { type Command, CommandError } from '../command.ts';
import { keyValues, parseFlags, remark, UsageError } from '../flags.ts';
import { installation } from '../installation.ts';
import { readBytes, readTextFile } from '../text-file.ts';
import * as node from './node.ts';

export const startFlags = {
  daemon: { kind: 'switch', doc: 'Run in the background, with the output in node.out' },
  override: { kind: 'words', value: 'key=value', doc: 'Settings that override the file' },
  'ignore-kafka-variables': { kind: 'switch', doc: 'Do not read settings from KAFKA_* variables' },
  supervised: { kind: 'switch', doc: 'Stop when standard input closes', compatibility: 'former' },
  name: { kind: 'value', value: 'name', doc: 'The output is in node.out', compatibility: 'ignored' },
  loggc: { kind: 'switch', doc: 'There is no Java garbage collector', compatibility: 'ignored' },
} as const;

interface Start {
  readonly file: string;
  /** The files after the first. */
  readonly further: readonly string[];
  readonly isDaemon: boolean;
  /** Further arguments of the node. */
  readonly passed: readonly string[];
  readonly overrides: Readonly<Record<string, string>>;
}

/** Parses the arguments of `kafka-server-start.sh` and `zookeeper-server-start.sh`. */
export function startOf(argv: readonly string[], example: string, filesMax = 1): Start {
  // `--key=value` is short for `--override key=value`, as with `naru broker`.
  const words = argv.flatMap((word) =>
    /^--(?!override=|name=)[^=]+=/.test(word) ? ['--override', word.slice(2)] : word,
  );
  const { values, positional } = parseFlags(startFlags, words, filesMax);
  const [file, ...further] = positional;
  const examples = join(installation(), 'config');
  if (file === undefined) throw new UsageError(`the properties file is missing, such as ${join(examples, example)}`);
  if (!existsSync(file)) {
    const similar = existsSync(join(examples, basename(file))) ? basename(file) : example;
    throw new CommandError(`cannot read ${file}: it does not exist; ${join(examples, similar)} is an example`);
  }
  const passed = (['supervised', 'ignore-kafka-variables'] as const).flatMap((flag) =>
    values[flag] ? `--${flag}` : [],
  );
  return { file, further, passed, isDaemon: values.daemon, overrides: keyValues('override', values.override) };
}

export function overrideArguments(settings: Readonly<Record<string, string>>): string[] {
  return Object.entries(settings).flatMap(([key, value]) => ['--override', `${key}=${value}`]);
}

const background = () => import('../local-cluster/background.ts');

const runBroker = node.nodeCommand('broker', node.loadBroker);

/** `start` and `stop` are `kafka-server-start.sh` and `kafka-server-stop.sh`. */
export const brokerCommand: Command = {
  ...runBroker,
  summary: 'Starts or stops one broker.',
  usage: `kafka-server-start.sh [-daemon] FILE [--override key=value …]
       kafka-server-stop.sh [FILE] [--node-id <id>]
       naru broker --help     lists the settings`,
  flags: startFlags,
  actions: ['start', 'stop'],
  run: async (argv) => {
    const [action, ...rest] = argv;
    if (action === 'stop') return (await background()).stopNodes('broker', rest);
    if (action === '--daemon') return (await background()).startInBackground(rest);
    if (action !== 'start') return runBroker.run(argv);
    const { file, isDaemon, overrides, passed } = startOf(rest, 'server.properties');
    const start = ['--config', file, ...overrideArguments(overrides), ...passed];
    return isDaemon ? (await background()).startInBackground(start) : runBroker.run(start);
  },
};

/** `start` and `stop` are `zookeeper-server-start.sh` and `zookeeper-server-stop.sh`. */
export const coordinatorCommand: Command = {
  ...node.coordinatorCommand,
  summary: 'Starts or stops one coordinator, with the properties file of ZooKeeper or of a coordinator.',
  usage: `zookeeper-server-start.sh [-daemon] FILE [--override key=value …]
       zookeeper-server-stop.sh [FILE]
       naru coordinator --help     lists the settings`,
  flags: startFlags,
  actions: ['start', 'stop', ...node.quorumActions],
  run: async (argv) => {
    const [action, ...rest] = argv;
    if (action === 'stop') return (await background()).stopNodes('coordinator', rest);
    if (action !== 'start') return node.coordinatorCommand.run(argv);
    return startCoordinator(startOf(rest, 'zookeeper.properties'));
  },
};

async function startCoordinator({ file, isDaemon, overrides, passed }: Start): Promise<number> {
  const { fromZooKeeper, isZooKeeperFile } = await import('../zookeeper-settings.ts');
  const properties = readProperties(readBytes(file));
  const given = { ...properties.values, ...overrides };
  const read = (path: string): string | undefined => (existsSync(path) ? readTextFile(path) : undefined);
  const translated = isZooKeeperFile(given) ? fromZooKeeper(given, read) : undefined;
  if (isDaemon) {
    const start = ['start', file, ...overrideArguments(overrides)];
    return (await background()).startCoordinatorInBackground(translated?.settings ?? given, start);
  }
  if (translated === undefined)
    return node.coordinatorCommand.run(['--config', file, ...overrideArguments(overrides), ...passed]);
  for (const line of [...properties.remarks, ...translated.remarks]) remark(`coordinator: ${line}`);
  return node.coordinatorCommand.run([...overrideArguments(translated.settings), ...passed]);
}
