import { ConfigError, camelCase, cannotBeUsed, type ProblemCollector } from '@naru/config';

type Input = Readonly<Record<string, unknown>>;

/**
 * Settings of Kafka's clients that have no effect here. Properties files often contain them, and ignoring them is
 * harmless. A name that ends in `*` matches all names with that prefix.
 */
const withoutEffect = `
  allow.auto.create.topics auto.include.jmx.reporter client.dns.lookup compression.lz4.level connections.max.idle.ms
  default.list.* enable.metrics.push internal.* metadata.cluster.check.enable metadata.max.idle.ms metadata.recovery.* metric.reporters
  metrics.* partitioner.availability.timeout.ms receive.buffer.bytes security.providers send.buffer.bytes share.*
  socket.connection.setup.timeout.max.ms
  sasl.kerberos.* sasl.login.* sasl.oauthbearer.allow.* sasl.oauthbearer.assertion.*
  sasl.oauthbearer.clock.* sasl.oauthbearer.expected.* sasl.oauthbearer.iat.* sasl.oauthbearer.jwks.* sasl.oauthbearer.jwt.*
  sasl.oauthbearer.scope.claim.name sasl.oauthbearer.sub.claim.name ssl.keymanager.algorithm ssl.protocol ssl.provider ssl.secure.random.implementation ssl.trustmanager.algorithm`
  .trim()
  .split(/\s+/)
  .map((name) => (name.endsWith('*') ? { beginning: name.slice(0, -1) } : { name }));

/**
 * Settings that request unsupported features. They are rejected, because ignoring them would change the behaviour of
 * the application.
 */
const rejected: readonly (readonly [pattern: RegExp, reason: string])[] = [
  [/^(ssl\.engine\.factory|sasl\.client\.callback\.handler)\.class$/, 'Java classes cannot be loaded'],
  [
    /^transaction\.two\.phase\.commit\.enable$/,
    'transactions cannot participate in a two-phase commit of another system',
  ],
  [/^interceptor\.classes$/, 'interceptors are not supported; use node:diagnostics_channel instead'],
  [/^config\.providers$/, 'only the files of command-line tools can have providers: set the values themselves'],
  [/^bootstrap\.controllers$/, "every broker finds the controller: set 'bootstrap.servers'"],
];

/** KafkaJS's options, with their equivalents here. */
const kafkaJsNames: Readonly<Record<string, string>> = {
  allowAutoTopicCreation: "not supported: create topics with admin.createTopics and its option 'ifNotExists'",
  authenticationTimeout: "use 'socket.connection.setup.timeout.ms'",
  autoCommit: "use 'enable.auto.commit'",
  autoCommitInterval: "use 'auto.commit.interval.ms'",
  autoCommitThreshold: "not supported: use 'auto.commit.interval.ms'",
  brokers: "use 'bootstrap.servers'",
  connectionTimeout: "use 'socket.connection.setup.timeout.ms'",
  createPartitioner: "use 'partitioner'",
  enforceRequestTimeout: "not needed: 'request.timeout.ms' always applies",
  fromBeginning: "use 'auto.offset.reset' with the value 'earliest'",
  heartbeatInterval: "use 'heartbeat.interval.ms'",
  idempotent: "use 'enable.idempotence'",
  logCreator: "use 'logger'",
  logLevel: "use 'logger': by default, warnings and errors are logged; with false, nothing is",
  maxBytes: "use 'fetch.max.bytes'",
  maxBytesPerPartition: "use 'max.partition.fetch.bytes'",
  maxInFlightRequests: "use 'max.in.flight.requests.per.connection' of a producer",
  maxWaitTimeInMs: "use 'fetch.max.wait.ms'",
  metadataMaxAge: "use 'metadata.max.age.ms'",
  minBytes: "use 'fetch.min.bytes'",
  partitionAssigners: "use 'assignors'",
  partitionsConsumedConcurrently: "use 'concurrency' of consumer.run",
  rackId: "use 'client.rack'",
  readUncommitted: "use 'isolation.level'",
  reauthenticationThreshold: 'not needed: the client re-authenticates before its session expires',
  rebalanceTimeout: "use 'rebalance.timeout.ms'",
  requestTimeout: "use 'request.timeout.ms'",
  retry: "use 'retry.backoff.ms' and 'retry.backoff.max.ms'; a producer retries for 'delivery.timeout.ms'",
  sessionTimeout: "use 'session.timeout.ms'",
  socketFactory: "not supported: use 'ssl' for encrypted connections",
  transactionTimeout: "use 'transaction.timeout.ms'",
};

