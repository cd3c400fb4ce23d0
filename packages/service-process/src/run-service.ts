import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import {
  ConfigError,
  type ConfigInput,
  type Properties,
  type ProviderSources,
  readProperties,
  remarksOnJava,
  remarksOnReferences,
  resolveProviders,
  type Settings,
  withLines,
} from '@naru/config';
import { createLogger, type Logger, type LogLevel, type LogThreshold, Metrics, type Notice } from '@naru/observability';
import { type Address, formatAddress, NetworkError, type Runtime, type Timer, within } from '@naru/runtime';
import {
  closeToOthers,
  createNodeRuntime,
  createOnlyPrivateFiles,
  ignoreNodeDirectory,
  sharedPortWarning,
} from '@naru/runtime/node';
import { parseArguments, type ServiceArguments } from './arguments.ts';
import { type DataPath, DefaultPath } from './default-path.ts';
import { watchForFreeze } from './freeze-watch.ts';
import { fitPools, limitHeapGrowth } from './heap-growth.ts';
import { LogOutput } from './log-output.ts';
import { budgetOpenFiles } from './open-files.ts';
import { PidFile } from './pid-file.ts';
import { measureProcess, type ProcessLoad } from './process-metrics.ts';
import { StandardStreams } from './standard-streams.ts';

/** The line on standard input with which a supervisor stops all its nodes. */
const clusterStop = 'cluster stop';

/** Describes a kind of node to `runService`. */
export interface Service<Config> {
  /** The command that runs the service, such as `broker`. */
  readonly name: string;
  /** Listed by `--help`. */
  readonly settings: Settings;
  /** `written` has the same settings before the references to config providers were resolved. */
  parse(input: ConfigInput, written: Properties['values']): Config;
  /** Replaces `parse` if the node also takes settings from the environment. It must resolve references itself. */
  parseWithEnvironment?(
    given: { readonly file: Properties['values']; readonly overrides: ServiceArguments['overrides'] },
    sources: ProviderSources,
  ): Config;
  nodeOf(config: Config): NodeIdentity;
  /** The node writes files for other programs, such as the output of connectors, so it keeps the user's umask. */
  readonly keepsUmask?: boolean;
  /** Warnings about valid settings, one line each; written to standard error and to the node's log. */
  remarksOn?(config: Config): readonly string[];
  /** Resolves when the node accepts requests. */
  start(runtime: Runtime, config: Config, edges: NodeEdges): Promise<RunningNode>;
  /** Maximum duration of a clean shutdown. After it the process exits, and the next start recovers as after a crash. */
  readonly closeTimeoutMs: number | ((config: Config) => number);
}

/** The logging, metrics and notification facilities of a node. */
export interface NodeEdges {
  readonly logger: Logger;
  /** The logger's threshold; can be changed while the node runs. */
  readonly logThreshold: LogThreshold;
  /** Already contains the process metrics. */
  readonly metrics: Metrics;
  readonly load: ProcessLoad;
  /** Notifies the operator immediately, even during startup. */
  readonly onNotice: (notice: Notice) => void;
}

export interface NodeIdentity {
  /** Undefined for a service whose processes have no ids. */
  readonly id?: number | undefined;
  /** The directory that contains `node.pid` and `node.log`. Without one, the log is written to standard output. */
  readonly directory?: string | undefined;
  /** Undefined if the node stores nothing on its host. */
  readonly data?: DataPath | undefined;
  /** The directories and files that other users must not read, besides the log. */
  readonly privatePaths?: readonly string[];
  readonly logLevel: LogLevel;
  /** The log file to use instead of `node.log`. `-` selects standard output. */
  readonly logFile?: string | undefined;
  /** The value of `max.open.files`. */
  readonly openFilesMax?: number | undefined;
  /** The value of `process.freeze.timeout.ms`. A service that runs the code of users has no such limit. */
  readonly freezeTimeoutMs?: number;
}

export interface RunningNode {
  readonly clientAddress: Address;
  /** The kind of node, if it differs from the name of the service. */
  readonly name?: string;
  /**
   * Registers a callback for a fatal error. After such an error the node must not be shut down cleanly, because only
   * the data already on disk is valid.
   */
  onFailure(callback: (error: Error) => void): void;
  /** `withCluster`: all other nodes are stopping too, so none of them can take over any work. */
  close(how?: { readonly withCluster: boolean }): Promise<void>;
}

/**
 * Runs one node until it is asked to shut down (SIGTERM, SIGINT, with `--supervised` also the end of standard input) or
 * has a fatal error. Resolves with the exit status. Every failure is one line on standard error.
 */
