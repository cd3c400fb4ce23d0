import type { Setting } from '@naru/config';

/**
 * Settings of Kafka's brokers that Naru does not have. They are listed so that Kafka's `server.properties` can be used
 * unchanged. A setting for a component that Naru lacks, or that needs no tuning, is ignored, and the reason is logged.
 * A setting that requests an unsupported feature is rejected, because the broker must not start without a feature that
 * the operator requested.
 */
export interface UnsupportedKeys {
  /** Names, separated by white space. `*` stands for any characters. */
  readonly keys?: string;
  /** Further names, which Kafka allows changing at run time, with the values that Kafka accepts. */
  readonly dynamic?: Readonly<Record<string, Pick<Setting, 'type'> & { readonly min?: number; readonly max?: number }>>;
  readonly reason: string;
  /** Marks a setting that requests a feature, and matches the values that do not request it. */
  readonly refusedUnless?: RegExp;
  /** Kafka's brokers do not know these keys either, so they can be changed at any time. */
  readonly isUnknownToKafka?: boolean;
}

const positive = { type: 'int', min: 1 } as const;
const bytes = { type: 'long', min: 1 } as const;
const count = { type: 'long', min: 0 } as const;
const flag = { type: 'boolean' } as const;
const text = { type: 'string' } as const;
const noValue = /^$/;