/** The names that Java configurations use. */
const partitioners: Readonly<Record<string, string>> = {
  'org.apache.kafka.clients.producer.internals.DefaultPartitioner': 'default',
  'org.apache.kafka.clients.producer.UniformStickyPartitioner': 'uniform-sticky',
  'org.apache.kafka.clients.producer.RoundRobinPartitioner': 'round-robin',
};

/**
 * Returns the settings that have an effect here. Settings for unsupported features, and options of KafkaJS, are
 * reported as problems.
 */
export function supportedSettings(input: Input, problems: ProblemCollector): Input {
  const protocol = Object.entries(input).find(([key, value]) => dotted(key) === 'security.protocol' && value)?.[1];
  const isPlaintext = isNamed(protocol, 'PLAINTEXT');
  problems.attempt(() => checkProtocol(protocol, input));
  const own = Object.entries(input).filter(([key, value]) => {
    const kafkaJs = Object.hasOwn(kafkaJsNames, key) ? kafkaJsNames[key] : undefined;
    if (kafkaJs !== undefined) {
      const message = `unknown configuration key '${key}', an option of KafkaJS: ${kafkaJs}`;
      problems.attempt(() => {
        throw new ConfigError(key, message);
      });
      return false;
    }
    const name = dotted(key);
    if (isInert(name)) return false;
    // As in Kafka, the TLS and SASL settings are ignored if neither is enabled.
    if (isPlaintext && /^(ssl|sasl)\./.test(name)) return false;
    const [, reason] = rejected.find(([pattern]) => pattern.test(name)) ?? [];
    if (reason === undefined) return true;
    const isAsked = value !== undefined && value !== null && String(value).trim() !== '' && String(value) !== 'false';
    if (isAsked) {
      problems.attempt(() => {
        throw cannotBeUsed(name, reason);
      });
    }
    return false;
  });
  return Object.fromEntries(
    own.map(([key, value]) => {
      const isPartitioner = camelCase(key) === 'partitionerClass' && typeof value === 'string';
      return [key, isPartitioner ? (partitioners[value.trim()] ?? value) : value];
    }),
  );
}

/**
 * Only producers have transactions. Other clients ignore the transaction timeout, which often appears in a file that
 * all clients share.
 */
export function withoutTransactions(input: Input, problems: ProblemCollector): Input {
  const others = Object.entries(input).filter(([key, value]) => {
    const name = dotted(key);
    if (name === 'transactional.id' && value !== undefined && value !== null && String(value).trim() !== '') {
      problems.attempt(() => {
        throw cannotBeUsed(name, 'it is for producers: client.producer({ transactionalId })');
      });
    }
    return name !== 'transactional.id' && name !== 'transaction.timeout.ms';
  });
  return Object.fromEntries(others);
}

/** Settings that request TLS or SASL. Kafka's clients ignore them unless `security.protocol` is set. */
const saslSettings = /^sasl\.(mechanism|username|password|jaas\.config)$/;
const askingForTls = /^ssl\.((keystore|truststore)\.(location|certificates|certificate\.chain|key))$/;

function checkProtocol(protocol: unknown, input: Input): void {
  if (protocol !== undefined) return;
  const saslEntry = Object.entries(input).find(([key, value]) => saslSettings.test(dotted(key)) && value);
  if (saslEntry !== undefined) {
    const reason = "without 'security.protocol' the client does not authenticate; set it to SASL_SSL or SASL_PLAINTEXT";
    throw cannotBeUsed(dotted(saslEntry[0]), reason);
  }
  const asking = Object.entries(input).find(([key, value]) => askingForTls.test(dotted(key)) && value);
  if (asking === undefined) return;
  const key = dotted(asking[0]);
  throw cannotBeUsed(key, "without 'security.protocol' the connection is not encrypted; set it to SSL");
}

/** Returns the names of the settings that have no effect, for the log. */
export function settingsWithoutEffect(input: Input): readonly string[] {
  return Object.keys(input).map(dotted).filter(isInert);
}

function isInert(name: string): boolean {
  return withoutEffect.some((one) => (one.name === undefined ? name.startsWith(one.beginning) : name === one.name));
}

function isNamed(value: unknown, name: string): boolean {
  return typeof value === 'string' && value.trim().toUpperCase() === name;
}

/** Converts `saslMechanism` to `sasl.mechanism`. */
function dotted(key: string): string {
  return key.replace(/[A-Z]/g, (letter) => `.${letter.toLowerCase()}`);
}