export async function runService<Config>(
  service: Service<Config>,
  argv: readonly string[],
  runtime: Runtime = createNodeRuntime(),
): Promise<number> {
  let isSupervised = false;
  const streams = new StandardStreams();
  try {
    const options = parseArguments(argv);
    isSupervised = options.supervised;
    if (options.help) {
      process.stdout.write(helpText(service));
      return 0;
    }
    const properties = await readFileSettings(runtime, options);
    const config = parseSettings(service, properties, options);
    const remarks = [
      ...properties.remarks,
      ...remarksOnReferences({ ...properties.values, ...options.overrides }),
      ...(service.remarksOn?.(config) ?? []),
      ...remarksOnJava(process.env, { readsJaas: options.readsEnvironment && 'parseWithEnvironment' in service }),
    ];
    const heapGrowth = limitHeapGrowth(runtime.timers);
    const metrics = new Metrics();
    const load = measureProcess(metrics, runtime);
    fitPools(load.heap);
    try {
      return await runProcess(service, runtime, config, { remarks, isSupervised, streams, metrics, load });
    } finally {
      load.stop();
      heapGrowth.cancel();
    }
  } catch (error) {
    reportFailure(service.name, { isSupervised, streams }, linesOf(error));
    if (isSupervised && error instanceof NetworkError) streams.out(`code ${error.code}`);
    return 1;
  }
}

interface Reporting {
  readonly isSupervised: boolean;
  readonly streams: StandardStreams;
}

interface RunOptions extends Reporting {
  readonly remarks: readonly string[];
  readonly metrics: Metrics;
  readonly load: ReturnType<typeof measureProcess>;
}

/** Opens the log, sets the file descriptor budget and runs the node. */
async function runProcess<Config>(
  service: Service<Config>,
  machine: Runtime,
  config: Config,
  options: RunOptions,
): Promise<number> {
  const { remarks, isSupervised, streams, metrics, load } = options;
  const shutdown = shutdownRequest(isSupervised);
  const { id, directory, logLevel, openFilesMax, ...node } = service.nodeOf(config);
  const logFile = node.logFile ?? (directory === undefined ? '-' : join(directory, 'node.log'));
  const name = id === undefined ? service.name : `${service.name}-${id}`;
  const defaultPath = DefaultPath.of(node.data, id);
  defaultPath?.check();
  if (!service.keepsUmask) createOnlyPrivateFiles();
  for (const path of [...(node.privatePaths ?? []), ...(logFile === '-' ? [] : [logFile])]) closeToOthers(path);
  if (directory !== undefined) await machine.disk.makeDirectory(directory);
  const output = new LogOutput(logFile === '-' ? 1 : logFile, machine.timers);
  const logger = createLogger({ level: logLevel, name, output });
  output.onRecovery = (lost) => logger.error(lost, 'log lines were lost because they could not be written');
  metrics.total(
    'naru_log_lines_lost_total',
    'Lines of the log, standard output and standard error that could not be written',
    () => output.lostCount + streams.lostCount,
  );
  const reportUnexpected = (error: Error): void => {
    logger.error({ err: error }, 'unexpected error');
    const log = logFile === '-' ? 'the log above' : logFile;
    reportFailure(service.name, options, [`unexpected error: ${oneLine(error)}; see ${log} for details`]);
    output.close();
  };
  process.once('uncaughtException', (error) => {
    reportUnexpected(error);
    process.exit(1);
  });
  process.on('warning', ({ code, message }: NodeJS.ErrnoException) => {
    if (code !== sharedPortWarning) return;
    logger.warn({}, message);
    if (isSupervised) streams.out(`warning ${message}`);
  });
  for (const remark of remarks) {
    streams.error(`${service.name}: ${remark}`);
    logger.warn({}, remark);
  }
  const { resident } = load.heap;
  resident.onLimitChanged(() => logger.info({ limitBytes: resident.limitBytes }, 'the memory limit has changed'));
  const { runtime, stop } = budgetOpenFiles(machine, openFilesMax, { logger, metrics });
  const onNotice = noticeReporter(name, options);
  const edges = { logger, logThreshold: logger.threshold, metrics, load, onNotice };
  let freezeWatch: Timer | undefined;
  // The start is not watched, because a restart would only repeat a long recovery.
  const onStarted = async ({ clientAddress }: RunningNode): Promise<void> => {
    defaultPath?.remember(clientAddress.port);
    freezeWatch = await watchForFreeze(machine.timers, node.freezeTimeoutMs ?? 0, {
      onFreeze: reportUnexpected,
      onFailure: (err) => logger.warn({ err }, 'process.freeze.timeout.ms has no effect in this process'),
    });
  };
  try {
    return await runNode(service, runtime, config, { edges, streams, shutdown, onStarted });
  } finally {
    freezeWatch?.cancel();
    stop();
    output.close();
  }
}

interface NodeRun {
  readonly edges: NodeEdges;
  readonly streams: StandardStreams;
  /** Resolves with the reason for a shutdown. */
  readonly shutdown: Promise<string>;
  readonly onStarted: (node: RunningNode) => Promise<void>;
}