/** The first entry that matches a key applies. */
export const unsupportedKeys: readonly UnsupportedKeys[] = [
  {
    keys: 'transaction.two.phase.commit.enable',
    reason: 'a transaction cannot participate in the two-phase commit of another system',
    refusedUnless: /^false$/i,
  },
  {
    keys: 'sasl.*.callback.handler.class',
    reason: 'Java classes cannot be loaded; the supported mechanisms need none',
    refusedUnless:
      /^org\.apache\.kafka\.common\.security\.oauthbearer\.(secured\.)?OAuthBearer(Validator|Login)CallbackHandler$/,
  },
  {
    keys: 'sasl.oauthbearer.jwt.validator.class',
    reason: 'Java classes cannot be loaded; tokens are always validated',
    refusedUnless: /^org\.apache\.kafka\.common\.security\.oauthbearer\.(Default|Broker)JwtValidator$/,
  },
  {
    keys: 'sasl.login.class listener.name.*.sasl.*.class',
    reason: 'these authentication methods are not supported; see sasl.enabled.mechanisms for the supported mechanisms',
    refusedUnless: noValue,
  },
  {
    keys: 'principal.builder.class',
    reason: 'Java classes cannot be loaded; ssl.principal.mapping.rules maps certificates to user names',
    refusedUnless: /\.DefaultKafkaPrincipalBuilder$/,
  },
  {
    keys: `
      ssl.engine.factory.class listener.name.*.ssl.engine.factory.class
      create.topic.policy.class.name alter.config.policy.class.name client.quota.callback.class`,
    reason: 'Java classes cannot be loaded',
    refusedUnless: noValue,
  },
  {
    keys: 'group.coordinator.threads group.coordinator.background.threads',
    dynamic: {
      'background.threads': positive,
      'log.cleaner.threads': count,
      'num.io.threads': positive,
      'num.network.threads': positive,
      'num.recovery.threads.per.data.dir': positive,
      'num.replica.fetchers': positive,
    },
    reason: 'a single event loop does the work of these threads',
  },
  {
    keys: `
      socket.send.buffer.bytes socket.receive.buffer.bytes socket.listen.backlog.size
      replica.socket.receive.buffer.bytes`,
    reason: 'the operating system sizes socket buffers',
  },
  {
    keys: 'queued.max.requests',
    reason: 'queued.max.request.bytes limits the open requests instead',
  },
  {
    keys: 'group.share.strict.settings.enable',
    reason: "a share group's invalid setting is always rejected",
    isUnknownToKafka: true,
  },
  { keys: 'zookeeper.*', reason: 'there is no ZooKeeper; coordinator.connect and session.timeout.ms are used instead' },
  {
    keys: 'replication.quota.*',
    reason: 'replication throttling is exact and uses no samples',
  },
  {
    keys: `
      controller.* metadata.* internal.metadata.* initial.broker.registration.timeout.ms
      broker.heartbeat.interval.ms early.start.listeners server.max.startup.time.ms
      control.plane.listener.name`,
    reason: 'there is no KRaft; coordinator.connect and session.timeout.ms are used instead',
  },
  { keys: 'process.roles', reason: 'this process is a broker; coordinators are separate processes' },
  { keys: 'broker.id.generation.enable reserved.broker.max.id', reason: 'broker.id is always required' },
  {
    keys: `
      add.partitions.to.txn.* transaction.state.log.load.buffer.size
      transaction.remove.expired.transaction.cleanup.interval.ms`,
    dynamic: { 'transaction.partition.verification.enable': flag },
    reason: 'the partitions of a transaction are always verified, and verification needs no tuning',
  },
  {
    keys: 'share.* group.share.* errors.deadletterqueue.*',
    dynamic: {
      'group.share.assignment.interval.ms': count,
      'group.share.assignor.offload.enable': flag,
      'share.coordinator.cached.buffer.max.bytes': bytes,
    },
    reason: 'share groups are always enabled, have one assignor and store their state in __consumer_offsets',
  },
  {
    keys: `
      group.streams.acceptable.recovery.lag group.streams.assignors group.streams.min.assignment.interval.ms
      group.streams.max.assignment.interval.ms group.streams.num.warmup.replicas group.streams.max.warmup.replicas
      group.streams.task.offset.interval.ms group.streams.min.task.offset.interval.ms
      group.streams.rack.aware.assignment.tags group.streams.topology.*`,
    dynamic: { 'group.streams.assignment.interval.ms': count, 'group.streams.assignor.offload.enable': flag },
    reason: 'streams groups have one sticky assignor, which runs immediately and has no warm-up tasks, tags or plugins',
  },
  {
    keys: 'group.coordinator.new.enable group.coordinator.rebalance.protocols',
    reason: 'classic, consumer, share and streams groups are always enabled; see also group.consumer.migration.policy',
  },
  {
    keys: `
      group.coordinator.append.linger.ms offsets.load.buffer.size offsets.commit.required.acks
      offsets.topic.compression.codec group.consumer.min.assignment.interval.ms
      group.consumer.max.assignment.interval.ms group.consumer.regex.refresh.interval.ms`,
    dynamic: {
      'group.consumer.assignment.interval.ms': count,
      'group.consumer.assignor.offload.enable': flag,
      'group.coordinator.cached.buffer.max.bytes': bytes,
    },
    reason: 'the group coordinator needs no tuning',
  },
  {
    keys: `
      log.flush.scheduler.interval.ms log.flush.start.offset.checkpoint.interval.ms
      replica.high.watermark.checkpoint.interval.ms`,
    dynamic: { 'log.flush.interval.messages': bytes, 'log.flush.interval.ms': { type: 'long' } },
    reason: 'flush.before.ack and log.flush.offset.checkpoint.interval.ms control flushing',
  },
  {
    keys: 'producer.id.expiration.check.interval.ms',
    reason: 'producers expire with the retention check; set log.retention.check.interval.ms instead',
  },
  {
    keys: 'log.roll.jitter.* log.initial.task.delay.ms',
    dynamic: {
      'log.cleaner.io.buffer.load.factor': { type: 'double' },
      'log.cleaner.io.buffer.size': count,
      'log.preallocate': flag,
      'log.roll.jitter.ms': { type: 'long' },
    },
    reason: 'the log needs no tuning',
  },
  {
    keys: 'num.replica.alter.log.dirs.threads alter.log.dirs.replication.*',
    reason: 'replicas move between data directories one at a time, at an even rate',
  },
  {
    keys: 'log.message.format.version log.message.downconversion.enable inter.broker.protocol.version',
    reason: 'there is only record format v2, and one protocol between brokers',
  },
  {
    dynamic: {
      'compression.gzip.level': { type: 'int', min: -1, max: 9 },
      'compression.lz4.level': { type: 'int', min: 1, max: 17 },
      'compression.type': text,
      'compression.zstd.level': { type: 'int', min: -131_072, max: 22 },
    },
    reason: 'set compression.type on each topic, and log.recompression.enable on the brokers',
  },
  {
    keys: 'log.local.retention.* log.remote.* remote.* rsm.config.* rlmm.config.*',
    dynamic: {
      'follower.fetch.last.tiered.offset.enable': flag,
      'log.remote.copy.lag.bytes': { type: 'long', min: -1 },
      'log.remote.copy.lag.ms': { type: 'long', min: -1 },
      'remote.fetch.max.wait.ms': positive,
      'remote.list.offsets.request.timeout.ms': bytes,
      'remote.log.index.file.cache.total.size.bytes': bytes,
      'remote.log.manager.copier.thread.pool.size': positive,
      'remote.log.manager.expiration.thread.pool.size': positive,
      'remote.log.manager.follower.thread.pool.size': positive,
      'remote.log.reader.threads': positive,
    },
    reason: "tiered storage uses the object store of 'naru backup enable', and needs no plug-in or tuning",
  },
  {
    keys: `
      replica.fetch.min.bytes replica.socket.timeout.ms request.timeout.ms socket.connection.setup.*
      max.incremental.fetch.session.cache.slots max.request.partition.size.limit`,
    reason: 'connections and fetch sessions have fixed limits',
  },
  {
    keys: 'producer.purgatory.* fetch.purgatory.* delete.records.purgatory.*',
    reason: 'there is no purgatory to purge',
  },
  {
    keys: `
      kafka.metrics.* metrics.num.samples metrics.recording.level metrics.sample.window.ms auto.include.jmx.reporter
      telemetry.max.bytes`,
    dynamic: { 'metric.reporters': { type: 'list' } },
    reason: 'metrics.port serves the metrics',
  },
  {
    keys: 'controlled.shutdown.max.retries controlled.shutdown.retry.backoff.ms',
    reason: 'controlled.shutdown.timeout.ms limits the retries',
  },
  { dynamic: { 'max.decompressed.message.bytes': positive }, reason: 'message.max.bytes limits the compressed size' },
  {
    keys: 'sasl.mechanism.inter.broker.protocol sasl.mechanism.controller.protocol',
    reason: 'brokers and coordinators do not use SASL with each other',
  },
  {
    keys: 'sasl.jaas.config',
    reason: 'as in Kafka, it needs a listener and a mechanism: listener.name.<name>.plain.sasl.jaas.config',
  },
  {
    keys: `
      sasl.* delegation.token.* password.encoder.*`,
    reason: 'these authentication methods are not supported',
  },
  {
    keys: `
      ssl.protocol ssl.provider ssl.keymanager.algorithm ssl.trustmanager.algorithm
      ssl.secure.random.implementation security.providers`,
    reason: 'it selects a Java implementation',
  },
  {
    dynamic: { 'leader.replication.throttled.rate': count },
    reason: 'follower.replication.throttled.rate limits the followers instead',
  },
  {
    keys: 'follower.replication.throttled.rate',
    reason: 'it can only be set at run time',
  },
  {
    keys: 'listener.name.*.sasl.*',
    reason: 'a SASL setting of a KRaft controller, of an unsupported mechanism or of a login between brokers',
  },
  {
    keys: 'host.name port advertised.host.name advertised.port',
    reason: "'listeners' and 'advertised.listeners' are used instead",
  },
  {
    keys: 'quota.producer.default quota.consumer.default',
    reason: 'Kafka 3 removed it; set default quotas with kafka-configs.sh',
  },
  {
    keys: 'listener.name.*',
    reason: 'only connection limits, TLS settings and SASL settings can be set per listener',
  },
  {
    dynamic: { 'config.providers': { type: 'list' } },
    reason: 'references are replaced only in the properties file of a broker, at startup',
  },
  {
    keys: 'confluent.* cruise.control.* strimzi.* automq.* autobalancer.* elasticstream.* s3.*',
    reason: 'a setting of another vendor',
    isUnknownToKafka: true,
  },
  { keys: 'eligible.leader.replicas.enable', reason: 'eligible leader replicas (KIP-966) are always enabled' },
  { keys: 'unclean.leader.election.interval.ms', reason: 'the controller elects a leader as soon as possible' },
  { keys: 'unstable.* alter.config.policy.kraft.compatibility.enable', reason: 'these features do not exist' },
];

export function namesOf({ keys = '', dynamic = {} }: UnsupportedKeys): readonly string[] {
  return [...(keys.match(/\S+/g) ?? []), ...Object.keys(dynamic)];
}

export function entryOf(key: string): UnsupportedKeys | undefined {
  return unsupportedKeys.find((entry) => namesOf(entry).some((name) => matches(name, key)));
}

function matches(name: string, key: string): boolean {
  if (!name.includes('*')) return name === key;
  const parts = name.split('*').map((part) => part.replaceAll('.', '\\.'));
  return new RegExp(`^${parts.join('.*')}$`, 's').test(key);
}
