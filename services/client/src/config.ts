import {
  type ClientKind,
  type ConfigDefinition,
  type ConfigValues,
  camelCase,
  cannotBeUsed,
  defineConfig,
  ConfigError as InvalidSetting,
  ProblemCollector,
  type Settings,
  sslSettings,
  unknownKeyError,
  withKafkaNames,
} from '@naru/config';
import { codecProblem } from '@naru/record';
import { parseIsoDuration } from '@naru/runtime/units';
import { ConfigError } from './errors.ts';
import { type OauthBearerProvider, oauthBearerSettings } from './oauth-option.ts';
import {
  credentialsOf,
  type OauthBearerOption,
  providerIn,
  type SaslOption,
  saslMechanisms,
  settingsOfSaslOption,
} from './sasl-option.ts';
import { type SslOption, settingsOfSslOption } from './ssl-option.ts';
import { type SettingsReader, sortSettings } from './unsupported-settings.ts';

/** Settings of every client. Names, defaults and meaning are those of Kafka 4.x. */
const commonSettings = {
  'bootstrap.servers': {
    type: 'list',
    doc: 'host:port of one or more brokers, tried in this order until one responds',
  },
  protocol: {
    type: 'string',
    default: 'auto',
    oneOf: ['auto', 'naru', 'kafka'],
    doc: "naru: gRPC; kafka: Kafka's protocol, which Apache Kafka requires; auto: gRPC unless the broker speaks only Kafka's",
  },
  'client.id': { type: 'string', default: 'naru', doc: 'Name of the application, in logs and for quotas' },
  'request.timeout.ms': { type: 'int', default: 30_000, min: 1, doc: 'Time limit for the response to a request' },
  'default.api.timeout.ms': { type: 'int', default: 60_000, min: 1, doc: 'Time limit for a call, retries included' },
  'retry.backoff.ms': {
    type: 'long',
    default: 100,
    min: 0,
    doc: 'Backoff before the first retry; doubles each time, but only once in the first seconds of a failover',
  },
  'retry.backoff.max.ms': { type: 'long', default: 1_000, min: 0, doc: 'Maximum backoff before a retry' },
  'reconnect.backoff.ms': {
    type: 'long',
    default: 50,
    min: 0,
    doc: 'Backoff before the first reconnection attempt; doubles each time',
  },
  'reconnect.backoff.max.ms': {
    type: 'long',
    default: 1_000,
    min: 0,
    doc: 'Maximum backoff before a reconnection attempt',
  },
  'socket.connection.setup.timeout.ms': {
    type: 'long',
    default: 10_000,
    min: 1,
    doc: 'Time limit for one connection attempt; the first attempt after a success is limited to 3 s',
  },
  'metadata.max.age.ms': { type: 'long', default: 300_000, min: 0, doc: 'Metadata older than this is fetched again' },
  'metadata.cluster.check.enable': {
    type: 'boolean',
    default: true,
    doc: 'Each connection verifies the ids of its cluster and broker; disable it behind a proxy that changes these ids',
  },
  'security.protocol': {
    type: 'string',
    oneOf: ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'],
    anyCase: true,
    default: 'PLAINTEXT',
    doc: 'SSL: connections to brokers are encrypted; SASL_PLAINTEXT, SASL_SSL: the client authenticates with SASL',
  },
  ...sslSettings,
  'sasl.mechanism': {
    type: 'string',
    oneOf: saslMechanisms,
    anyCase: true,
    doc: 'SASL mechanism with which the client authenticates, with security.protocol=SASL_SSL or SASL_PLAINTEXT',
  },
  'sasl.username': { type: 'string', doc: 'Name of the user, instead of sasl.jaas.config' },
  'sasl.password': { type: 'string', isSecret: true, doc: 'Password of the user, instead of sasl.jaas.config' },
  'sasl.jaas.config': {
    type: 'string',
    isSecret: true,
    doc: 'User name and password in the JAAS format of Java clients: `org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="…";`',
  },
  ...oauthBearerSettings,
} as const satisfies Settings;

const serdeDoc =
  'string, short, integer, long, float, double, boolean, bytes, uuid, json, void, or the class in Java; an object in `key` or `value` takes precedence';

