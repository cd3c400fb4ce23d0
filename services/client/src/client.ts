import type { ClientKind } from '@naru/config';
import { type Runtime, within } from '@naru/runtime';
import { createClientRuntime } from '@naru/runtime/node';
import { Admin } from './admin/admin.ts';
import { ClientSends } from './client-sends.ts';
import { type CloseOptions, closeInOrder } from './closing.ts';
import { parseBootstrapServers } from './cluster/addresses.ts';
import { type ClientMemory, emptyMemory } from './cluster/client-memory.ts';
import { Cluster } from './cluster/cluster.ts';
import type { OnIsolation } from './cluster/metadata-source.ts';
import type { KnownProtocols } from './cluster/transport.ts';
import {
  type CommonConfig,
  type CommonConfigInput,
  type ConsumerConfig,
  type ConsumerConfigInput,
  givenBatchSettings,
  merged,
  type ProducerConfigInput,
  parseAdminConfig,
  parseCommonConfig,
  parseConsumerConfig,
  parseProducerConfig,
  parseWorkerConfig,
} from './config.ts';
import { BatchFetcher } from './consumer/batch-fetcher.ts';
import { Consumer } from './consumer/consumer.ts';
import type { ReadingOptions } from './consumer/consumer-options.ts';
import { deadLetterWriter, shrinkingOversized } from './consumer/dead-letter.ts';
import {
  type DeserializationErrorHandler,
  type DeserializationPolicy,
  GuardedDeserializers,
} from './consumer/deserialization.ts';
import type { GroupAssignor } from './consumer/groups/assignors/assignor.ts';
import { CustomMember, type CustomMemberOptions } from './consumer/groups/group-member.ts';
import type { DeadLetterWriter, RecordHandler } from './consumer/run-options.ts';
import { ConfigError, IllegalStateError } from './errors.ts';
import { type ClientLogger, loggerOf } from './logger.ts';
import type { PartitionFunction } from './producer/partitioner.ts';
import { Producer } from './producer/producer.ts';
import { Lifetime } from './rules/lifetime.ts';
import type { AsyncDeserializer, Serde, Serializer } from './serialization/serde.ts';
import { serdeNamed } from './serialization/serde-names.ts';
import { SettingsReview } from './settings-review.ts';
import { checkOptions, isObject, mustBe } from './usage.ts';
import { Worker } from './worker/worker.ts';
import { checkWorkerOptions, type WorkerOptions } from './worker/worker-options.ts';

/** The logger of a `Client`, and the default settings of its producers, consumers and admins, with Kafka's names. */
export interface ClientOptions extends ProducerConfigInput, ConsumerConfigInput {
  /**
   * Receives the SDK's log messages. Default: warnings and errors are written to standard error, one line each. `false`
   * disables logging.
   */
  readonly logger?: ClientLogger | false | undefined;
  /** Clock, timers, random numbers and network; default: those of this process. Simulations pass their own. */
  readonly runtime?: Pick<Runtime, 'clock' | 'timers' | 'random' | 'network'> | undefined;
  /** Treats the settings as Kafka's command-line tools do. @internal */
  readonly isTool?: boolean | undefined;
  /** Lets admins use the metadata of an isolated broker if no other broker responds. @internal */
  readonly inspects?: boolean | undefined;
}

/**
 * A producer's serializers, partitioner and settings. Settings have Kafka's names, written as `linger.ms` or
 * `lingerMs`.
 */
export interface ProducerOptions<K, V> extends ProducerConfigInput {
  /** Serializer of keys, instead of `key.serializer`. Default: text is written as UTF-8 and bytes unchanged. */
  readonly key?: Serializer<K> | undefined;
  /** Serializer of values, instead of `value.serializer`. Default: text is written as UTF-8 and bytes unchanged. */
  readonly value?: Serializer<V> | undefined;
  /** Chooses the partition for records that do not specify one. Overrides `partitioner.class`. */
  readonly partitioner?: PartitionFunction | undefined;
}

