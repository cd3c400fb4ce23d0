import type {
  Admin,
  ConfigEntry,
  AnyConfigResource as ConfigResource,
  AnyConfigSource as ConfigSource,
} from '@naru/client';
import { type Command, CommandError } from '../command.ts';
import { configChange } from '../config-change.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { announceRetention } from '../doctor/loss-notice.ts';
import { canonicalArguments, type FlagValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { warnOfUnusedCompression } from '../topic-compression.ts';
import { clientFlags, isAboutClients, runForClients } from './configs-of-clients.ts';
import { isAboutPasswords, runForPasswords } from './passwords.ts';

const flags = {
  ...bootstrapFlags,
  describe: { kind: 'switch', doc: 'Show the settings that were changed; with --all, every setting' },
  alter: { kind: 'switch', doc: 'Change settings with --add-config, --add-config-file and --delete-config' },
  all: { kind: 'switch', doc: 'With --describe: show every setting with its current value' },
  'entity-type': {
    kind: 'value',
    value: 'topics|brokers|groups|client-metrics|users|clients|ips',
    doc: 'Type of the entity whose settings are shown or changed',
  },
  'entity-name': {
    kind: 'value',
    value: 'name',
    doc: 'Name of the topic, group or client metrics subscription, or id of the broker (--describe default: all topics or all brokers)',
  },
  'entity-default': {
    kind: 'switch',
    doc: 'With --entity-type brokers: the defaults of all brokers; with users, clients, ips: all without a quota of their own',
  },
  topic: { kind: 'value', value: 'name', doc: 'Same as --entity-type topics --entity-name <name>' },
  broker: { kind: 'value', value: 'id', doc: 'Same as --entity-type brokers --entity-name <id>' },
  group: { kind: 'value', value: 'id', doc: 'Same as --entity-type groups --entity-name <id>' },
  'client-metrics': {
    kind: 'value',
    value: 'name',
    doc: 'Same as --entity-type client-metrics --entity-name <name>',
  },
  ...clientFlags,
  'broker-defaults': { kind: 'switch', doc: 'Same as --entity-type brokers --entity-default' },
  'add-config': {
    kind: 'list',
    value: 'key=value,key=[a,b],…',
    doc: 'With --alter: set these settings; put a list in brackets',
  },
  'add-config-file': { kind: 'value', value: 'file', doc: 'With --alter: set the settings of this properties file' },
  'delete-config': { kind: 'list', value: 'key,…', doc: 'With --alter: reset these settings to their defaults' },
  force: { kind: 'switch', doc: 'No effect: there is no prompt to suppress' },
  'bootstrap-controller': {
    kind: 'value',
    value: 'host:port',
    doc: 'Not supported; use --bootstrap-server',
    compatibility: 'rejected',
  },
} as const;

type Values = FlagValues<typeof flags>;

/** Entity types that only Kafka has, each with its short flag. */
const unsupportedTypes: readonly { readonly type: string; readonly flag: string; readonly reason: string }[] = [
  { type: 'broker-loggers', flag: 'broker-logger', reason: "Kafka's own kafka-configs.sh shows and changes the level" },
];

export const command: Command<typeof flags> = {
  name: 'configs',
  summary: 'Shows and changes the settings of topics, brokers, groups and client metrics, and the quotas of clients.',
  usage:
    'kafka-configs.sh --bootstrap-server <host:port> --describe|--alter --topic <name>|--broker <id>|--broker-defaults [--add-config <key=value,…>] [--delete-config <key,…>]',
  flags,
  run: async (typed) => {
    rejectUnsupportedTypes(typed);
    const argv = canonicalArguments(flags, typed);
    if (isAboutPasswords(argv)) return explained(() => runForPasswords(argv));
    if (isAboutClients(argv)) return explained(() => runForClients(argv));
    const { values } = parseFlags(flags, argv);
    if (values.describe === values.alter) throw new UsageError('specify exactly one of --describe, --alter');
    const entity = entityOf(values);
    const change = configChange(values['add-config'], values['add-config-file'], values['delete-config']);
    const isChange = Object.keys(change.set).length + change.remove.length > 0;
    if (values.describe && isChange) throw new UsageError('--add-config and --delete-config need --alter');
    if (values.alter && !isChange)
      throw new UsageError('--alter needs --add-config, --add-config-file or --delete-config');
    if (values.alter && values.all) throw new UsageError('--all needs --describe');
    const work = async (admin: Admin): Promise<number> => {
      if (values.describe) return describe(admin, entity, values.all);
      const resource = { type: entity.type, name: entity.name ?? '' };
      if (entity.name === undefined && !entity.isDefault) throw new UsageError(`--alter needs --entity-name`);
      if (resource.type === 'topic') await announceRetention(admin, [resource.name], change);
      if (resource.type === 'broker') await announceRetention(admin, undefined, change);
      await admin.incrementalAlterConfigs([{ resource, ...change }]).orThrow();
      const what = entity.isDefault ? 'default config for brokers in the cluster' : `config for ${titleOf(resource)}`;
      process.stdout.write(`Completed updating ${what}.\n`);
      if (resource.type === 'topic') await warnOfUnusedCompression(admin, [change.set['compression.type']], values);
      return 0;
    };
    return explained(() => withClient(values, {}, (client) => work(client.admin())));
  },
};

async function explained(run: () => Promise<number>): Promise<number> {
  try {
    return await run();
  } catch (error) {
    if (error instanceof UsageError || error instanceof CommandError) throw error;
    throw new CommandError(`Error while executing config command: ${(error as Error).message}`, { cause: error });
  }
}

interface Entity {
  readonly type: ConfigResource['type'];
  /** Undefined for all entities of the type, or for their defaults. */
  readonly name: string | undefined;
  readonly isDefault: boolean;
}

/** Runs before the flags are parsed, because the parser would only report an unknown flag. */
function rejectUnsupportedTypes(argv: readonly string[]): void {
  const given = argv.map((argument) => argument.split('=', 1)[0]);
  for (const { flag, reason } of unsupportedTypes) {
    const short = [`--${flag}`, `--${flag}-defaults`].find((name) => given.includes(name));
    if (short !== undefined) throw new UsageError(`${short}: ${reason}`);
  }
}

function entityOf(values: Values): Entity {
  const { topic, broker, group, 'client-metrics': subscription } = values;
  const type = values['entity-type'];
  const named = [topic, broker, group, subscription].map((name) => name !== undefined);
  const ways = [type !== undefined, ...named, values['broker-defaults']];
  if (ways.filter(Boolean).length !== 1)
    throw new UsageError('specify exactly one of --topic, --broker, --broker-defaults, --entity-type');
  if (group !== undefined) return { type: 'group', name: group, isDefault: false };
  if (subscription !== undefined) return { type: 'client-metrics', name: subscription, isDefault: false };
  if (type === undefined) {
    const name = topic ?? (broker === undefined ? undefined : brokerId('broker', broker));
    return { type: topic === undefined ? 'broker' : 'topic', name, isDefault: values['broker-defaults'] };
  }
  const singular = { topics: 'topic', brokers: 'broker', groups: 'group', 'client-metrics': 'client-metrics' }[type] as
    | ConfigResource['type']
    | undefined;
  if (singular === undefined) {
    const reason = unsupportedTypes.find((one) => one.type === type)?.reason;
    throw new UsageError(
      `--entity-type must be topics, brokers, groups, client-metrics, users, clients or ips here, not '${type}'${reason ? `: ${reason}` : ''}`,
    );
  }
  const [name, isDefault] = [values['entity-name'], values['entity-default']];
  if (name !== undefined && isDefault) throw new UsageError('specify --entity-name or --entity-default, not both');
  if (isDefault && singular !== 'broker')
    throw new UsageError(`--entity-default needs --entity-type brokers: ${type} take their defaults from the brokers`);
  return {
    type: singular,
    name: singular === 'broker' && name !== undefined ? brokerId('entity-name', name) : name,
    isDefault,
  };
}

function brokerId(flag: string, text: string): string {
  return String(wholeNumber(flag, text, 0));
}

async function describe(admin: Admin, entity: Entity, isAll: boolean): Promise<number> {
  const resources = await resourcesOf(admin, entity);
  for (const { resource, error, entries } of await admin.describeConfigs(resources).settled()) {
    if (error !== undefined) throw error;
    const title =
      resource.name === ''
        ? 'Default configs for brokers in the cluster'
        : `${isAll ? 'All' : 'Dynamic'} configs for ${titleOf(resource)}`;
    process.stdout.write(`${title} are:\n`);
    const shown = entries.filter(({ source }) => isAll || source === ownSource(resource));
    for (const entry of shown.toSorted((a, b) => (a.name < b.name ? -1 : 1))) process.stdout.write(lineOf(entry));
  }
  return 0;
}

async function resourcesOf(admin: Admin, { type, name, isDefault }: Entity): Promise<ConfigResource[]> {
  if (isDefault) return [{ type, name: '' }];
  if (type === 'topic') {
    if (name !== undefined) return [{ type, name }];
    return (await admin.listTopics({ includeInternal: true })).map((topic) => ({ type, name: topic.name }));
  }
  if (type !== 'broker') {
    if (name === undefined) throw new UsageError('--describe needs --entity-name for groups and client metrics');
    return [{ type, name }];
  }
  const { brokers } = await admin.describeCluster();
  const ids = brokers.map(({ id }) => id).toSorted((a, b) => a - b);
  if (name !== undefined) {
    if (ids.includes(Number(name))) return [{ type, name }];
    throw new CommandError(`broker ${name} is not running; the running brokers are ${ids.join(', ')}`);
  }
  return [...ids.map((id) => ({ type, name: String(id) })), { type, name: '' }];
}

function titleOf({ type, name }: ConfigResource): string {
  return `${type} ${name}`;
}

/** The source of settings that were changed for this resource alone. */
function ownSource({ type, name }: ConfigResource): ConfigSource {
  if (type !== 'broker') return `dynamic-${type}`;
  return name === '' ? 'dynamic-default-broker' : 'dynamic-broker';
}

const sourceNames: Readonly<Record<ConfigSource, string>> = {
  'dynamic-topic': 'DYNAMIC_TOPIC_CONFIG',
  'dynamic-broker': 'DYNAMIC_BROKER_CONFIG',
  'dynamic-default-broker': 'DYNAMIC_DEFAULT_BROKER_CONFIG',
  'static-broker': 'STATIC_BROKER_CONFIG',
  'dynamic-client-metrics': 'DYNAMIC_CLIENT_METRICS_CONFIG',
  'dynamic-group': 'DYNAMIC_GROUP_CONFIG',
  default: 'DEFAULT_CONFIG',
  unknown: 'UNKNOWN',
};

function lineOf({ name, value, sensitive, synonyms }: ConfigEntry<ConfigSource>): string {
  const shown = (text: string | undefined): string => text || 'null';
  const from = synonyms.map((one) => `${sourceNames[one.source]}:${one.name}=${shown(one.value)}`).join(', ');
  return `  ${name}=${shown(value)} sensitive=${sensitive} synonyms={${from}}\n`;
}