const producerSettings = {
  ...commonSettings,
  acks: {
    type: 'string',
    default: 'all',
    oneOf: ['all', '-1', '0', '1'],
    doc: 'Replicas that must have a record before it is acknowledged: all (in-sync replicas), 1 (the leader) or 0 (no acknowledgement)',
  },
  'enable.idempotence': {
    type: 'boolean',
    default: true,
    doc: 'Ensures that retries write no duplicates and preserve order; requires acks=all, retries and at most 5 requests in flight',
  },
  'transactional.id': {
    type: 'string',
    default: '',
    doc: 'Enables transactions; a new producer with the same id fences this producer',
  },
  'transaction.timeout.ms': {
    type: 'int',
    default: 60_000,
    min: 1,
    doc: 'Time after which the brokers abort an open transaction; must not exceed their transaction.max.timeout.ms',
  },
  'batch.size': {
    type: 'int',
    default: 16_384,
    min: 0,
    doc: 'Size in bytes of a batch of one partition; 0 sends each record in a batch of its own; if it is not set, waiting batches grow up to 256 KiB on the Kafka protocol',
  },
  'linger.ms': {
    type: 'long',
    default: 5,
    min: 0,
    doc: 'How long a batch that is not full waits for more records; if it is not set, a batch does not wait while waiting gathers nothing; default with a transactional.id: 0',
  },
  'buffer.memory': {
    type: 'long',
    default: 33_554_432,
    min: 1,
    doc: 'Bytes of records that are buffered until the brokers acknowledge them',
  },
  'max.block.ms': { type: 'long', default: 60_000, min: 0, doc: 'How long send waits for metadata and buffer memory' },
  'max.request.size': {
    type: 'int',
    default: 1_048_576,
    min: 1,
    doc: 'Maximum size of a request in bytes, which also limits the size of a record',
  },
  'compression.type': {
    type: 'string',
    default: 'none',
    oneOf: ['none', 'gzip', 'snappy', 'lz4', 'zstd'],
    doc: 'Compression of batches',
  },
  'compression.gzip.level': {
    type: 'int',
    default: -1,
    min: -1,
    max: 9,
    doc: 'From 1 (fast) to 9 (small); -1: the default of gzip',
  },
  'compression.zstd.level': {
    type: 'int',
    default: 3,
    min: -131_072,
    max: 22,
    doc: 'Higher levels are slower and compress better',
  },
  'max.in.flight.requests.per.connection': {
    type: 'int',
    default: 5,
    min: 1,
    doc: 'Maximum number of requests in flight per broker; the records of a partition stay in order with any value',
  },
  retries: {
    type: 'int',
    default: 2_147_483_647,
    min: 0,
    doc: 'Number of retries of a batch; delivery.timeout.ms limits them as well',
  },
  'delivery.timeout.ms': {
    type: 'int',
    default: 120_000,
    min: 1,
    doc: 'Time limit from send until a record has succeeded or failed',
  },
  'key.serializer': { type: 'string', default: '', doc: serdeDoc },
  'value.serializer': { type: 'string', default: '', doc: serdeDoc },
  'partitioner.ignore.keys': { type: 'boolean', default: false, doc: 'Chooses partitions as if no record had a key' },
  'partitioner.adaptive.partitioning.enable': {
    type: 'boolean',
    default: true,
    doc: 'Sends more records without a key to partitions with shorter queues (KIP-794)',
  },
  'partitioner.rack.aware': {
    type: 'boolean',
    default: false,
    doc: 'Sends records without a key to the partitions whose leader is in client.rack, if there are any (KIP-1123)',
  },
  'client.rack': { type: 'string', default: '', doc: 'Rack of the producer, which partitioner.rack.aware requires' },
  'partitioner.class': {
    type: 'string',
    default: 'default',
    oneOf: ['default', 'uniform-sticky', 'round-robin'],
    doc: 'default: murmur2 hash of the key, sticky without a key; uniform-sticky: sticky for all records; round-robin: in turn',
  },
} as const satisfies Settings;

