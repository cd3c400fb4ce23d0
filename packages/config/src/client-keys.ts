// The keys of a client.properties file that the SDK's tables do not list. A table always takes
// precedence over these lists.

/** Names that are separated by white space. A name that ends in `*` matches all names with that prefix. */
export class KeyList {
  /** The names without a `*`. */
  readonly names: ReadonlySet<string>;
  readonly #prefixes: readonly string[];

  constructor(text: string) {
    const all = text.trim().split(/\s+/);
    this.names = new Set(all.filter((name) => !name.endsWith('*')));
    this.#prefixes = all.filter((name) => name.endsWith('*')).map((name) => name.slice(0, -1));
  }

  has(key: string): boolean {
    return this.names.has(key) || this.#prefixes.some((prefix) => key.startsWith(prefix));
  }
}

const ofJava = `
  allow.auto.create.topics auto.include.jmx.reporter bootstrap.resolve.timeout.ms buffer.memory.allocation.strategy
  client.dns.lookup compression.lz4.level config.providers.* connections.max.idle.ms default.list.* enable.metrics.push
  internal.* metadata.max.idle.ms metadata.recovery.* metric.reporters metrics.*
  partitioner.availability.timeout.ms receive.buffer.bytes security.providers send.buffer.bytes
  share.* socket.connection.setup.timeout.max.ms
  sasl.kerberos.* sasl.login.* sasl.oauthbearer.allow.* sasl.oauthbearer.assertion.* sasl.oauthbearer.clock.*
  sasl.oauthbearer.expected.* sasl.oauthbearer.iat.* sasl.oauthbearer.jwks.* sasl.oauthbearer.jwt.*
  sasl.oauthbearer.scope.claim.name sasl.oauthbearer.sub.claim.name ssl.client.auth ssl.keymanager.algorithm ssl.protocol
  ssl.provider ssl.secure.random.implementation ssl.trustmanager.algorithm
  block.on.buffer.full consumer.timeout.ms metadata.fetch.timeout.ms serializer.class timeout.ms zookeeper.*`;

const ofLibrdkafka = `
  api.version.* batch.num.messages broker.address.* broker.version.fallback builtin.features compression.level
  consume.callback.max.messages coordinator.query.interval.ms debug delivery.report.only.error enable.auto.offset.store
  enable.gapless.guarantee enable.partition.eof enable.random.seed enable.sasl.oauthbearer.unsecure.jwt
  enable.ssl.certificate.verification enabled_events fetch.error.backoff.ms fetch.queue.backoff.ms group.protocol.type
  https.ca.* log.connection.close log.queue log.thread.name log_level message.copy.max.bytes offset.store.* partitioner
  plugin.library.paths produce.offset.report queue.buffering.backpressure.threshold queue.buffering.max.kbytes
  queue.buffering.max.messages queued.max.messages.kbytes queued.min.messages queuing.strategy receive.message.max.bytes
  reconnect.backoff.jitter.ms sasl.oauthbearer.config sasl.oauthbearer.grant.type
  sasl.oauthbearer.metadata.authentication.type sasl.oauthbearer.method socket.blocking.max.ms socket.keepalive.enable
  socket.max.fails socket.nagle.disable socket.receive.buffer.bytes socket.send.buffer.bytes socket.timeout.ms
  ssl.ca.certificate.stores ssl.curves.list ssl.engine.id ssl.engine.location ssl.providers ssl.sigalgs.list
  statistics.interval.ms sticky.partitioning.linger.ms topic.blacklist topic.metadata.*`;

const ofSchemaRegistries = `
  apicurio.* auto.register.schemas basic.auth.* bearer.auth.* confluent.* key.subject.name.strategy schema.registry.*
  specific.avro.reader use.latest.version value.subject.name.strategy`;

/** Valid keys of other clients and libraries that have no effect here. Ignoring them is harmless. */
export const clientKeysWithoutEffect: KeyList = new KeyList(ofJava + ofLibrdkafka + ofSchemaRegistries);

/** The keys that only Kafka Streams reads, in Kafka 2.8 to 4.4. */
export const streamsKeys: KeyList = new KeyList(`
  acceptable.recovery.lag allow.os.group.write.access application.id application.server buffered.records.per.partition
  built.in.metrics.version cache.max.bytes.buffering commit.interval.ms default.client.supplier
  default.deserialization.exception.handler default.dsl.store default.interactive.query.isolation.level default.key.serde
  default.production.exception.handler default.timestamp.extractor default.value.serde default.windowed.*
  deserialization.exception.handler dsl.store.* enable.transactional.statestores ensure.explicit.internal.resource.naming
  errors.dead.letter.queue.topic.name errors.deadletterqueue.topic.name log.summary.interval.ms max.task.idle.ms
  max.warmup.replicas num.standby.replicas num.stream.threads partition.grouper poll.ms probing.rebalance.interval.ms
  processing.exception.handler processing.exception.handler.global.enabled processing.guarantee processor.wrapper.class
  production.exception.handler rack.aware.assignment.* repartition.purge.interval.ms replication.factor
  rocksdb.config.setter state.cleanup.delay.ms state.cleanup.dir.max.age.ms state.dir statestore.cache.max.bytes
  statestore.uncommitted.max.bytes task.assignor.class task.timeout.ms topology.description.push.enabled
  topology.optimization upgrade.from window.size.ms windowed.inner.class.serde
  windowstore.changelog.additional.retention.ms
  admin.* client.tag.* consumer.* global.consumer.* main.consumer.* producer.* restore.consumer.* topic.*`);

export type ClientKind = 'producer' | 'consumer' | 'admin';

/** A setting that requests an unsupported feature. Ignoring it would change the behaviour of the application. */
export interface RefusedClientKey {
  readonly reason: string;
  /** The clients that read the setting; by default, all. */
  readonly kinds?: readonly ClientKind[];
  /** The items of the value that can be left out with a remark. */
  readonly harmless?: RegExp;
}

const noClasses = 'Java classes cannot be loaded';

export const refusedClientKeys: ReadonlyMap<string, RefusedClientKey> = new Map<string, RefusedClientKey>([
  ['ssl.engine.factory.class', { reason: noClasses, harmless: /^org\.apache\.kafka\..*\.DefaultSslEngineFactory$/ }],
  ['sasl.client.callback.handler.class', { reason: noClasses, harmless: /^org\.apache\.kafka\./ }],
  ['ssl.crl.location', { reason: 'certificate revocation lists are not checked; remove the setting to accept that' }],
  [
    'transaction.two.phase.commit.enable',
    { reason: 'transactions cannot participate in a two-phase commit of another system', kinds: ['producer'] },
  ],
  [
    'interceptor.classes',
    {
      reason: 'interceptors are not supported; use node:diagnostics_channel instead',
      kinds: ['producer', 'consumer'],
      // These interceptors only observe records. Others may change them, for example by encrypting them.
      harmless: /^(io\.confluent\.monitoring|io\.opentelemetry|io\.opentracing|brave\.kafka)\./,
    },
  ],
  ['bootstrap.controllers', { reason: "every broker finds the controller: set 'bootstrap.servers'", kinds: ['admin'] }],
]);
