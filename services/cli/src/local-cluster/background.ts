import { execFileSync, spawn } from 'node:child_process';
import {
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
} from 'node:fs';
import { dirname, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { readProperties } from '@naru/config';
import { privateFileMode } from '@naru/runtime/node';
import { CommandError } from '../command.ts';
import { quorumActions } from '../commands/node.ts';
import { hostSources, withProviders } from '../config-providers.ts';
import { keyValues, parseFlags, UsageError } from '../flags.ts';
import { readBytes } from '../text-file.ts';

const flags = {
  config: { kind: 'value', value: 'file', required: true, doc: 'Properties file of the broker' },
  override: { kind: 'list', value: 'key=value', doc: 'A setting that overrides the file' },
  'ignore-kafka-variables': { kind: 'switch', doc: 'Do not read settings from KAFKA_* variables' },
} as const;

const pollMs = 100;
/**
 * How long to wait for the first output of a broker, milliseconds. A broker that needs longer is still recovering its
 * logs.
 */
const startTimeoutMs = 30_000;
/** How long to wait for a stopped broker, milliseconds: longer than its own limit for a graceful shutdown. */
const stopTimeoutMs = 35_000;

/** The path of this program. Brokers of other installations have a different path. */
const program = (): string => process.argv[1] as string;

type Kind = 'broker' | 'coordinator';

const stopTools = { broker: 'kafka-server-stop.sh', coordinator: 'zookeeper-server-stop.sh' } as const;

/** Runs `kafka-server-start.sh -daemon FILE` and returns the exit status. */
export async function startInBackground(argv: readonly string[]): Promise<number> {
  const { values } = parseFlags(flags, argv);
  const { readBrokerConfig } = await import('@naru/broker');
  const properties = readProperties(readBytes(values.config)).values;
  const others = Object.entries(process.env).filter(([name]) => !name.startsWith('KAFKA_'));
  const sources = values['ignore-kafka-variables']
    ? { ...hostSources, environment: Object.fromEntries(others) }
    : hostSources;
  const config = readBrokerConfig({ file: properties, overrides: keyValues('override', values.override) }, sources);
  return detach('broker', config['broker.id'], config.nodeDirectory, argv);
}

/** Runs `zookeeper-server-start.sh -daemon FILE`. `argv` starts a coordinator with `settings` in the foreground. */
export async function startCoordinatorInBackground(
  settings: Readonly<Record<string, string>>,
  argv: readonly string[],
): Promise<number> {
  const { parseCoordinatorConfig } = await import('@naru/coordinator');
  const config = parseCoordinatorConfig(withProviders(settings));
  return detach('coordinator', config['node.id'], config['data.dir'], argv);
}

/** Runs a service without a directory of its own, with its log where Kafka's `LOG_DIR` says. */
export async function startServiceInBackground(service: string, argv: readonly string[]): Promise<number> {
  const output = resolve(process.env.LOG_DIR || 'logs', `${service}.out`);
  const pid = await spawnDetached([service, ...argv], output);
  if (pid === undefined) return 1;
  process.stdout.write(`${service} runs in the background; its output is ${output}; kill ${pid} stops it\n`);
  return 0;
}

async function detach(kind: Kind, id: number, folder: string, argv: readonly string[]): Promise<number> {
  const output = resolve(folder, 'node.out');
  const pid = await spawnDetached([kind, ...argv], output);
  if (pid === undefined) return 1;
  process.stdout.write(
    `${kind} ${id} runs in the background (pid ${pid}); its log is ${resolve(folder, 'node.log')}, its output ${output}; ${stopTools[kind]} stops it\n`,
  );
  return 0;
}

/** Returns the id of the process when it is ready or has printed what it is waiting for, or undefined if it fails. */
async function spawnDetached(argv: readonly string[], output: string): Promise<number | undefined> {
  const isNew = mkdirSync(dirname(output), { recursive: true }) !== undefined;
  const file = openSync(output, 'a', privateFileMode);
  const sizeBefore = fstatSync(file).size;
  const newOutput = (): string => readFileSync(output).subarray(sizeBefore).toString();
  const child = spawn(process.execPath, [...process.execArgv, program(), ...argv], {
    stdio: ['ignore', file, file],
    detached: true,
  });
  let hasEnded = false;
  child.once('exit', () => {
    hasEnded = true;
  });
  const endMs = performance.now() + startTimeoutMs;
  // Messages about the settings start with `broker:`, and conditions that the node is waiting for start with
  // `broker-1:`.
  while (!hasEnded && performance.now() < endMs && !/^(?:ready |(?:broker|coordinator)-\d+: )/m.test(newOutput())) {
    await sleep(pollMs);
  }
  process.stderr.write(newOutput().replace(/^ready .*\n/m, ''));
  child.unref();
  // A refused start leaves no directory, into which `mv` would put the data one level too deep.
  if (hasEnded && isNew && readdirSync(dirname(output)).length === 1) rmSync(dirname(output), { recursive: true });
  return hasEnded ? undefined : child.pid;
}

const stopFlags = {
  'node-id': { kind: 'value', value: 'id', doc: 'Only the broker with this id' },
  'process-role': { kind: 'value', value: 'broker|controller', doc: 'controller: stop the coordinators instead' },
} as const;

/**
 * Runs `kafka-server-stop.sh` or `zookeeper-server-stop.sh`: stops the node with the given file or id, or every node of
 * this kind and installation that does not belong to a local cluster. Returns the exit status.
 */
export async function stopNodes(usual: Kind, argv: readonly string[]): Promise<number> {
  const { values, positional } = parseFlags(stopFlags, argv, 1);
  const { 'node-id': id, 'process-role': role } = values;
  if (role !== undefined && role !== 'broker' && role !== 'controller')
    throw new UsageError(`--process-role must be broker or controller, not '${role}'`);
  const kind = role === 'controller' ? 'coordinator' : (role ?? usual);
  const [file] = positional;
  const running = standaloneNodes(kind).filter(
    (node) => (file === undefined || filesOf(node).includes(resolve(file))) && (id === undefined || idOf(node) === id),
  );
  const selection = `${file === undefined ? '' : ` with ${file}`}${id === undefined ? '' : ` with id ${id}`}`;
  if (running.length === 0) throw new CommandError(`no ${kind} to stop${selection}`);
  for (const { pid } of running) process.kill(pid, 'SIGTERM');
  const endMs = performance.now() + stopTimeoutMs;
  for (const { pid } of running) {
    while (standaloneNodes(kind).some((node) => node.pid === pid)) {
      if (performance.now() > endMs) {
        throw new CommandError(`the ${kind} with pid ${pid} has not stopped within ${stopTimeoutMs / 1_000} s`);
      }
      await sleep(pollMs);
    }
    process.stdout.write(`the ${kind} with pid ${pid} has stopped\n`);
  }
  return 0;
}

interface Process {
  readonly pid: number;
  readonly argv: readonly string[];
}

/** The nodes of this installation that do not belong to a local cluster, with the arguments after their kind. */
function standaloneNodes(kind: Kind): readonly Process[] {
  return processes().flatMap(({ pid, argv }) => {
    const at = argv.indexOf(program());
    const rest = argv.slice(at + 2);
    const isNode = at !== -1 && argv[at + 1] === kind && !['stop', ...quorumActions].includes(rest[0] ?? '');
    return isNode && !rest.includes('--supervised') ? [{ pid, argv: rest }] : [];
  });
}

/** The arguments of a node as paths. The node may have been started in another directory. */
function filesOf({ pid, argv }: Process): string[] {
  let directory = '.';
  try {
    directory = readlinkSync(`/proc/${pid}/cwd`);
  } catch {
    // Without /proc, the current directory is the best guess.
  }
  return argv.map((word) => resolve(directory, word.replace(/^--config=/, '')));
}

function idOf(node: Process): string | undefined {
  const override = node.argv.map((word) => /(?:^|[-=])(?:broker|node)\.id=(\d+)$/.exec(word)?.[1]).findLast(Boolean);
  const file = filesOf(node).find((path) => statSync(path, { throwIfNoEntry: false })?.isFile());
  const values = file === undefined ? {} : readProperties(readBytes(file)).values;
  return override ?? (values['broker.id'] ?? values['node.id'])?.trim();
}

/**
 * Returns the processes that this user may inspect. Slim containers have no `ps`, and some other systems have no /proc.
 */
function processes(): readonly Process[] {
  if (!existsSync('/proc/self/cmdline')) {
    const lines = execFileSync('ps', ['-A', '-ww', '-o', 'pid=,args='], { encoding: 'utf8' }).split('\n');
    return lines.map((line) => ({ pid: Number.parseInt(line, 10), argv: argumentsIn(line, program()) }));
  }
  const pids = readdirSync('/proc').filter((name) => /^\d+$/.test(name));
  return pids.flatMap((pid) => {
    try {
      return [{ pid: Number(pid), argv: readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0') }];
    } catch {
      return [];
    }
  });
}

/**
 * Returns `path` and the arguments after it in a line of `ps`, which does not distinguish the spaces between arguments
 * from those within them. A value therefore extends to the next flag or setting.
 */
export function argumentsIn(line: string, path: string): string[] {
  const [, rest] = line.trimEnd().split(` ${path} `);
  if (rest === undefined) return [];
  const [, kind = '', action, operands = ''] = /^(\S+) ?([a-z][a-z-]*(?= |$))? ?(.*)/.exec(rest) ?? [];
  const words = operands.split(/ (?=--?[a-z]|[\w.]+=)|(?<=(?:^| )--?[a-z][\w.-]*) /);
  return [path, kind, action ?? '', ...words].filter((word) => word !== '');
}
