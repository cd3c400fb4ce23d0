import { type ClientOptions, ConfigError } from '@naru/client';
import { clientSettings } from '@naru/client/internal';
import { camelCase, closest } from '@naru/config';
import { type Duration, milliseconds } from '../duration.ts';
import { TopologyError } from '../errors.ts';
import type { FailurePolicy } from '../tasks/failures.ts';
import type { ErrorAction } from './options.ts';
import { sharedProperties } from './shared-properties.ts';

type Input = Readonly<Record<string, unknown>>;

/** Returns the value of a setting, or throws an error that describes the valid values. */
type Reader<T> = (given: unknown) => T;

function checked<T>(wanted: string, isValid: (given: unknown) => boolean): Reader<T> {
  return (given) => {
    if (isValid(given)) return given as T;
    throw new RangeError(`it must be ${wanted}`);
  };
}

const numeric = (given: unknown): unknown =>
  typeof given === 'string' && /^-?\d+$/.test(given) ? Number(given) : given;
const duration: Reader<number> = (given) => milliseconds(numeric(given) as Duration);
const durationOrNone: Reader<number> = (given) => (numeric(given) === -1 ? -1 : duration(given));
const text = (wanted: string, form: RegExp): Reader<string> =>
  checked(wanted, (given) => typeof given === 'string' && form.test(given));
const name = text("a name of letters, digits, '.', '_' and '-'", /^[\w.-]{1,240}$/);
const oneOf = <const T extends string>(...values: readonly T[]): Reader<T> =>
  checked(values.join(' or '), (given) => values.includes(given as T));
const policy = <const T extends string>(...values: readonly T[]): Reader<FailurePolicy<T>> =>
  checked(`${values.join(', ')} or a function`, (given) => typeof given === 'function' || values.includes(given as T));

function atLeast(min: number): Reader<number> {
  const read = checked<number>(`a whole number of at least ${min}`, (n) => Number.isSafeInteger(n) && Number(n) >= min);
  return (given) => read(numeric(given));
}

/** Reads the settings of a client and rejects those on which the processing guarantee depends. */
function settingsWithout(...reserved: readonly string[]): Reader<Input> {
  return (given) => {
    if (typeof given !== 'object' || given === null) throw new RangeError('it must be an object with settings');
    const entries = Object.entries(given).map(([key, value]) => [camelCase(key), value] as const);
    const [taken] = entries.find(([key]) => reserved.includes(key)) ?? [];
    if (taken !== undefined) throw new RangeError(`Streams sets ${taken} itself: remove it`);
    return Object.fromEntries(entries.filter(([, value]) => value !== undefined));
  };
}

const readers = {
  applicationId: name,
  processingGuarantee: oneOf('at_least_once', 'exactly_once_v2'),
  instanceId: text('text', /^/),
  commitInterval: duration,
  stateDir: checked<string | false>(
    'a path or false',
    (dir) => dir === false || (typeof dir === 'string' && dir !== ''),
  ),
  stateCleanupDelay: duration,
  cacheMaxBytes: atLeast(0),
  threads: atLeast(1),
  maxTaskIdle: durationOrNone,
  maxTimestampAhead: durationOrNone,
  bufferedRecordsPerPartition: atLeast(1),
  groupProtocol: oneOf('classic', 'streams'),
  numStandbyReplicas: atLeast(0),
  maxWarmupReplicas: atLeast(1),
  acceptableRecoveryLag: atLeast(0),
  probingRebalanceInterval: duration,
  replicationFactor: atLeast(-1),
  applicationServer: text('host:port', /^([\w.-]+|\[[\da-f:.]+\]):\d{1,5}$/i),
  consumer: settingsWithout(
    'groupId',
    'groupInstanceId',
    'groupProtocol',
    'enableAutoCommit',
    'partitionAssignmentStrategy',
  ),
  producer: settingsWithout('transactionalId'),
  onDeserializationError: policy('skip', 'fail'),
  onProcessingError: policy('skip', 'fail'),
  onProductionError: policy('skip', 'fail', 'retry'),
  deadLetter: name,
  onError: checked<(error: unknown) => ErrorAction>('a function', (given) => typeof given === 'function'),
};

type Name = keyof typeof readers;
type Values = { readonly [N in Name]: ReturnType<(typeof readers)[N]> };

