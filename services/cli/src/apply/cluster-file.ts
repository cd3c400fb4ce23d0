import {
  canonicalHost,
  clusterName,
  internalTopicRefusal,
  isUserNameTooLong,
  logConfigDefinition,
  operations,
  parseAcl,
  topicNameProblem,
} from '@naru/broker/validation';
import type { AclBinding, AclResourceType, QuotaEntity, QuotaLimits, ScramMechanismName } from '@naru/client';
import { ConfigError } from '@naru/config';
import { scramIterations, scramMechanismNames } from '@naru/kafka-protocol';
import { canonicalValue } from './setting-changes.ts';
import { type Fields, fieldsOf, itemsOf, Mistake, parseValues, textOf, type Value } from './yaml-values.ts';

export interface Located<T> {
  readonly line: number;
  readonly value: T;
}

export interface TopicEntry {
  readonly line: number;
  readonly name: string;
  readonly partitions: Located<number> | undefined;
  readonly replicationFactor: Located<number> | undefined;
  readonly configs: ReadonlyMap<string, Located<string>>;
}

export interface UserEntry {
  readonly line: number;
  readonly name: string;
  readonly mechanism: ScramMechanismName;
  readonly iterations: number | undefined;
  readonly password: string | undefined;
}

export interface QuotaEntry {
  readonly line: number;
  readonly entity: QuotaEntity;
  readonly limits: ReadonlyMap<keyof QuotaLimits, number>;
}

/** The valid entries of a file for `naru apply`, and the first mistake of each other entry. */
export interface ClusterFile {
  readonly topics: readonly TopicEntry[];
  readonly users: readonly UserEntry[];
  readonly acls: readonly Located<AclBinding>[];
  readonly quotas: readonly QuotaEntry[];
  readonly mistakes: readonly Mistake[];
}

/** Returns the password from the source that the entry names, or from the default source. Throws if it cannot. */
export type PasswordReader = (
  user: string,
  source?: { readonly key: 'passwordFile' | 'passwordEnv'; readonly name: string },
) => string | undefined;

/** The key that names the resource of an ACL. */
export const resourceKeys: Readonly<Record<AclResourceType, string>> = {
  topic: 'topic',
  group: 'group',
  cluster: 'cluster',
  'transactional-id': 'transactionalId',
};
export const entityKeys = ['user', 'clientId', 'ip'] as const;
const limitKeys = [
  'producer_byte_rate',
  'consumer_byte_rate',
  'request_percentage',
  'controller_mutation_rate',
  'connection_creation_rate',
] as const;
const sections = ['topics', 'users', 'acls', 'quotas'];
export const mistakesMax = 100;

/** Checks everything that can be checked without a cluster. */
export function parseClusterFile(text: string, readPassword: PasswordReader): ClusterFile {
  const mistakes: Mistake[] = [];
  const attempt = <T>(read: () => T[]): T[] => {
    try {
      return mistakes.length > mistakesMax ? [] : read();
    } catch (error) {
      if (!(error instanceof Mistake)) throw error;
      mistakes.push(error);
      return [];
    }
  };
  const documents = attempt(() => {
    const all = parseValues(text).map((document) => fieldsOf(document, 'the file', sections));
    if (all.some((fields) => sections.some((name) => fields.has(name)))) return all;
    throw new Mistake({ line: 1 }, `the file has none of ${sections.join(', ')}`);
  });
  const entriesOf = (section: string): Value[] => documents.flatMap((fields) => itemsOf(fields.get(section)));
  const distinct = <T>(section: string, read: (entry: Value) => T, identify: (entry: T) => string): T[] => {
    const lines = new Map<string, number>();
    return entriesOf(section).flatMap((value) =>
      attempt(() => {
        const entry = read(value);
        const other = lines.get(identify(entry));
        if (other !== undefined) throw new Mistake(value, `the name collides with that of the entry on line ${other}`);
        lines.set(identify(entry), value.line);
        return [entry];
      }),
    );
  };
  return {
    // Brokers reject a name that differs from another only in '.' and '_'.
    topics: distinct('topics', topicOf, ({ name }) => name.replaceAll('.', '_')),
    users: distinct('users', (entry) => userOf(entry, readPassword), userText),
    acls: entriesOf('acls').flatMap((entry) => attempt(() => aclsOf(entry))),
    quotas: distinct('quotas', quotaOf, ({ entity }) => quotaText(entity)),
    mistakes,
  };
}

