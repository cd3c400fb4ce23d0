import type {
  AccessControlEntry,
  AclBindingFilter,
  AclOperation,
  AclPermissionType,
  AclResourceType,
} from '@naru/client';
import { bootstrapFlags } from '../connection.ts';
import { type FlagValues, keyValues, UsageError } from '../flags.ts';

export const flags = {
  ...bootstrapFlags,
  add: { kind: 'switch', doc: 'Create ACLs' },
  remove: { kind: 'switch', doc: 'Delete the given ACLs, or those of all principals if none is given' },
  list: { kind: 'switch', doc: 'Show the ACLs of the given resources, or all' },
  topic: { kind: 'list', value: 'name', doc: "Topic to which the ACLs apply; '*': all" },
  group: { kind: 'list', value: 'id', doc: "Consumer group to which the ACLs apply; '*': all" },
  cluster: { kind: 'optional', value: 'kafka-cluster', doc: 'The ACLs apply to the cluster' },
  'transactional-id': { kind: 'list', value: 'id', doc: "Transactional id to which the ACLs apply; '*': all" },
  'resource-pattern-type': {
    kind: 'value',
    value: 'literal|prefixed|any|match',
    default: 'literal',
    doc: 'prefixed: all names that begin with the given one; with --list and --remove also any: ACLs with exactly this name or prefix, and match: all that apply to the name',
  },
  'allow-principal': { kind: 'list', value: 'User:name', doc: "Principal to allow; 'User:*': all" },
  'allow-host': { kind: 'list', value: 'address', doc: "With --allow-principal: from this address only; '*': all" },
  'deny-principal': {
    kind: 'list',
    value: 'User:name',
    doc: 'Principal to deny, even if other ACLs allow the operation',
  },
  'deny-host': { kind: 'list', value: 'address', doc: 'With --deny-principal: from this address only' },
  operation: { kind: 'list', value: 'name', doc: 'Read, Write, DescribeConfigs, … (default: All)' },
  producer: { kind: 'switch', doc: 'The permissions of a producer: Write, Describe and Create on --topic' },
  idempotent: { kind: 'switch', doc: 'With --producer: also IdempotentWrite on the cluster, for clients before 2.8' },
  consumer: { kind: 'switch', doc: 'The permissions of a consumer: Read and Describe on --topic, Read on --group' },
  principal: { kind: 'list', value: 'User:name', doc: 'With --list: only the ACLs of this principal' },
  force: { kind: 'switch', doc: 'With --remove: do not ask for confirmation' },
  'bootstrap-controller': { kind: 'value', value: 'host:port', doc: 'Not supported; use --bootstrap-server' },
  'delegation-token': { kind: 'value', value: 'id', doc: 'Not supported: there are no delegation tokens' },
  'user-principal': { kind: 'value', value: 'User:name', doc: 'Not supported: there are no delegation tokens' },
  'authorizer-properties': {
    kind: 'list',
    value: 'zookeeper.connect=host:port',
    doc: 'Same as --zookeeper',
    compatibility: 'former',
  },
  authorizer: { kind: 'value', value: 'class', doc: 'The brokers store the ACLs', compatibility: 'ignored' },
} as const;

export type Values = FlagValues<typeof flags>;

export type PatternFilter = NonNullable<AclBindingFilter['pattern']>;

/** Resources, and the entries that the flags specify for them. No entries means all principals. */
export interface Selected {
  readonly pattern: PatternFilter;
  readonly entries: readonly AccessControlEntry[];
  /** Undefined if the flags name no operation. */
  readonly operations: readonly AclOperation[] | undefined;
}

const operationsOf: { readonly [Type in AclResourceType]: readonly AclOperation[] } = {
  topic: ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe-configs', 'alter-configs'],
  group: ['read', 'delete', 'describe', 'describe-configs', 'alter-configs'],
  cluster: ['create', 'alter', 'describe', 'cluster-action', 'describe-configs', 'alter-configs', 'idempotent-write'],
  'transactional-id': ['write', 'describe'],
};

