import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { BrokerConfig } from '@naru/broker';
import { randomUuid } from '@naru/runtime';
import { createNodeRuntime } from '@naru/runtime/node';
import { type Command, CommandError, Redirection } from '../command.ts';
import { hostSources } from '../config-providers.ts';
import { readPropertiesFile } from '../connection.ts';
import { parseFlags, UsageError } from '../flags.ts';
import { addedUser } from '../scram-text.ts';
import { serverHost } from '../server-host.ts';

const ofQuorum = { doc: 'The coordinators form the quorum', compatibility: 'ignored' } as const;
const ofFeatures = { doc: 'Each feature has only one level', compatibility: 'ignored' } as const;

const flags = {
  config: { kind: 'value', value: 'file', doc: 'Properties file of the broker' },
  'ignore-formatted': { kind: 'switch', doc: 'With format: succeed if the directory is already in use' },
  'add-scram': {
    kind: 'list',
    value: 'SCRAM-SHA-256=[name=alice,password=…]',
    doc: 'With format: a user to add; the coordinators must be running, unless process.roles includes controller',
  },
  'cluster-id': {
    kind: 'value',
    value: 'id',
    doc: 'To choose the id of a new cluster, set cluster.id in the file of its first broker',
    compatibility: 'ignored',
  },
  standalone: { kind: 'switch', ...ofQuorum },
  'no-initial-controllers': { kind: 'switch', ...ofQuorum },
  'initial-controllers': { kind: 'value', value: 'list', ...ofQuorum },
  'release-version': { kind: 'value', value: 'release', ...ofFeatures },
  feature: { kind: 'list', value: 'name=level', ...ofFeatures },
} as const;

const shortFlags: ReadonlyMap<string, keyof typeof flags> = new Map([
  ['-c', 'config'],
  ['-t', 'cluster-id'],
  ['-g', 'ignore-formatted'],
  ['-S', 'add-scram'],
  ['-s', 'standalone'],
  ['-N', 'no-initial-controllers'],
  ['-I', 'initial-controllers'],
  ['-r', 'release-version'],
  ['-f', 'feature'],
]);

const actions = ['info', 'format', 'random-uuid'] as const;

export const command: Command<typeof flags> = {
  name: 'storage',
  summary: "Prints or prepares a broker's data directories. A broker also formats a new directory by itself.",
  usage: `kafka-storage.sh ${actions.join('|')} [-c <file>] [flags]`,
  flags,
  actions,
  run: async (argv) => {
    const words = argv.map((word) => (shortFlags.has(word) ? `--${shortFlags.get(word)}` : word));
    const { values, positional } = parseFlags(flags, words, 1);
    const action = actions.find((name) => name === positional[0]);
    if (action === undefined) throw new UsageError(`specify one of ${actions.join(', ')}`);
    if (action === 'random-uuid') return print(uuid());
    if (values.config === undefined) throw new UsageError(`${action} needs --config`);
    const config = await configOf(values.config);
    const { dataDirectories } = config;
    if (action === 'info') return Math.max(...dataDirectories.map(info));
    const used = dataDirectories.find((directory) => existsSync(join(directory, 'meta.properties')));
    if (used !== undefined && !values['ignore-formatted']) {
      throw new CommandError(`Log directory ${used} is already formatted. Use --ignore-formatted to continue.`);
    }
    for (const directory of dataDirectories) {
      mkdirSync(directory, { recursive: true });
      print(`Log directory ${directory} is ready. A broker formats a new directory when it starts.`);
    }
    if (values['add-scram'].length === 0) return 0;
    if (await hasStoppedCoordinator(config)) {
      const { storeInitialUsers } = await import('@naru/broker');
      await storeInitialUsers(createNodeRuntime(), config, values['add-scram'].map(addedUser)).catch((cause: Error) => {
        throw new CommandError(`could not add the users: ${cause.message}`, { cause });
      });
      return print('The node adds the users when it starts.');
    }
    const users = values['add-scram'].flatMap((user) => ['--add-scram', user]);
    throw new Redirection(['add-user', '--config', values.config, ...users]);
  },
};

/** The image has an empty file where Confluent's image generates one. It stands for the settings of `naru server`. */
async function configOf(path: string): Promise<BrokerConfig> {
  const { parseServerConfig, readBrokerConfig } = await import('@naru/broker');
  const given = { file: readPropertiesFile(path), overrides: {} };
  const host = serverHost();
  if (host.container === undefined || Object.keys(given.file).length > 0) {
    // Formatting opens no port, and `naru server` may close the coordinator's port that the file would open.
    return readBrokerConfig({ ...given, file: { 'network.trusted': 'true', ...given.file } }, hostSources);
  }
  return readBrokerConfig(given, hostSources, (input, jaas) => parseServerConfig(input, jaas, host));
}

/** Whether the node runs a coordinator itself, and no majority of the coordinators is running. */
async function hasStoppedCoordinator(config: BrokerConfig): Promise<boolean> {
  if (config.ownCoordinator === undefined) return false;
  const { parseAddress } = await import('@naru/coordinator-client');
  const { network } = createNodeRuntime();
  const attempts = config['coordinator.connect'].map(async (server) =>
    (await network.connect(parseAddress(server), { timeoutMs: 2_000 })).destroy(),
  );
  const reached = (await Promise.allSettled(attempts)).filter(({ status }) => status === 'fulfilled');
  return reached.length <= attempts.length / 2;
}

/** An id that begins with a dash would be taken for a flag. */
function uuid(): string {
  const id = randomUuid(createNodeRuntime().random);
  return id.startsWith('-') ? uuid() : id;
}

function info(directory: string): number {
  const identity = join(directory, 'meta.properties');
  if (!existsSync(identity)) {
    const problem = existsSync(directory) ? 'is not formatted' : 'does not exist';
    throw new CommandError(`${directory} ${problem}; the broker formats it when it starts`);
  }
  const metadata = Object.entries(readPropertiesFile(identity)).map(([key, value]) => `${key}=${value}`);
  return print(`Found log directory:\n  ${directory}\n\nFound metadata: {${metadata.sort().join(', ')}}`);
}

function print(text: string): number {
  process.stdout.write(`${text}\n`);
  return 0;
}