function topicOf(entry: Value): TopicEntry {
  const fields = fieldsOf(entry, 'a topic', ['name', 'partitions', 'replicationFactor', 'configs']);
  const name = required(entry, fields, 'name');
  const problem = topicNameProblem(name.value) ?? internalTopicRefusal(name.value)?.message;
  if (problem !== undefined) throw new Mistake(name, problem);
  const configs = [...fieldsOf(fields.get('configs'), 'configs')];
  return {
    line: entry.line,
    name: name.value,
    partitions: wholeNumber(fields, 'partitions', { min: 1, max: 2 ** 31 - 1 }),
    replicationFactor: wholeNumber(fields, 'replicationFactor', { min: 1, max: 2 ** 15 - 1 }),
    configs: new Map(configs.map(([key, field]) => [key, settingOf(key, field)])),
  };
}

function settingOf(key: string, field: Value): Located<string> {
  try {
    if (!logConfigDefinition.has(key)) throw logConfigDefinition.unknownKey(key);
    const text = (Array.isArray(field.content) ? field.content : [field]).map((item) => textOf(item, key)).join(',');
    const value = canonicalValue(key, text);
    logConfigDefinition.parseValue(key, value);
    return { line: field.line, value };
  } catch (error) {
    throw error instanceof ConfigError ? new Mistake(field, error.message) : error;
  }
}

function userOf(entry: Value, readPassword: PasswordReader): UserEntry {
  const inline = fieldsOf(entry, 'a user').get('password');
  if (inline !== undefined)
    throw new Mistake(inline, 'the file must not contain a password; use passwordFile or passwordEnv');
  const sources = ['passwordFile', 'passwordEnv'] as const;
  const fields = fieldsOf(entry, 'a user', ['name', 'mechanism', 'iterations', ...sources]);
  const name = required(entry, fields, 'name');
  if (isUserNameTooLong(name.value)) throw new Mistake(name, 'the name of the user is too long');
  const mechanism = choice(fields.get('mechanism'), 'mechanism', scramMechanismNames) ?? 'SCRAM-SHA-512';
  const iterations = wholeNumber(fields, 'iterations', scramIterations)?.value;
  const [source, second] = sources
    .filter((key) => fields.has(key))
    .map((key) => ({ key, ...required(entry, fields, key) }));
  if (second !== undefined) throw new Mistake(second, 'specify only one of passwordFile and passwordEnv');
  try {
    const password = readPassword(name.value, source && { key: source.key, name: source.value });
    return { line: entry.line, name: name.value, mechanism, iterations, password };
  } catch (error) {
    throw new Mistake(
      source ?? entry,
      `cannot read the password of ${quoted(name.value)}: ${(error as Error).message}`,
    );
  }
}

function aclsOf(entry: Value): Located<AclBinding>[] {
  const resources = Object.values(resourceKeys);
  const fields = fieldsOf(entry, 'an ACL', [
    'principal',
    ...resources,
    'patternType',
    'operations',
    'permission',
    'host',
  ]);
  const [type, second] = (Object.keys(resourceKeys) as AclResourceType[]).filter((one) =>
    fields.has(resourceKeys[one]),
  );
  if (type === undefined || second !== undefined)
    throw new Mistake(entry, `an ACL needs exactly one of ${resources.join(', ')}`);
  const patternType = choice(fields.get('patternType'), 'patternType', ['literal', 'prefixed']) ?? 'literal';
  const permissionType = choice(fields.get('permission'), 'permission', ['allow', 'deny']) ?? 'allow';
  // Each field is checked within a valid ACL, so that a mistake names the line of that field.
  const valid = { resourceType: type, resourceName: clusterName, patternType, principal: 'User:*', host: '*' };
  const checked = (key: string, field: keyof typeof valid): string => {
    const given = required(entry, fields, key);
    const parsed = parseAcl({ ...valid, operation: 'all', permission: permissionType, [field]: given.value });
    if (!parsed.ok) throw new Mistake(given, parsed.message);
    return given.value;
  };
  const pattern = { type, patternType, name: checked(resourceKeys[type], 'resourceName') };
  const principal = checked('principal', 'principal');
  const host = fields.has('host') ? checked('host', 'host') : '*';
  const listed = itemsOf(fields.get('operations')).flatMap(
    (item) => choice(item, 'an operation', ['all', ...operations]) ?? [],
  );
  if (listed.length === 0) throw new Mistake(entry, 'an ACL needs operations, such as [read, write]');
  return Array.from(new Set(listed), (operation) => ({
    line: entry.line,
    value: { pattern, entry: { principal, host, operation, permissionType } },
  }));
}

