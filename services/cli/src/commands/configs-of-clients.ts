import type { Admin, ClientQuota, ClientQuotaFilter, QuotaEntity } from '@naru/client';
import { configChange } from '../config-change.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { parseFlags, UsageError } from '../flags.ts';
import { describePasswords } from './passwords.ts';

/** The entity types of clients, with their names in the flags and in the output of `kafka-configs.sh`. */
const clientTypes = [
  { type: 'users', flag: 'user', part: 'user', title: 'user-principal' },
  { type: 'clients', flag: 'client', part: 'clientId', title: 'client-id' },
  { type: 'ips', flag: 'ip', part: 'ip', title: 'ip' },
] as const;

type ClientType = (typeof clientTypes)[number];

/** The short flags of these types. */
export const clientFlags = {
  user: { kind: 'value', value: 'name', doc: 'Same as --entity-type users --entity-name <name>' },
  client: { kind: 'value', value: 'id', doc: 'Same as --entity-type clients --entity-name <id>' },
  ip: { kind: 'value', value: 'address', doc: 'Same as --entity-type ips --entity-name <address>' },
  'user-defaults': { kind: 'switch', doc: 'Same as --entity-type users --entity-default' },
  'client-defaults': { kind: 'switch', doc: 'Same as --entity-type clients --entity-default' },
  'ip-defaults': { kind: 'switch', doc: 'Same as --entity-type ips --entity-default' },
} as const;

const flags = {
  ...bootstrapFlags,
  describe: { kind: 'switch', doc: 'Show the quotas' },
  alter: { kind: 'switch', doc: 'Change the quotas' },
  all: { kind: 'switch', doc: 'No effect: all quotas are shown' },
  'entity-type': {
    kind: 'list',
    value: 'users|clients|ips',
    doc: 'Type of the entity; users and clients can be combined',
  },
  'entity-name': { kind: 'list', value: 'name', doc: 'Name of the entity, for each type' },
  'entity-default': { kind: 'switch', doc: 'All entities that have no quota of their own' },
  ...clientFlags,
  'add-config': { kind: 'list', value: 'key=value,…', doc: 'With --alter: set these quotas' },
  'add-config-file': { kind: 'value', value: 'file', doc: 'With --alter: set the quotas of this properties file' },
  'delete-config': { kind: 'list', value: 'key,…', doc: 'With --alter: remove these quotas' },
  force: { kind: 'switch', doc: 'No effect' },
} as const;

/** Whether the flags name users, client ids or addresses. */
export function isAboutClients(argv: readonly string[]): boolean {
  return wordsOf(argv).some(([name, value]) =>
    clientTypes.some(({ type, flag }) => {
      return name === `--${flag}` || name === `--${flag}-defaults` || (name === '--entity-type' && value === type);
    }),
  );
}

/** Returns the flags with their values. Both `--name value` and `--name=value` are accepted. */
function wordsOf(argv: readonly string[]): readonly (readonly [name: string, value: string])[] {
  return argv.map((word, i) => {
    const equals = word.indexOf('=');
    return equals < 0 ? [word, argv[i + 1] ?? ''] : [word.slice(0, equals), word.slice(equals + 1)];
  });
}

/** Shows and changes the quotas of clients, with the output of Kafka's tool. */
export async function runForClients(argv: readonly string[]): Promise<number> {
  const { values } = parseFlags(flags, argv);
  if (values.describe === values.alter) throw new UsageError('specify exactly one of --describe, --alter');
  const named = entitiesIn(argv);
  const { set, remove } = configChange(values['add-config'], values['add-config-file'], values['delete-config']);
  const isChange = Object.keys(set).length + remove.length > 0;
  if (values.describe && isChange) throw new UsageError('--add-config and --delete-config need --alter');
  if (values.alter && !isChange)
    throw new UsageError('--alter needs --add-config, --add-config-file or --delete-config');
  const unnamed = named.find(({ name }) => name === undefined);
  if (values.alter && unnamed !== undefined)
    throw new UsageError(`--alter needs --entity-name or --entity-default for ${unnamed.of.type}`);
  const limits = Object.fromEntries(Object.entries(set).map(([key, text]) => [key, numberOf(key, text)]));
  return withClient(values, {}, async (client) => {
    const admin = client.admin();
    if (values.describe) return describe(admin, named);
    const entity = Object.fromEntries(named.map(({ of, name }) => [of.part, name ?? null])) as QuotaEntity;
    await admin.alterClientQuotas([{ entity, set: limits, remove: remove as never }]).orThrow();
    const { of, name } = named[0] as Named;
    const what = name === null ? `default config for ${of.type} in the cluster` : `config for ${of.flag} ${name}`;
    process.stdout.write(`Completed updating ${what}.\n`);
    return 0;
  });
}

function numberOf(key: string, text: string): number {
  const number = text.trim() === '' ? Number.NaN : Number(text);
  if (Number.isFinite(number)) return number;
  throw new UsageError(`--add-config ${key} must be a number, not '${text}'`);
}

interface Named {
  readonly of: ClientType;
  /** Null selects the default entity, and undefined selects all entities of the type. */
  readonly name: string | null | undefined;
}

/** Names are matched with types in the order in which they are given, as in Kafka. */
function entitiesIn(argv: readonly string[]): readonly Named[] {
  const types: ClientType[] = [];
  const names: (string | null)[] = [];
  const named: Named[] = [];
  for (const [word, value] of wordsOf(argv)) {
    const short = clientTypes.find(({ flag }) => word === `--${flag}` || word === `--${flag}-defaults`);
    if (short !== undefined) named.push({ of: short, name: word.endsWith('-defaults') ? null : value });
    else if (word === '--entity-name') names.push(value);
    else if (word === '--entity-default') names.push(null);
    else if (word === '--entity-type') types.push(typeNamed(value));
  }
  if (names.length > types.length) throw new UsageError('there are more entity names than entity types');
  const all = [...types.map((of, i) => ({ of, name: names[i] })), ...named];
  if (new Set(all.map(({ of }) => of)).size < all.length) throw new UsageError('an entity type is specified twice');
  if (all.length > 1 && all.some(({ of }) => of.type === 'ips')) {
    throw new UsageError('--entity-type ips cannot be combined with users or clients');
  }
  return all;
}

function typeNamed(value: string): ClientType {
  const found = clientTypes.find(({ type }) => type === value);
  if (found !== undefined) return found;
  throw new UsageError(`--entity-type ${value} cannot be combined with users, clients or ips`);
}

async function describe(admin: Admin, named: readonly Named[]): Promise<number> {
  const filter = Object.fromEntries(named.map(({ of, name }) => [of.part, name === undefined ? true : name]));
  const found = await admin.describeClientQuotas({ ...(filter as ClientQuotaFilter), strict: true });
  for (const quota of found) process.stdout.write(`${lineOf(quota)}\n`);
  const [first, ...others] = named;
  if (first?.of.type === 'users' && first.name !== null && others.length === 0) {
    await describePasswords(admin, first.name);
  }
  return 0;
}

function lineOf({ entity, limits }: ClientQuota): string {
  const parts = clientTypes.flatMap(({ part, title }) => {
    const name = entity[part];
    if (name === undefined) return [];
    return name === null ? `the default ${title}` : `${title} '${name}'`;
  });
  // Java prints these numbers with a fraction.
  const values = Object.entries(limits).map(
    ([key, value]) => `${key}=${Number.isInteger(value) ? `${value}.0` : value}`,
  );
  return `Quota configs for ${parts.join(', ')} are ${values.join(', ')}`;
}
