import { cpSync, existsSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { readProperties } from '@naru/config';
import {
  addCoordinator,
  type CoordinatorConfig,
  decodeSnapshotFile,
  electCoordinator,
  encodeSnapshotFile,
  fetchState,
  leaderAmong,
  parseCoordinatorConfig,
  QuorumClient,
  removeCoordinator,
  replaceCoordinator,
  restoreCoordinator,
  type SavedState,
  treeIdOf,
} from '@naru/coordinator';
import { createNodeRuntime } from '@naru/runtime/node';
import { CommandError } from '../command.ts';
import { hostSources, withProviders } from '../config-providers.ts';
import { type FlagValues, formatHelp, keyValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { clusterIdIn, idsOf, readLayout } from '../local-cluster/layout.ts';
import { readBytes, readTextFile } from '../text-file.ts';
import { fromZooKeeper, isZooKeeperFile } from '../zookeeper-settings.ts';

const commonFlags = {
  config: { kind: 'value', value: 'file', required: true, doc: 'Properties file of the coordinator' },
  override: { kind: 'words', value: 'key=value', doc: 'Settings that override the file' },
} as const;

const restoreFlags = {
  ...commonFlags,
  'cluster-id': { kind: 'value', value: 'id', doc: "The cluster.id in a broker's meta.properties" },
  brokers: { kind: 'value', value: 'id,…', doc: 'Brokers to wait for, besides those that the metadata names' },
  'without-brokers': {
    kind: 'value',
    value: 'id,…',
    doc: 'Brokers not to wait for; records that only they hold are lost',
  },
} as const;

type Values = Partial<FlagValues<typeof restoreFlags>>;

interface Action {
  readonly summary: string;
  /** The name of the positional argument. */
  readonly operand?: string;
  readonly flags?: typeof restoreFlags;
  run(client: QuorumClient, operand: string, values: Values): Promise<void>;
}

const actions: Readonly<Record<string, Action>> = {
  status: { summary: 'Lists the members of the quorum with their roles.', run: printStatus },
  add: { summary: 'Adds the coordinator of the file to the running quorum.', run: addCoordinator },
  remove: {
    summary: 'Removes a running or lost coordinator from the quorum.',
    operand: 'ID',
    run: (client, id) => {
      if (!/^\d{1,10}$/.test(id)) throw new UsageError(`'${id}' is not the node.id of a coordinator`);
      return removeCoordinator(client, Number(id));
    },
  },
  replace: {
    summary: 'Replaces the damaged or lost state of a stopped coordinator with a copy from the others.',
    run: replaceCoordinator,
  },
  elect: {
    summary: 'Lets the running majority of the coordinators elect a leader without waiting for the missing ones.',
    run: electCoordinator,
  },
  recover: {
    summary: 'Starts a new quorum from this stopped coordinator after the majority was lost.',
    flags: restoreFlags,
    run: (client, _, values) => restore(client, values),
  },
  'snapshot save': { summary: 'Saves the metadata of the running cluster.', operand: 'SNAPSHOT', run: save },
  'snapshot restore': {
    summary: 'Starts a new quorum from a snapshot, on this stopped coordinator.',
    operand: 'SNAPSHOT',
    flags: restoreFlags,
    run: (client, file, values) => restore(client, values, decodeSnapshotFile(file, readBytes(file))),
  },
};

function usageOf(name: string): string {
  return ['naru coordinator', name, actions[name]?.operand ?? [], '--config FILE'].flat().join(' ');
}

export function actionsText(): string {
  return `${Object.entries(actions)
    .map(([name, { summary }]) => `${usageOf(name)}\n    ${summary}\n`)
    .join('')}\n`;
}

/** Runs `naru coordinator ACTION …`. */
export async function runAction(argv: readonly string[]): Promise<number> {
  const words = argv[0] === 'snapshot' ? 2 : 1;
  const name = argv.slice(0, words).join(' ');
  const action = actions[name];
  const flags = action?.flags ?? commonFlags;
  if (argv.includes('--help')) {
    process.stdout.write(action === undefined ? actionsText() : formatHelp(usageOf(name), action.summary, flags));
    return 0;
  }
  if (action === undefined) throw new UsageError("specify 'snapshot save' or 'snapshot restore'");
  const { values, positional } = parseFlags(flags, argv.slice(words), action.operand === undefined ? 0 : 1);
  const [operand = ''] = positional;
  if (action.operand !== undefined && operand === '')
    throw new UsageError(`${action.operand} is missing: ${usageOf(name)}`);
  await action.run(await quorumClientOf(values.config, values.override), operand, values);
  return 0;
}

/** Returns a client with the settings of `--config` and `--override`, which prints its steps. */
export async function quorumClientOf(file: string, pairs: readonly string[]): Promise<QuorumClient> {
  const overrides = keyValues('override', pairs);
  const config = (await combinedConfig(file, overrides)) ?? readCoordinatorConfig(file, overrides);
  return new QuorumClient(createNodeRuntime(), config, (line) => void process.stdout.write(`${line}\n`));
}

/** Reads the file of a coordinator or of ZooKeeper. */
export function readCoordinatorConfig(file: string, overrides: Record<string, string> = {}): CoordinatorConfig {
  const given = { ...readProperties(readBytes(file)).values, ...overrides };
  const read = (path: string): string | undefined => (existsSync(path) ? readTextFile(path) : undefined);
  return parseCoordinatorConfig(withProviders(isZooKeeperFile(given) ? fromZooKeeper(given, read).settings : given));
}

/** The coordinator of a broker's file whose `process.roles` includes `controller`. */
async function combinedConfig(path: string, overrides: Record<string, string>): Promise<CoordinatorConfig | undefined> {
  const file = readProperties(readBytes(path)).values;
  if (file['process.roles'] === undefined) return undefined;
  const { ownCoordinator } = (await import('@naru/broker')).readBrokerConfig({ file, overrides }, hostSources);
  if (ownCoordinator !== undefined) return parseCoordinatorConfig(ownCoordinator.settings);
  throw new CommandError(`${path} describes a broker without a coordinator; give the file of a coordinator`);
}

async function printStatus(client: QuorumClient): Promise<void> {
  const running = await client.running();
  const leader = leaderAmong(running);
  const { members = [] } = leader ?? running[0] ?? {};
  for (const { id, clientAddress, voter } of members) {
    const node = running.find(({ nodeId }) => nodeId === id);
    const role = node === undefined ? 'no response' : `${node.role}, term ${node.term}, zxid ${node.appliedZxid}`;
    client.report(`coordinator ${id}  ${clientAddress}  ${voter ? 'voter    ' : 'non-voter'}  ${role}`);
  }
  for (const { nodeId, trouble } of running) if (trouble) client.report(`coordinator ${nodeId}: ${trouble}`);
  if (leader === undefined) throw new CommandError(`none of ${client.addresses.join(', ')} is the leader`);
}

async function save(client: QuorumClient, file: string): Promise<void> {
  if (statSync(file, { throwIfNoEntry: false })?.isFile() === false) {
    throw new CommandError(`${file} is not a regular file; give the name of the snapshot's file`);
  }
  const state = await fetchState(client);
  const bytes = encodeSnapshotFile(state);
  // The metadata contains the credentials of users.
  process.umask(0o077);
  await client.runtime.disk.replaceFile(resolve(file), bytes);
  client.report(`saved cluster ${treeIdOf(state.tree)} at zxid ${state.tree.zxid} in ${file} (${bytes.length} bytes)`);
}

async function restore(client: QuorumClient, values: Values, snapshot?: SavedState): Promise<void> {
  const idsIn = (flag: 'brokers' | 'without-brokers'): number[] | undefined =>
    values[flag]?.split(',').map((id) => wholeNumber(flag, id.trim(), 0, 2 ** 31 - 1));
  if (values['cluster-id'] === '') throw new UsageError('--cluster-id must not be empty');
  // The brokers of a local cluster are beside its coordinators.
  const parent = dirname(resolve(client.config['data.dir']));
  const layout = readLayout(parent);
  const clusterId = values['cluster-id'] ?? (layout && clusterIdIn(parent, layout));
  const brokers = idsIn('brokers') ?? (layout === undefined ? [] : idsOf(layout, 'broker'));
  const lostBrokers = idsIn('without-brokers') ?? [];
  await withCopies((copyOf) => restoreCoordinator(client, { snapshot, clusterId, brokers, lostBrokers, copyOf }));
}

function createScratchDirectory(): string {
  try {
    return mkdtempSync(join(tmpdir(), 'naru-restore-'));
  } catch (cause) {
    const problem = `cannot write to the temporary directory ${tmpdir()} (${(cause as Error).message})`;
    throw new CommandError(`${problem}; set TMPDIR to a writable directory; nothing was changed`, { cause });
  }
}

/** Lets `work` read a temporary copy of a coordinator's data directory. */
export async function withCopies<T>(work: (copyOf: (directory: string) => string) => Promise<T>): Promise<T> {
  const scratch = createScratchDirectory();
  const copyOf = (directory: string): string => {
    for (const name of ['meta.json', 'raft', 'raft.before', 'snapshots']) {
      const path = join(directory, name);
      if (existsSync(path)) cpSync(path, join(scratch, name), { recursive: true, dereference: true });
    }
    return scratch;
  };
  try {
    return await work(copyOf);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}