const consumerSettings = {
  ...commonSettings,
  'fetch.min.bytes': {
    type: 'int',
    default: 1,
    min: 0,
    doc: 'The broker responds to a fetch when this many bytes are available',
  },
  'fetch.max.wait.ms': {
    type: 'int',
    default: 500,
    min: 0,
    doc: 'Maximum time that the broker waits for fetch.min.bytes',
  },
  'fetch.max.bytes': {
    type: 'int',
    default: 52_428_800,
    min: 1,
    doc: 'Maximum number of bytes that are prefetched across all partitions',
  },
  'max.partition.fetch.bytes': {
    type: 'int',
    default: 1_048_576,
    min: 1,
    doc: 'Maximum number of bytes per partition in a fetch response',
  },
  'max.poll.records': { type: 'int', default: 500, min: 1, doc: 'Maximum number of records that one poll returns' },
  'auto.offset.reset': {
    type: 'string',
    default: 'earliest',
    doc: 'Where to start without a valid offset: earliest, latest, none (an error) or by_duration:PT1H. Unless it is set, a consumer without a group.id first starts at the end',
  },
  'key.deserializer': { type: 'string', default: '', doc: serdeDoc },
  'value.deserializer': { type: 'string', default: '', doc: serdeDoc },
  'check.crcs': { type: 'boolean', default: true, doc: 'Checks the CRC of every batch that is read' },
  'isolation.level': {
    type: 'string',
    default: 'read_committed',
    oneOf: ['read_uncommitted', 'read_committed'],
    doc: 'read_committed returns only records of committed transactions, and records without a transaction',
  },
  'group.id': {
    type: 'string',
    default: '',
    doc: 'Consumers with the same group.id share the partitions and committed offsets',
  },
  'group.protocol': {
    type: 'string',
    default: 'classic',
    oneOf: ['classic', 'consumer'],
    anyCase: true,
    doc: 'classic: a member computes the assignment; consumer: the coordinator does, without pausing the other members (KIP-848)',
  },
  'group.remote.assignor': {
    type: 'string',
    default: '',
    doc: "With group.protocol=consumer: uniform or range; empty: the brokers' default",
  },
  'group.instance.id': {
    type: 'string',
    default: '',
    doc: 'Makes the consumer a static member, which keeps its partitions when it restarts within session.timeout.ms (KIP-345)',
  },
  'enable.auto.commit': {
    type: 'boolean',
    default: true,
    doc: 'Commits the offsets of processed records periodically',
  },
  'auto.commit.interval.ms': { type: 'int', default: 5_000, min: 0, doc: 'Interval of the automatic commits' },
  'session.timeout.ms': {
    type: 'int',
    default: 45_000,
    min: 1,
    doc: 'A member without a heartbeat for this time is removed from the group',
  },
  'heartbeat.interval.ms': { type: 'int', default: 3_000, min: 1, doc: 'Interval of the heartbeats' },
  'max.poll.interval.ms': {
    type: 'int',
    default: 300_000,
    min: 1,
    doc: 'A member whose application does not poll for this time leaves the group',
  },
  'rebalance.timeout.ms': {
    type: 'int',
    default: -1,
    min: -1,
    doc: 'How long a rebalance waits for this member; -1: max.poll.interval.ms',
  },
  'partition.assignment.strategy': {
    type: 'list',
    default: ['range', 'cooperative-sticky'],
    doc: 'range, roundrobin, sticky, cooperative-sticky, RoundRobinAssigner (KafkaJS) or the name of a custom assignor; the first one that all members support is used',
  },
  'client.rack': {
    type: 'string',
    default: '',
    doc: 'Rack of the consumer. It reads from a replica in this rack if the brokers set replica.selector.class',
  },
  'exclude.internal.topics': {
    type: 'boolean',
    default: true,
    doc: 'Excludes internal topics from subscriptions by pattern',
  },
} as const satisfies Settings;

/** The function that obtains tokens is in the option `sasl`. */
interface TokenProvider {
  readonly oauthBearerProvider?: OauthBearerProvider | undefined;
}