/** Validates the combination of flags. */
export function checkFlags(values: Values): void {
  const { add, remove, list, producer, consumer, idempotent } = values;
  const isGiven = (names: readonly (keyof Values)[]): string | undefined => {
    const given = names.find((name) => (Array.isArray(values[name]) ? values[name].length > 0 : values[name]));
    return given && `--${given}`;
  };
  const unsupported = isGiven(['bootstrap-controller', 'delegation-token', 'user-principal']);
  if (unsupported !== undefined) {
    const { doc } = flags[unsupported.slice(2) as 'delegation-token'];
    throw new UsageError(`${unsupported}: ${doc.charAt(0).toLowerCase()}${doc.slice(1)}`);
  }
  if ([add, remove, list].filter(Boolean).length !== 1)
    throw new UsageError('specify exactly one of --list, --add, --remove');
  const entry = ['allow-principal', 'allow-host', 'deny-principal', 'deny-host', 'producer', 'consumer'] as const;
  const [changing, denying] = [list && isGiven(entry), isGiven(['operation', 'deny-principal', 'deny-host'])];
  if (changing) throw new UsageError(`--list and ${changing} cannot be combined; --principal selects a principal`);
  if ((producer || consumer) && denying)
    throw new UsageError(`--producer and --consumer cannot be combined with ${denying}`);
  if (values.principal.length > 0 && !list) throw new UsageError('--principal needs --list');
  if (producer && values.topic.length === 0) throw new UsageError('--producer needs --topic');
  if (idempotent && !producer) throw new UsageError('--idempotent needs --producer');
  if (consumer && (values.topic.length === 0 || values.group.length === 0)) {
    throw new UsageError('--consumer needs --topic and --group');
  }
  for (const kind of ['allow', 'deny'] as const) {
    if (values[`${kind}-host`].length > 0 && values[`${kind}-principal`].length === 0) {
      throw new UsageError(`--${kind}-host needs --${kind}-principal`);
    }
  }
}

/** Returns the coordinators that the flags name. Before Kafka 4.0, the tool could write ACLs to ZooKeeper. */
export function coordinatorsOf(values: Values): string | undefined {
  return values.zookeeper ?? keyValues('authorizer-properties', values['authorizer-properties'])['zookeeper.connect'];
}

/** Returns a line for each name that looks like a wildcard pattern, because only a lone `*` is a wildcard. */
export function remarksOnNames(values: Values): string[] {
  const isLiteral = values['resource-pattern-type'].toLowerCase() === 'literal';
  const resources = (['group', 'transactional-id'] as const).flatMap((flag) =>
    values[flag].flatMap((name) => {
      if (!name.includes('*') || (name.trim() === '*' && isLiteral)) return [];
      const prefix = name.replace(/\.?\*.*/s, '');
      const fix =
        prefix === ''
          ? `--${flag} '*' with the pattern type literal`
          : `--${flag} '${prefix}' --resource-pattern-type prefixed`;
      return [
        `--${flag} '${name}' matches only a name that contains the *, because this * is not a wildcard; use ${fix}`,
      ];
    }),
  );
  const others = (['allow-principal', 'deny-principal', 'allow-host', 'deny-host'] as const).flatMap((flag) =>
    values[flag]
      .filter((name) => name.includes('*') && !/^(?:\w+:)?\*$/.test(name.trim()))
      .map((name) => `--${flag} '${name}' is compared literally, because this * is not a wildcard`),
  );
  return [...resources, ...others];
}

/** The resources that the flags name. */
export function patternsOf(values: Values): readonly PatternFilter[] {
  const patternType = patternTypeOf(values['resource-pattern-type']);
  const named = (['topic', 'group', 'transactional-id'] as const).flatMap((type) =>
    values[type].map((name) => ({ type, name: nameOf(values, name), patternType })),
  );
  return values.cluster === undefined ? named : [...named, theCluster];
}