/** The Java names, in camel case, of settings that have a different name here. */
const javaNames: ReadonlyMap<string, Name> = new Map([
  ['groupInstanceId', 'instanceId'],
  ['commitIntervalMs', 'commitInterval'],
  ['stateCleanupDelayMs', 'stateCleanupDelay'],
  ['statestoreCacheMaxBytes', 'cacheMaxBytes'],
  ['cacheMaxBytesBuffering', 'cacheMaxBytes'],
  ['numStreamThreads', 'threads'],
  ['maxTaskIdleMs', 'maxTaskIdle'],
  ['maxTimestampAheadMs', 'maxTimestampAhead'],
  ['probingRebalanceIntervalMs', 'probingRebalanceInterval'],
  ['errorsDeadLetterQueueTopicName', 'deadLetter'],
]);

const defaults = {
  stateCleanupDelay: 600_000,
  cacheMaxBytes: 10 * 1_024 * 1_024,
  threads: 1,
  maxTaskIdle: 0,
  bufferedRecordsPerPartition: 1_000,
  consumer: {},
  producer: {},
};

/** The default intervals between transactions. In a backlog, throughput matters more than the delay of results. */
export const transactionalCommitMs = { usual: 100, inBacklog: 5_000 };

/** The validated options of an application. Durations are in milliseconds. */
export type Settings = Partial<Values> &
  Pick<Values, keyof typeof defaults | 'applicationId' | 'commitInterval'> & {
    /** Unless `processingGuarantee` is given, this is false until `withDefaultGuarantee` has seen the topology. */
    readonly isExactlyOnce: boolean;
    /** The longest interval between commits while a task has a backlog. */
    readonly backlogCommitInterval: number;
    /** The SDK validates these options. */
    readonly client: ClientOptions;
    /** The keys of a properties file that have no effect. */
    readonly withoutEffect: readonly string[];
  };

/** Throws a single `ConfigError` that lists all problems. */
export function settingsOf(options: object): Settings {
  const own: Record<string, unknown> = {};
  const client: Record<string, unknown> = {};
  const shared = sharedProperties({ ...options }, (key) => Object.hasOwn(readers, ownName(key)));
  const problems = [...shared.problems];
  for (const [key, given] of Object.entries(nested(shared.options))) {
    const known = ownName(key);
    if (given === undefined) continue;
    if (!Object.hasOwn(readers, known)) {
      const meant = closest(known, Object.keys(readers));
      if (meant === undefined || known === 'protocol') client[key] = given;
      else problems.push(`unknown setting '${key}': did you mean '${meant}'?`);
      continue;
    }
    try {
      own[known] = readers[known as Name](given);
    } catch (error) {
      problems.push(`invalid value for '${key}': ${(error as Error).message}`);
    }
  }
  const { applicationId } = own;
  if (typeof applicationId !== 'string' || /^\.+$/.test(applicationId))
    throw new TopologyError("Streams needs an 'applicationId' of letters, digits, '.', '_' and '-'");
  if (problems.length > 0) throw new ConfigError(problems.join('; '));
  const isExactlyOnce = own.processingGuarantee === 'exactly_once_v2';
  const { usual, inBacklog } = isExactlyOnce ? transactionalCommitMs : { usual: 30_000, inBacklog: 30_000 };
  const backlogCommitInterval = (own.commitInterval as number | undefined) ?? inBacklog;
  const derived = { applicationId, isExactlyOnce, backlogCommitInterval, client, withoutEffect: shared.withoutEffect };
  return { ...defaults, commitInterval: usual, ...own, ...derived };
}

/** Whether an application or its clients have a setting with this name, or the name is in Java's dotted form. */
export function isSetting(key: string): boolean {
  const ofClients = Object.values(clientSettings).flatMap((settings) => Object.keys(settings).map(camelCase));
  const others = ['runtime', 'ssl', 'sasl', 'protocol'];
  return key.includes('.') || Object.hasOwn(readers, ownName(key)) || [...ofClients, ...others].includes(key);
}

function ownName(key: string): string {
  return javaNames.get(camelCase(key)) ?? camelCase(key);
}

/** Moves consumer and producer settings into their own objects. As in Java, the prefix is optional. */
function nested(options: Input | undefined): Input {
  const result: Record<string, unknown> = { ...options };
  for (const [key, value] of Object.entries(result)) {
    const [, client = clientOf(key), setting = key] = /^(?:main\.)?(consumer|producer)\.(.+)$/.exec(key) ?? [];
    if (client === undefined) continue;
    result[client] = { ...(result[client] as Input), [setting]: value };
    result[key] = undefined;
  }
  return result;
}

/** Returns the client that owns a setting, or undefined if the setting belongs to all clients or to the application. */
function clientOf(key: string): 'consumer' | 'producer' | undefined {
  const has = (client: keyof typeof clientSettings): boolean =>
    Object.keys(clientSettings[client]).some((setting) => camelCase(setting) === camelCase(key));
  if (Object.hasOwn(readers, ownName(key)) || has('common')) return undefined;
  return (['consumer', 'producer'] as const).find(has);
}