export type CommonConfig = ConfigValues<typeof commonSettings> & TokenProvider;
export type ProducerConfig = ConfigValues<typeof producerSettings> & TokenProvider;
export type ConsumerConfig = ConfigValues<typeof consumerSettings> &
  TokenProvider & {
    /** Whether a partition first starts at its end, and applies `auto.offset.reset` only after a deletion. */
    readonly startsAtEnd?: boolean;
  };

type CamelCase<Key extends string> = Key extends `${infer Head}.${infer Tail}`
  ? `${Head}${Capitalize<CamelCase<Tail>>}`
  : Key;
type InputOf<T extends Settings> = {
  readonly [Key in (keyof T & string) | CamelCase<keyof T & string>]?:
    | string
    | number
    | boolean
    | readonly string[]
    | undefined;
} & { readonly ssl?: SslOption | undefined; readonly sasl?: SaslOption | OauthBearerOption | undefined };

/**
 * Settings of every client. Keys are written as `linger.ms` or `lingerMs`. Values have their natural type or are
 * strings.
 */
export type CommonConfigInput = InputOf<typeof commonSettings>;
/** Settings of a producer, in the form of `CommonConfigInput`. */
export type ProducerConfigInput = InputOf<typeof producerSettings>;
/** Settings of a consumer, in the form of `CommonConfigInput`. */
export type ConsumerConfigInput = InputOf<typeof consumerSettings>;

/** The settings of a consumer that also apply to a worker. */
const workerKeys = [
  'group.id',
  'client.rack',
  'check.crcs',
  'isolation.level',
  'max.partition.fetch.bytes',
  'key.deserializer',
  'value.deserializer',
] as const;
/** Settings of a worker, in the form of `CommonConfigInput`. */
export type WorkerConfigInput = InputOf<
  typeof commonSettings & Pick<typeof consumerSettings, (typeof workerKeys)[number]>
>;

const common = defineConfig(commonSettings);
const producer = defineConfig(producerSettings);
const consumer = defineConfig(consumerSettings);

/** All settings with their types, defaults, limits and descriptions, for `--help` and documentation. */
export const clientSettings: {
  readonly common: typeof commonSettings;
  readonly producer: typeof producerSettings;
  readonly consumer: typeof consumerSettings;
} = { common: commonSettings, producer: producerSettings, consumer: consumerSettings };

const allSettings: Settings = { ...producerSettings, ...consumerSettings };

/** Describes a kind of client, or without a kind the `Client` itself. */
export function readerOf(kind: ClientKind | undefined): SettingsReader {
  const own = kind === 'producer' ? producerSettings : kind === 'consumer' ? consumerSettings : commonSettings;
  return { kind, own, all: allSettings };
}

/** The values of producer and consumer settings are checked when a producer or consumer is created. */
export function parseCommonConfig(input: CommonConfigInput): CommonConfig {
  return parsed(undefined, common, withKafkaNames(input));
}

/** A producer's own settings override those of the client. Throws one `ConfigError` for all problems. */
export function parseProducerConfig(client: CommonConfigInput, input: ProducerConfigInput): ProducerConfig {
  const settings = merged(client, input);
  const isExplicit = producer.isGiven('enable.idempotence', settings);
  const lingers = producer.isGiven('linger.ms', settings);
  const config = parsed('producer', producer, settings, (values) => [
    // Checked here, because an error while a request is being filled could not be reported to the application.
    codecProblem(values['compression.type']),
    idempotenceProblem(values, isExplicit),
    transactionProblem(values),
    values['partitioner.rack.aware'] && values['client.rack'].trim() === ''
      ? "'partitioner.rack.aware' has no effect without 'client.rack'; set it to the broker.rack of the nearest brokers"
      : undefined,
  ]);
  // A transaction often consists of a few records that the application awaits, so lingering would delay its commit.
  const lingerMs = config['transactional.id'] === '' || lingers ? config['linger.ms'] : 0;
  const isIdempotent = config['enable.idempotence'] && idempotenceConflict(config) === undefined;
  return { ...config, 'linger.ms': lingerMs, 'enable.idempotence': isIdempotent };
}

/** Without these settings, the producer adapts its batches to the load. */
export function givenBatchSettings(
  client: CommonConfigInput,
  input: ProducerConfigInput,
): { hasBatchSize: boolean; hasLingerMs: boolean } {
  const settings = merged(client, input);
  return {
    hasBatchSize: producer.isGiven('batch.size', settings),
    hasLingerMs: producer.isGiven('linger.ms', settings),
  };
}