async function runNode<Config>(
  service: Service<Config>,
  runtime: Runtime,
  config: Config,
  { edges, streams, shutdown, onStarted }: NodeRun,
): Promise<number> {
  const { logger } = edges;
  const { id, directory } = service.nodeOf(config);
  if (directory !== undefined) ignoreNodeDirectory(directory);
  const pidFile = directory === undefined ? undefined : new PidFile(join(directory, 'node.pid'), runtime, logger);
  const starting = service
    .start(runtime, config, edges)
    .catch((error) => pidFile?.explainLock(error) ?? Promise.reject(error));
  const node = await Promise.race([starting, shutdown]);
  // Shutdown was requested before the node was ready. No requests were served, so nothing needs a clean shutdown.
  if (typeof node === 'string') return 0;
  const failed = new Promise<Error>((resolve) => node.onFailure(resolve));
  await onStarted(node);
  await pidFile?.write();
  streams.out(
    `ready ${node.name ?? service.name}${id === undefined ? '' : ` ${id}`} on ${formatAddress(node.clientAddress)}`,
  );
  const reason = await Promise.race([shutdown, failed]);
  if (reason instanceof Error) {
    logger.error({ err: reason }, 'fatal error');
    throw reason;
  }
  logger.info({ reason }, 'shutting down');
  const { closeTimeoutMs } = service;
  const limitMs = typeof closeTimeoutMs === 'number' ? closeTimeoutMs : closeTimeoutMs(config);
  const closing = node.close({ withCluster: reason === clusterStop }).then(() => true);
  const isClosed = await within({ runtime, signal: new AbortController().signal }, limitMs, closing);
  if (!isClosed) throw new Error(`shutdown did not finish within ${limitMs} ms`);
  await pidFile?.remove();
  return 0;
}

/** Reports why the process could not start or had to stop. */
function reportFailure(name: string, { isSupervised, streams }: Reporting, lines: readonly string[]): void {
  for (const line of lines) streams.error(`${name}: ${line}`);
  if (isSupervised) streams.out(`failed ${JSON.stringify(lines)}`);
}

/**
 * Writes human-readable notices to standard error. A supervising parent process also receives them on standard output,
 * one JSON object per line.
 */
function noticeReporter(name: string, { isSupervised, streams }: Reporting): (notice: Notice) => void {
  return ({ line, conditions }) => {
    streams.error(`${name}: ${line}`);
    if (isSupervised) streams.out(`notice ${JSON.stringify({ line, conditions })}`);
  };
}

/**
 * Resolves with the reason for the shutdown. On a second signal the process exits immediately, without a clean
 * shutdown.
 */
function shutdownRequest(supervised: boolean): Promise<string> {
  return new Promise((resolve) => {
    let signals = 0;
    for (const signal of ['SIGTERM', 'SIGINT'] as const) {
      process.on(signal, () => {
        if (++signals > 1) process.exit(1);
        resolve(signal);
      });
    }
    if (!supervised) return;
    process.stdin.on('error', () => resolve('standard input closed'));
    process.stdin.once('end', () => resolve('standard input closed'));
    process.stdin.on('data', (text) => String(text).trim() === clusterStop && resolve(clusterStop));
    process.stdin.unref?.();
  });
}

async function readFileSettings(runtime: Runtime, { config }: ServiceArguments): Promise<Properties> {
  if (config === undefined) return { values: {}, lines: new Map(), remarks: [] };
  const bytes = await runtime.disk.readFile(config);
  try {
    return readProperties(bytes);
  } catch (error) {
    throw new ConfigError('', `${config}: ${(error as Error).message}`);
  }
}

/** Problems are reported with their line in the file, except for settings that an override replaces. */
function parseSettings<Config>(
  service: Service<Config>,
  { values, lines }: Properties,
  { overrides, readsEnvironment }: ServiceArguments,
): Config {
  try {
    const sources = { readFile: readFileSync, environment: process.env };
    const config = readsEnvironment ? service.parseWithEnvironment?.({ file: values, overrides }, sources) : undefined;
    const written = { ...values, ...overrides };
    return config ?? service.parse(resolveProviders(written, sources), written);
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    throw withLines(error, new Map([...lines].filter(([key]) => !Object.hasOwn(overrides, key))));
  }
}

/** One line per problem. */
function linesOf(error: unknown): readonly string[] {
  if (error instanceof ConfigError && error.problems.length > 1) return error.problems.map(oneLine);
  return [oneLine(error)];
}

function oneLine(error: unknown): string {
  return (error instanceof Error ? error.message : String(error)).replace(/\s*\n\s*/g, ' ');
}

function helpText(service: Pick<Service<unknown>, 'name' | 'settings' | 'parseWithEnvironment'>): string {
  const entries = Object.entries(service.settings);
  const width = Math.max(...entries.map(([key]) => key.length)) + 2;
  const lines = entries.map(([key, setting]) => {
    const byDefault =
      'default' in setting && String(setting.default) !== '' ? ` (default ${String(setting.default)})` : '';
    return `  ${key.padEnd(width)}${setting.doc}${byDefault}`;
  });
  const usage = `Usage: naru ${service.name} --config FILE [--override key=value …]`;
  const variables =
    service.parseWithEnvironment === undefined
      ? ''
      : '\n\nKAFKA_* variables, such as KAFKA_LOG_DIRS for log.dirs, override the file. --ignore-kafka-variables disables them.';
  return `Runs one ${service.name} in the foreground.\n\n${usage}${variables}\n\nSettings, in the file or with --override:\n${lines.join('\n')}\n`;
}
