import { execFileSync, spawn } from 'node:child_process';
import { existsSync, fstatSync, mkdirSync, openSync, readdirSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseBrokerConfig } from '@naru/broker';
import { readProperties } from '@naru/config';
import { CommandError } from '../command.ts';
import { withProviders } from '../config-providers.ts';
import { keyValues, parseFlags, UsageError } from '../flags.ts';

const flags = {
  config: { kind: 'value', value: 'file', required: true, doc: 'Properties file of the broker' },
  override: { kind: 'list', value: 'key=value', doc: 'A setting that overrides the file' },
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

/**
 * Runs `kafka-server-start.sh -daemon FILE` and returns the exit status. Returns when the broker is ready or has
 * printed the condition that it is waiting for.
 */
export async function startInBackground(argv: readonly string[]): Promise<number> {
  const { values } = parseFlags(flags, argv);
  const properties = readProperties(readFileSync(values.config)).values;
  const config = parseBrokerConfig(withProviders({ ...properties, ...keyValues('override', values.override) }));
  const directory = resolve(config['node.dir'] ?? config['log.dirs']);
  mkdirSync(directory, { recursive: true });
  const output = join(directory, 'node.out');
  const file = openSync(output, 'a');
  const sizeBefore = fstatSync(file).size;
  const newOutput = (): string => readFileSync(output).subarray(sizeBefore).toString();
  const child = spawn(process.execPath, [program(), 'broker', ...argv], {
    stdio: ['ignore', file, file],
    detached: true,
  });
  let hasEnded = false;
  child.once('exit', () => {
    hasEnded = true;
  });
  const endMs = performance.now() + startTimeoutMs;
  // Messages about the settings start with `broker:`, and conditions that the broker is waiting for start with
  // `broker-1:`.
  while (!hasEnded && performance.now() < endMs && !/^(?:ready |broker-\d+: )/m.test(newOutput())) {
    await sleep(pollMs);
  }
  process.stderr.write(newOutput().replace(/^ready .*\n/m, ''));
  if (hasEnded) return 1;
  child.unref();
  process.stdout.write(
    `broker ${config['broker.id']} runs in the background (pid ${child.pid}); its log is ${join(directory, 'node.log')}, its output ${output}; kafka-server-stop.sh stops it\n`,
  );
  return 0;
}

/**
 * Runs `kafka-server-stop.sh [FILE]`: stops the broker with this file, or every broker of this installation that does
 * not belong to a local cluster. Returns the exit status.
 */
export async function stopBrokers(file: string | undefined): Promise<number> {
  if (file?.startsWith('-')) throw new UsageError(`the only argument is the properties file of a broker, not ${file}`);
  const running = standaloneBrokers(file);
  if (running.length === 0) throw new CommandError(`no broker to stop${file === undefined ? '' : ` with ${file}`}`);
  for (const { pid } of running) process.kill(pid, 'SIGTERM');
  const endMs = performance.now() + stopTimeoutMs;
  for (const { pid } of running) {
    while (standaloneBrokers(file).some((broker) => broker.pid === pid)) {
      if (performance.now() > endMs) {
        throw new CommandError(`the broker with pid ${pid} has not stopped within ${stopTimeoutMs / 1_000} s`);
      }
      await sleep(pollMs);
    }
    process.stdout.write(`the broker with pid ${pid} has stopped\n`);
  }
  return 0;
}

interface Process {
  readonly pid: number;
  readonly argv: readonly string[];
}

/** The brokers of this installation that do not belong to a local cluster, or the one with this file. */
function standaloneBrokers(file: string | undefined): readonly Process[] {
  return processes().filter(({ argv }) => {
    const at = argv.indexOf(program());
    const isBroker = at !== -1 && argv[at + 1] === 'broker' && argv[at + 2] !== 'stop';
    if (!isBroker || argv.includes('--supervised')) return false;
    return file === undefined || argv.some((word) => resolve(word) === resolve(file));
  });
}

/**
 * Returns the processes that this user may inspect. Slim containers have no `ps`, and some other systems have no /proc.
 */
function processes(): readonly Process[] {
  if (!existsSync('/proc/self/cmdline')) {
    const lines = execFileSync('ps', ['-A', '-o', 'pid=,args='], { encoding: 'utf8' }).split('\n');
    return lines.map((line) => line.trim().split(/\s+/)).map(([pid, ...argv]) => ({ pid: Number(pid), argv }));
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