/**
 * A consumer's deserializers, assignors and settings. Settings have Kafka's names, written as `group.id` or `groupId`.
 */
export interface ConsumerOptions<K, V> extends ConsumerConfigInput, ReadingOptions {
  /** Deserializer of keys, instead of `key.deserializer`. Default: keys are returned as bytes. */
  readonly key?: AsyncDeserializer<K> | undefined;
  /** Deserializer of values, instead of `value.deserializer`. Default: values are returned as bytes. */
  readonly value?: AsyncDeserializer<V> | undefined;
  /** Determines how records that cannot be deserialized are handled; default: `fail`. */
  readonly onDeserializationError?: DeserializationPolicy | DeserializationErrorHandler | undefined;
  /** Custom assignors, which `partition.assignment.strategy` can name. */
  readonly assignors?: readonly GroupAssignor[] | undefined;
}

/**
 * Creates producers, consumers and admins for one cluster. They use the client's settings unless they are given their
 * own. Each has its own connections, which it opens at its first call. Throws `ConfigError` for an invalid setting.
 */
export class Client {
  readonly #settings: CommonConfigInput;
  readonly #runtime: Runtime;
  readonly #logger: ClientLogger;
  readonly #review: SettingsReview;
  readonly #isTool: boolean;
  readonly #inspects: boolean;
  readonly #protocols: KnownProtocols = new Map();
  readonly #open = new Set<{ close(options?: CloseOptions): Promise<void> }>();
  readonly #lifetime: Lifetime;
  readonly #sends: ClientSends;
  /** Writes the records that consumers could not process; created when it is first needed. */
  #deadLetters: Producer | undefined;
  #memory: ClientMemory | undefined;

  constructor(options: ClientOptions) {
    // JavaScript callers may leave the options out.
    const { logger, runtime, isTool = false, inspects = false, ...given }: Partial<ClientOptions> = options ?? {};
    mustBe(options === undefined || isObject(options), "Client takes settings: { bootstrapServers: 'localhost:9092' }");
    // The SDK uses neither the disk nor the stores of a runtime.
    this.#runtime = (runtime as Runtime | undefined) ?? createClientRuntime();
    this.#logger = loggerOf(logger, this.#runtime.network.kind === 'node');
    this.#lifetime = new Lifetime(this.#runtime.timers);
    this.#sends = new ClientSends(this.#runtime.timers);
    this.#review = new SettingsReview(this.#logger);
    this.#isTool = isTool;
    this.#inspects = inspects;
    const settings = this.#used(undefined, given);
    const servers = parseCommonConfig(settings)['bootstrap.servers'];
    // If the client has no bootstrap servers, each producer, consumer and admin must specify them.
    if (servers !== undefined && servers.length > 0) parseBootstrapServers(servers);
    this.#settings = settings;
    this.#review.log(undefined, settings);
  }

  /** For further clients that must share the time and the network of this one. @internal */
  get runtime(): ClientOptions['runtime'] {
    return this.#runtime;
  }

  /** The logger that the option `logger` selects. @internal */
  get logger(): ClientLogger {
    return this.#logger;
  }

  /**
   * Creates a producer, which connects at its first send. Throws `ConfigError`, or `IllegalStateError` after `close`.
   */
  producer<K = Uint8Array | string, V = Uint8Array | string>(options: ProducerOptions<K, V> = {}): Producer<K, V> {
    return this.#producer(options, this.#sends);
  }