/**
 * A transaction requires `acks=all` and idempotence, because unreplicated or duplicated records cannot be committed.
 */
function transactionProblem(config: ProducerConfig): string | undefined {
  if (config['transactional.id'] === '') return undefined;
  const reason = config['enable.idempotence'] ? idempotenceConflict(config) : 'enable.idempotence must be true';
  return reason === undefined ? undefined : `with a transactional.id ${reason}`;
}

/** Brokers keep the sequence numbers of the last five batches of a producer. */
const inFlightMaxWithIdempotence = 5;

/**
 * Idempotence is enabled by default, and is silently disabled if other settings conflict with it. A conflict is an
 * error only if idempotence was enabled explicitly (KIP-679). More than 5 requests in flight are an error in either
 * case, as in Kafka 4.
 */
function idempotenceProblem(config: ProducerConfig, isExplicit: boolean): string | undefined {
  if (!config['enable.idempotence']) return undefined;
  const reason = idempotenceConflict(config);
  if (reason !== undefined) return isExplicit ? `with enable.idempotence ${reason}` : undefined;
  const inFlight = config['max.in.flight.requests.per.connection'];
  if (inFlight <= inFlightMaxWithIdempotence) return undefined;
  return `with enable.idempotence max.in.flight.requests.per.connection must be at most ${inFlightMaxWithIdempotence}, it is ${inFlight}`;
}

function idempotenceConflict(config: ProducerConfig): string | undefined {
  if (config.acks !== 'all' && config.acks !== '-1') return 'acks must be all';
  return config.retries === 0 ? 'retries must not be 0' : undefined;
}

/**
 * With `group.protocol=consumer`, the coordinator determines these settings, as in Kafka. The defaults of the `Client`
 * do not apply.
 */
const classicOnly = ['partition.assignment.strategy', 'session.timeout.ms', 'heartbeat.interval.ms'] as const;

/** Checks a consumer's settings as `parseProducerConfig` does. */
export function parseConsumerConfig(client: CommonConfigInput, input: ConsumerConfigInput): ConsumerConfig {
  const { transactionalId } = input as Input;
  const settings = merged(client, input);
  const values = parsed('consumer', consumer, settings, (config) => [
    // A shared file has the name with dots. This spelling suggests a program that expects the consumer to use it.
    transactionalId
      ? cannotBeUsed('transactional.id', 'it is for producers: client.producer({ transactionalId })').message
      : undefined,
    resetProblem(config['auto.offset.reset']),
    ...(config['group.protocol'] === 'consumer'
      ? classicOnly
          .filter((key) => consumer.isGiven(key, input))
          .map((key) => `'${key}' cannot be set with group.protocol=consumer`)
      : [config['group.remote.assignor'] === '' ? undefined : "'group.remote.assignor' needs group.protocol=consumer"]),
    config['group.protocol'] === 'consumer' || config['heartbeat.interval.ms'] < config['session.timeout.ms']
      ? undefined
      : "'heartbeat.interval.ms' must be below 'session.timeout.ms', ideally a third of it",
    config['group.instance.id'] !== '' && config['group.id'] === ''
      ? "'group.instance.id' needs a 'group.id'"
      : undefined,
  ]);
  return { ...values, startsAtEnd: values['group.id'] === '' && !consumer.isGiven('auto.offset.reset', settings) };
}

/** In a share group, these are settings of the group, with the prefix `share.`. */
const ofShareGroup = ['auto.offset.reset', 'session.timeout.ms', 'heartbeat.interval.ms'];

/** A group's `share.isolation.level` replaces the worker's default, but must not weaken an explicit level. */
export type WorkerConfig = ConsumerConfig & { readonly insistsOnCommitted: boolean };