/** A removal takes names exactly, because a stored ACL can differ from another one only in white space. */
function nameOf({ remove }: Values, text: string): string {
  return remove ? text : text.trim();
}

const theCluster: PatternFilter = { type: 'cluster', name: 'kafka-cluster', patternType: 'literal' };

function patternTypeOf(text: string): PatternFilter['patternType'] {
  const type = text.toLowerCase();
  if (type === 'any') return undefined;
  if (type === 'literal' || type === 'prefixed' || type === 'match') return type;
  throw new UsageError(`--resource-pattern-type must be literal, prefixed, any or match, not '${text}'`);
}

/** The ACLs to add or remove. */
export function selectedOf(values: Values): readonly Selected[] {
  const patterns = patternsOf(values);
  if (patterns.length === 0)
    throw new UsageError('specify a resource: --topic, --group, --transactional-id or --cluster');
  const { producer, consumer, idempotent } = values;
  if (!producer && !consumer) {
    const operations = values.operation.length === 0 ? undefined : values.operation.map(operationOf);
    return patterns.map((pattern) => selection(values, pattern, operations));
  }
  const selected = patterns.flatMap((pattern) => {
    const operations = roleOperations(pattern.type, values);
    return operations.length === 0 ? [] : [selection(values, pattern, operations)];
  });
  return idempotent ? [...selected, selection(values, theCluster, ['idempotent-write'])] : selected;
}

function roleOperations(type: PatternFilter['type'], { producer, consumer }: Values): readonly AclOperation[] {
  const ofProducer = { topic: ['write', 'describe', 'create'], 'transactional-id': ['write', 'describe'] } as const;
  const ofConsumer = { topic: ['read', 'describe'], group: ['read'] } as const;
  const needed = [
    ...(producer ? (ofProducer[type as 'topic'] ?? []) : []),
    ...(consumer ? (ofConsumer[type as 'topic'] ?? []) : []),
  ];
  return [...new Set(needed)];
}

function selection(values: Values, pattern: PatternFilter, operations: Selected['operations']): Selected {
  const supported = operationsOf[pattern.type as AclResourceType];
  const wrong = operations?.find((operation) => operation !== 'all' && !supported.includes(operation));
  if (wrong !== undefined && !values.remove) {
    const names = ['all' as const, ...supported].map(operationName).join(', ');
    throw new UsageError(`--operation ${operationName(wrong)}: the resource type ${pattern.type} has only ${names}`);
  }
  const entries = (['allow', 'deny'] as const).flatMap((kind) => entriesOf(values, kind, operations ?? ['all']));
  return { pattern, entries, operations };
}

function entriesOf(
  values: Values,
  permissionType: AclPermissionType,
  operations: readonly AclOperation[],
): AccessControlEntry[] {
  const [principals, hosts] = [values[`${permissionType}-principal`], values[`${permissionType}-host`]];
  return principals.flatMap((principal) =>
    operations.flatMap((operation) =>
      (hosts.length === 0 ? ['*'] : hosts).map((host) => {
        return { principal: nameOf(values, principal), host: host.trim(), operation, permissionType };
      }),
    ),
  );
}

/** Accepts `DescribeConfigs`, as Kafka prints it, and the spellings of Kafka's and Naru's APIs. */
function operationOf(text: string): AclOperation {
  const plain = (name: string): string => name.toLowerCase().replace(/[-_\s]/g, '');
  const all: readonly AclOperation[] = ['all', ...new Set(Object.values(operationsOf).flat())];
  const found = all.find((operation) => plain(operation) === plain(text));
  if (found !== undefined) return found;
  throw new UsageError(`--operation must be one of ${all.map(operationName).join(', ')}, not '${text}'`);
}

function operationName(operation: AclOperation): string {
  return operation.replace(/(?:^|-)([a-z])/g, (_, letter: string) => letter.toUpperCase());
}