  /** Dead letters are always awaited, so their producers have no `sends`. */
  #producer<K = Uint8Array | string, V = Uint8Array | string>(
    options: ProducerOptions<K, V>,
    sends?: ClientSends,
  ): Producer<K, V> {
    mustBe(isObject(options), "producer takes settings: { acks: 'all' }");
    const { key, value, partitioner: chosen, ...given } = options;
    // In librdkafka's files, `partitioner` is the name of an algorithm.
    const partitioner = typeof chosen === 'string' ? undefined : chosen;
    const settings = this.#used('producer', partitioner === chosen ? given : { ...given, partitioner: chosen });
    const config = parseProducerConfig(this.#settings, settings);
    this.#review.log('producer', settings, this.#settings);
    const cluster = this.#cluster(config);
    const keySerializer = having('serialize', key) ?? serdeOf<K>('key.serializer', config['key.serializer']);
    const valueSerializer = having('serialize', value) ?? serdeOf<V>('value.serializer', config['value.serializer']);
    const parts = { keySerializer, valueSerializer, partitioner, ...givenBatchSettings(this.#settings, settings) };
    const producer = this.#opened(new Producer<K, V>(cluster, config, { ...parts, sends }), cluster);
    sends?.producers.add(producer);
    cluster.closing.addEventListener('abort', () => sends?.producers.delete(producer));
    return producer;
  }

  /** Creates a consumer that may return keys and values as bytes, because `onDeserializationError` can choose `raw`. */
  consumer<K = Buffer, V = Buffer>(
    options: ConsumerOptions<K, V> & { readonly onDeserializationError: 'raw' | DeserializationErrorHandler },
  ): Consumer<K | Buffer, V | Buffer>;
  /**
   * Creates a consumer, which connects at its first call. Throws `ConfigError`, or `IllegalStateError` after `close`.
   */
  consumer<K = Buffer, V = Buffer>(options?: ConsumerOptions<K, V>): Consumer<K, V>;
  consumer<K = Buffer, V = Buffer>(options: ConsumerOptions<K, V> = {}): Consumer<K, V> {
    mustBe(isObject(options), "consumer takes settings: { groupId: 'billing' }");
    const { key, value, assignors, onDeserializationError, ...rest } = options;
    const { acknowledgementMode, maxUnacknowledgedRecords, acknowledgementWarningMs, repeatUnfinished, ...given } =
      rest;
    const reading = { acknowledgementMode, maxUnacknowledgedRecords, acknowledgementWarningMs, repeatUnfinished };
    const settings = this.#used('consumer', given);
    const parsed = parseConsumerConfig(this.#settings, settings);
    this.#review.log('consumer', settings, this.#settings);
    const strategy = this.#review.availableAssignors(parsed['partition.assignment.strategy'], assignors);
    const config = { ...parsed, 'partition.assignment.strategy': strategy };
    const cluster = this.#cluster(config, 'read');
    let letters: Producer | undefined;
    const deadLetterTo = (topic: string): DeadLetterWriter<K, V> => {
      letters ??= this.#letterProducer(settings, cluster);
      return deadLetterWriter(letters, topic, (record) => deserializers.bytesOf(record));
    };
    const lifetime = this.#lifetime.child();
    const deserializers = this.#deserializers({ key, value }, config, onDeserializationError ?? 'fail', lifetime);
    const parts = { lifetime, sends: this.#sends, deserializers, assignors, deadLetterTo, reading };
    const consumer = new Consumer<K, V>(cluster, config, parts);
    return this.#opened(consumer, cluster);
  }

  /**
   * Starts a worker, which calls the handler for its share of the topics' records. A handler that returns completes its
   * job, and one that throws causes a retry. Throws `ConfigError`, or `IllegalStateError` after `close`.
   */
  worker<K = Buffer, V = Buffer>(options: WorkerOptions<K, V>, handler: RecordHandler<K, V>): Worker<K, V> {
    const form =
      "worker takes options and a handler: worker({ groupId: 'mail', topics: ['emails'] }, async (job) => { … })";
    mustBe(isObject(options) && typeof handler === 'function', form);
    if (this.#lifetime.phase !== 'open') throw new IllegalStateError('the client is closed');
    checkWorkerOptions(options);
    const { topics, concurrency, retry, deadLetter, jobTimeoutMs, key, value, onSettled, signal, ...rest } = options;
    const { pauseOnOutage, rateLimit, skipSuperseded, orderBy, checkGroupSettings, ...given } = rest;
    const settings = this.#used('consumer', given);
    const config = parseWorkerConfig(this.#settings, settings);
    this.#review.log('consumer', settings, this.#settings);
    const cluster = this.#cluster(config);
    const deserializers = this.#deserializers({ key, value }, config, 'fail');
    const producers: Producer[] = [];
    const writerTo = (topic: string, own: ProducerConfigInput): DeadLetterWriter<unknown, unknown> => {
      // The worker may have its own brokers and credentials. It repeats failed writes, and reports their reason.
      const producer = this.#producer(merged(settings, { ...deadLetterSettings, maxBlockMs: 2_000, ...own }));
      producers.push(producer);
      return deadLetterWriter(producer, topic);
    };
    const write =
      typeof deadLetter === 'string'
        ? shrinkingOversized(
            writerTo(deadLetter, {}),
            writerTo(deadLetter, { compressionType: 'gzip' }),
            cluster.logger,
          )
        : deadLetter;
    const lifetime = this.#lifetime.child();
    const parts = {
      cluster,
      lifetime,
      sends: this.#sends,
      config,
      options,
      handler,
      deserializers,
      deadLetter: write,
      producers,
    };
    return this.#opened(new Worker<K, V>(parts), cluster);
  }

  /** Creates an admin, which connects at its first call. Throws `ConfigError`, or `IllegalStateError` after `close`. */
  admin(options: CommonConfigInput = {}): Admin {
    mustBe(isObject(options), 'admin takes settings: { requestTimeoutMs: 5_000 }');
    const settings = this.#used('admin', options);
    const config = parseAdminConfig(this.#settings, settings);
    this.#review.log('admin', settings, this.#settings);
    const cluster = this.#cluster(config, this.#inspects ? 'inspect' : 'refuse');
    return this.#opened(new Admin(cluster), cluster);
  }

  /** Creates a reader of undecoded batches. @internal */
  batchFetcher(): BatchFetcher {
    const cluster = this.#cluster(parseAdminConfig(this.#settings, {}), 'read');
    return this.#opened(new BatchFetcher(cluster), cluster);
  }

  /** Creates a member of a group that does not consume. It has the group settings of a consumer. @internal */
  groupMember(settings: ConsumerConfigInput, options: CustomMemberOptions): CustomMember {
    const config = parseConsumerConfig(this.#settings, settings);
    const cluster = this.#cluster(config);
    return this.#opened(new CustomMember(cluster, config, options), cluster);
  }

  /**
   * Closes the workers of this client, then its consumers, and then its producers and admins, because running handlers
   * may need the later ones. No further record starts, and producers send their buffered records. `timeoutMs` limits
   * the whole call.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    checkOptions('close', options);
    const workers = [...this.#open].filter((part) => part instanceof Worker);
    const consumers = [...this.#open].filter((part) => part instanceof Consumer);
    const producers = [...this.#open].filter((part) => part instanceof Producer);
    const steps: ((left: CloseOptions) => Promise<unknown>[])[] = [];
    this.#lifetime.spare(() => workers.some((worker) => worker.isInHandler));
    this.#lifetime.close();
    if (workers.length > 0) steps.push((left) => workers.map((worker) => worker.close(left)));
    if (consumers.length > 0) {
      steps.push((left) => {
        const bodies = Promise.all(consumers.map((consumer) => producers.length > 0 && consumer.loopFinished()));
        const limitMs = Math.min(left.timeoutMs ?? loopBodyMs, loopBodyMs);
        return [within({ runtime: this.#runtime }, limitMs, bodies), ...consumers.map((one) => one.close(left))];
      });
    }
    // The handlers may use up most of the time, so buffered records leave now. Each send reports its own error.
    if (steps.length > 0) for (const producer of producers) producer.flush().catch(() => {});
    steps.push((left) => {
      this.#lifetime.end();
      const closed = [...this.#open].map((part) => part.close(left));
      // An admin has no time limit of its own, and its connection to a silent broker lingers.
      const limitMs = Math.max(left.timeoutMs ?? 0, disconnectMs);
      return left.timeoutMs === undefined
        ? closed
        : closed.map((one) => within({ runtime: this.#runtime }, limitMs, one));
    });
    await closeInOrder(this.#runtime, options.timeoutMs, steps);
    this.#open.clear();
  }

  /** Same as `close()`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** The letters of a consumer go to the client's brokers, or else to its own. */
  #letterProducer(settings: ConsumerConfigInput, consumer: Cluster): Producer {
    if (parseCommonConfig(this.#settings)['bootstrap.servers']?.length) {
      this.#deadLetters ??= this.#producer(deadLetterSettings);
      return this.#deadLetters;
    }
    const own = this.#producer(merged(settings, deadLetterSettings));
    // A letter that is still unsent belongs to a record that is not committed.
    consumer.closing.addEventListener('abort', () => void own.close({ timeoutMs: 0 }).catch(() => {}));
    return own;
  }

  #deserializers<K, V>(
    { key, value }: Pick<ConsumerOptions<K, V>, 'key' | 'value'>,
    config: ConsumerConfig,
    onDeserializationError: DeserializationPolicy | DeserializationErrorHandler,
    lifetime?: Lifetime,
  ): GuardedDeserializers<K, V> {
    const parts = {
      key: having('deserialize', key) ?? serdeOf<K>('key.deserializer', config['key.deserializer']),
      value: having('deserialize', value) ?? serdeOf<V>('value.deserializer', config['value.deserializer']),
    };
    const about = { logger: this.#logger, clientId: config['client.id'], groupId: config['group.id'] };
    return new GuardedDeserializers(parts, onDeserializationError, about, lifetime);
  }

  #used<T extends object>(kind: ClientKind | undefined, settings: T): T {
    return this.#isTool ? this.#review.forTool(kind, settings) : settings;
  }

  #cluster(config: CommonConfig, onIsolation?: OnIsolation): Cluster {
    if (this.#open.size === 0) this.#memory = emptyMemory(this.#runtime.clock.monotonicMs());
    return new Cluster(this.#runtime, config, this.#logger, {
      protocols: this.#protocols,
      memory: this.#memory,
      onIsolation,
    });
  }

  #opened<Part extends { close(options?: CloseOptions): Promise<void> }>(part: Part, cluster: Cluster): Part {
    if (this.#lifetime.phase === 'closed') throw new IllegalStateError('the client is closed');
    this.#open.add(part);
    cluster.onClosed = () => this.#open.delete(part);
    return part;
  }
}

/** How long producers stay open for the body of a loop. It is short, because that body may be awaiting `close`. */
const loopBodyMs = 2_000;
/** Even without time left, healthy connections may end before `close` returns. */
const disconnectMs = 50;

/** Just below the largest request that brokers accept by default, so that the topic limits the size of a letter. */
const letterBytesMax = 100_000_000;
/** Dead letters are written as bytes and must not be lost, whichever defaults the client has for its producers. */
const deadLetterSettings = {
  acks: 'all',
  transactionalId: '',
  keySerializer: '',
  valueSerializer: '',
  maxRequestSize: letterBytesMax,
  bufferMemory: letterBytesMax,
} as const;

function serdeOf<T>(setting: string, name: string): Serde<T> | undefined {
  return name === '' ? undefined : (serdeNamed(setting, name) as Serde<T>);
}

/** Returns the serializer or deserializer of `key` or `value`. Throws `ConfigError` if it lacks the method. */
function having<T extends object>(method: keyof T & string, serde: T | undefined): T | undefined {
  if (serde === undefined || typeof serde[method] === 'function') return serde;
  throw new ConfigError(`'key' and 'value' take an object with a method '${method}', for instance serdes.json()`);
}