function quotaOf(entry: Value): QuotaEntry {
  const fields = fieldsOf(entry, 'a quota', [...entityKeys, ...limitKeys]);
  const parts = entityKeys.filter((key) => fields.has(key));
  if (parts.length === 0) throw new Mistake(entry, `a quota needs one of ${entityKeys.join(', ')}`);
  const nameOf = (key: string): string | null =>
    fields.get(key)?.content === null ? null : required(entry, fields, key).value;
  const limits = new Map<keyof QuotaLimits, number>();
  for (const key of limitKeys.filter((one) => fields.has(one))) {
    const given = required(entry, fields, key);
    const limit = Number(given.value);
    if (!(limit > 0 && Number.isFinite(limit)))
      throw new Mistake(given, `${key} must be a positive number, not ${quoted(given.value)}`);
    limits.set(key, limit);
  }
  if (limits.size === 0) throw new Mistake(entry, `a quota needs one of ${limitKeys.join(', ')}`);
  return { line: entry.line, entity: Object.fromEntries(parts.map((key) => [key, nameOf(key)])), limits };
}

function required(entry: Value, fields: Fields, key: string): Located<string> {
  const field = fields.get(key);
  if (field === undefined) throw new Mistake(entry, `${key} is missing`);
  if (field.content === '') throw new Mistake(field, `${key} is empty`);
  return { line: field.line, value: textOf(field, key) };
}

function wholeNumber(
  fields: Fields,
  key: string,
  { min, max }: Readonly<Record<'min' | 'max', number>>,
): Located<number> | undefined {
  const field = fields.get(key);
  if (field === undefined) return undefined;
  const text = textOf(field, key);
  const value = Number(text);
  if (Number.isInteger(value) && value >= min && value <= max) return { line: field.line, value };
  throw new Mistake(field, `${key} must be a whole number from ${min} to ${max}, not ${quoted(text)}`);
}

/** Also accepts the spellings of Kafka's tools, such as `DescribeConfigs` and `DESCRIBE_CONFIGS`. */
function choice<const T extends string>(field: Value | undefined, what: string, choices: readonly T[]): T | undefined {
  if (field === undefined) return undefined;
  const fold = (word: string): string => word.toLowerCase().replace(/[-_]/g, '');
  const text = textOf(field, what);
  const found = choices.find((one) => fold(one) === fold(text));
  if (found === undefined)
    throw new Mistake(field, `${what} must be one of ${choices.join(', ')}, not ${quoted(text)}`);
  return found;
}

// These texts also identify their subjects, so different names must give different texts.

export function quoted(name: string): string {
  return /^[\w.:*/,@-]+$/.test(name) ? name : JSON.stringify(name);
}

export function userText({ name, mechanism }: Pick<UserEntry, 'name' | 'mechanism'>): string {
  return `user ${quoted(name)} (${mechanism})`;
}

export function aclText({ pattern, entry }: AclBinding): string {
  const resource = `${pattern.type} ${pattern.patternType === 'prefixed' ? 'prefix ' : ''}${quoted(pattern.name)}`;
  const host = entry.host === '*' ? '' : ` from ${quoted(entry.host)}`;
  return `ACL ${entry.permissionType} ${quoted(entry.principal)} ${entry.operation} on ${resource}${host}`;
}

export function quotaText(entity: QuotaEntity): string {
  const parts = entityKeys.flatMap((key) => {
    const name = entity[key];
    if (name === undefined) return [];
    return name === null ? `the default ${key}` : `${key} ${quoted((key === 'ip' && canonicalHost(name)) || name)}`;
  });
  return `quota of ${parts.join(' and ')}`;
}