/** Checks a worker's settings as `parseProducerConfig` does. The client's defaults for consumers are no error. */
export function parseWorkerConfig(client: CommonConfigInput, input: WorkerConfigInput): WorkerConfig {
  const own: readonly string[] = [...Object.keys(commonSettings), ...workerKeys];
  const keys = Object.keys(consumerSettings) as (keyof typeof consumerSettings)[];
  const foreign = keys.filter((key) => !own.includes(key) && consumer.isGiven(key, input));
  const settings = merged(client, input);
  const values = parsed('consumer', consumer, settings, (config) => [
    config['group.id'] === '' ? "a worker needs a 'groupId'" : undefined,
    ...foreign.map((key) => {
      const fix = ofShareGroup.includes(key) ? `set share.${key} for its group` : 'remove it';
      return `'${key}' does not apply to a worker: ${fix}`;
    }),
  ]);
  const isCommitted = values['isolation.level'] === 'read_committed';
  return { ...values, insistsOnCommitted: isCommitted && consumer.isGiven('isolation.level', settings) };
}

/** Checks an admin's settings as `parseProducerConfig` does. */
export function parseAdminConfig(client: CommonConfigInput, input: CommonConfigInput): CommonConfig {
  return parsed('admin', common, merged(client, input));
}

/** Determines where reading starts in a partition without a valid offset. */
export type ResetPolicy =
  | { readonly kind: 'latest'; readonly isDefault?: true }
  /** With `lostOffset`, at the end instead unless that offset is before the start of the log. */
  | { readonly kind: 'earliest'; readonly lostOffset?: number }
  | { readonly kind: 'none' }
  /** At the first record that is at most `durationMs` old (KIP-1106). */
  | { readonly kind: 'by-duration'; readonly durationMs: number };

function resetProblem(text: string): string | undefined {
  try {
    parseResetPolicy(text);
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

export function parseResetPolicy(text: string): ResetPolicy {
  if (text === 'latest' || text === 'earliest' || text === 'none') return { kind: text };
  const durationMs = parseIsoDuration(/^by_duration:(.*)$/.exec(text)?.[1] ?? '');
  if (durationMs === undefined) {
    const wanted = 'latest, earliest, none or by_duration:<ISO 8601 duration, for example PT1H>';
    throw new ConfigError(
      `invalid value ${JSON.stringify(text)} for configuration 'auto.offset.reset': it must be ${wanted}`,
    );
  }
  return { kind: 'by-duration', durationMs };
}

/** Returns the level in the scale of the chosen codec. */
export function compressionLevel(config: ProducerConfig): number | undefined {
  if (config['compression.type'] === 'gzip') return config['compression.gzip.level'];
  return config['compression.type'] === 'zstd' ? config['compression.zstd.level'] : undefined;
}

type Input = Readonly<Record<string, unknown>>;

export function merged(client: Input, given: Input): Input {
  const own = withKafkaNames(given);
  const ownKeys = new Set(Object.keys(own).map(camelCase));
  const inherited = Object.entries(withKafkaNames(client)).filter(([key]) => !ownKeys.has(camelCase(key)));
  return { ...Object.fromEntries(inherited), ...own };
}

/** Reports invalid values together with invalid combinations, which `rules` returns. */
function parsed<T extends Settings>(
  kind: ClientKind | undefined,
  definition: ConfigDefinition<T>,
  input: Input,
  rules: (values: ConfigValues<T>) => readonly (string | undefined)[] = () => [],
): ConfigValues<T> & TokenProvider {
  const collector = new ProblemCollector();
  const settings = collector.attempt(() => settingsOfSslOption(settingsOfSaslOption(input))) ?? {};
  const { supported, misspelled } = sortSettings(settings, readerOf(kind), collector);
  collector.add(Array.from(misspelled, ([key, meant]) => unknownKeyError(key, meant)));
  const { values: checked, problems } = definition.check(supported);
  const oauthBearerProvider = providerIn(input);
  const values = oauthBearerProvider === undefined ? checked : { ...checked, oauthBearerProvider };
  collector.add(problems);
  if (problems.length === 0) collector.attempt(() => credentialsOf(values as unknown as CommonConfig));
  for (const message of rules(values)) if (message !== undefined) collector.add([new InvalidSetting('', message)]);
  try {
    collector.throwIfAny();
  } catch (error) {
    throw new ConfigError((error as Error).message, { cause: error });
  }
  return values;
}
