import {
  type ClientKind,
  ConfigError,
  camelCase,
  cannotBeUsed,
  clientKeysWithoutEffect,
  closest,
  librdkafkaNames,
  misspelled,
  type ProblemCollector,
  refusedClientKeys,
  type Settings,
  streamsKeys,
} from '@naru/config';

type Input = Readonly<Record<string, unknown>>;

/** KafkaJS's options, with their equivalents here. */
const kafkaJsNames: Readonly<Record<string, string>> = {
  allowAutoTopicCreation: 'not supported: create topics with admin.createTopics',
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

/** Settings of librdkafka that an application relies on for safety, so that they must not be ignored. */
const safeguards: Readonly<Record<string, { kind: ClientKind; asks: RegExp; reason: string }>> = {
  'enable.auto.offset.store': {
    kind: 'consumer',
    asks: /^false$/i,
    reason: "remove it; to commit only the records that you confirm, set acknowledgementMode: 'explicit'",
  },
  'enable.gapless.guarantee': {
    kind: 'producer',
    asks: /^true$/i,
    reason: 'a failed record does not stop later ones; write records that must have no gaps in a transaction',
  },
  'topic.blacklist': { kind: 'consumer', asks: /./, reason: 'exclude the topics in the pattern of the subscription' },
};

/** The client that reads some settings. */
export interface SettingsReader {
  /** Undefined for a `Client`, which passes the settings of producers and consumers on. */
  readonly kind: ClientKind | undefined;
  readonly own: Settings;
  /** The settings of all kinds of client. */
  readonly all: Settings;
}

/** The result of sorting the keys of an input. Keys of another kind of client appear in none of the members. */
export interface SortedSettings {
  readonly supported: Input;
  /** Keys that are valid, or that resemble no setting, and have no effect. */
  readonly withoutEffect: readonly string[];
  /** Keys that are probably typing errors, each with the setting that it resembles. */
  readonly misspelled: ReadonlyMap<string, string | undefined>;
}

/** Sorts the keys of an input. Settings for unsupported features, and options of KafkaJS, are reported as problems. */
export function sortSettings(input: Input, reader: SettingsReader, problems: ProblemCollector): SortedSettings {
  const protocol = Object.entries(input).find(([key, value]) => dotted(key) === 'security.protocol' && value)?.[1];
  problems.attempt(() => checkProtocol(protocol, input));
  const supported: Record<string, unknown> = {};
  const withoutEffect: string[] = [];
  const typos = new Map<string, string | undefined>();
  for (const [key, value] of Object.entries(input)) {
    if (value === undefined && !Object.hasOwn(kafkaJsNames, key)) continue;
    const name = dotted(key);
    const use = problems.attempt(() => useOf(key, input, reader, protocol));
    if (use === 'supported') supported[key] = name === 'partitioner.class' ? partitionerNamed(value) : value;
    else if (use === 'none') withoutEffect.push(name);
    else if (use === 'unknown') {
      const known = knownNames(reader);
      // A file may contain any key of an application. An option in a program has no other reader.
      const isOfFile = key.includes('.') || (typeof value === 'string' && key === name && hasDottedKey(input));
      const meant = isOfFile ? misspelled(key, known) : closest(name, known);
      if (meant !== undefined || !isOfFile) typos.set(key, meant);
      else withoutEffect.push(/^[\w-]{1,30}$|^[\w-]+\.[\w.-]+$/.test(key) ? key : '[a line that is not a setting]');
    }
  }
  return { supported, withoutEffect, misspelled: typos };
}

function useOf(
  key: string,
  input: Input,
  { kind, own, all }: SettingsReader,
  protocol: unknown,
): 'supported' | 'none' | 'elsewhere' | 'unknown' {
  if (Object.hasOwn(kafkaJsNames, key)) {
    throw new ConfigError(key, `unknown configuration key '${key}', an option of KafkaJS: ${kafkaJsNames[key]}`);
  }
  const name = dotted(key);
  const text = String(input[key] ?? '').trim();
  const isSetting = Object.hasOwn(all, name) && (key === name || key === camelCase(name));
  const refusal = refusedClientKeys.get(name);
  if ((isSetting || refusal !== undefined) && isDisabled(name, text, protocol)) return text ? 'none' : 'elsewhere';
  if (isSetting) return Object.hasOwn(own, name) ? 'supported' : 'elsewhere';
  if (refusal !== undefined) {
    const { kinds, harmless, reason } = refusal;
    if (text === '' || text === 'false' || (kinds !== undefined && !kinds.some((one) => one === kind)))
      return 'elsewhere';
    if (text.split(',').every((item) => harmless?.test(item.trim()))) return 'none';
    throw cannotBeUsed(name, reason);
  }
  if (name === 'config.providers') {
    if (text === '') return 'elsewhere';
    if (!Object.values(input).some((value) => typeof value === 'string' && /\$\{[^}]+:[^}]*\}/.test(value)))
      return 'none';
    throw cannotBeUsed(name, 'references are replaced only in files: read the file with readClientProperties');
  }
  const safeguard = Object.hasOwn(safeguards, name) ? safeguards[name] : undefined;
  if (safeguard !== undefined && safeguard.kind === kind && safeguard.asks.test(text)) {
    // Without automatic commits, no stored offset is committed by accident.
    const commits = String(input['enable.auto.commit'] ?? input.enableAutoCommit) !== 'false';
    if (commits || name !== 'enable.auto.offset.store') throw cannotBeUsed(name, safeguard.reason);
  }
  if (clientKeysWithoutEffect.has(name) || librdkafkaNames.has(key)) return 'none';
  return streamsKeys.has(name) ? 'elsewhere' : 'unknown';
}

/** As in Kafka, the TLS and SASL settings are ignored if `security.protocol` does not enable them. */
function isDisabled(name: string, value: string, protocol: unknown): boolean {
  if (protocol === undefined) return isDefaultMechanism(name, value);
  const named = String(protocol).trim().toUpperCase();
  if (name.startsWith('sasl.')) return named === 'PLAINTEXT' || named === 'SSL';
  return name.startsWith('ssl.') && named === 'PLAINTEXT';
}

function isDefaultMechanism(name: string, value: unknown): boolean {
  return name === 'sasl.mechanism' && String(value).trim() === 'GSSAPI';
}

function hasDottedKey(input: Input): boolean {
  return Object.keys(input).some((key) => key.includes('.'));
}

/** The names that a hint can suggest. */
function knownNames({ own, all }: SettingsReader): readonly string[] {
  return [
    ...Object.keys(own),
    ...Object.keys(all),
    ...librdkafkaNames.keys(),
    ...refusedClientKeys.keys(),
    ...streamsKeys.names,
    ...clientKeysWithoutEffect.names,
  ];
}

function partitionerNamed(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  return value.trim() === '' ? undefined : (partitioners[value.trim()] ?? value);
}

/** Settings that request TLS or SASL. Kafka's clients ignore them unless `security.protocol` is set. */
const saslSettings = /^sasl\.(mechanism|username|password|jaas\.config)$/;
const askingForTls = /^ssl\.((keystore|truststore|key)\.(location|certificates|certificate\.chain|key))$/;

function checkProtocol(protocol: unknown, input: Input): void {
  if (protocol !== undefined) return;
  const given = Object.entries(input).filter(([key, value]) => value && !isDefaultMechanism(dotted(key), value));
  const names = given.map(([key]) => dotted(key));
  const saslName = names.find((name) => saslSettings.test(name));
  if (saslName !== undefined) {
    const reason = "without 'security.protocol' the client does not authenticate; set it to SASL_SSL or SASL_PLAINTEXT";
    throw cannotBeUsed(saslName, reason);
  }
  const tlsName = names.find((name) => askingForTls.test(name));
  if (tlsName === undefined) return;
  throw cannotBeUsed(tlsName, "without 'security.protocol' the connection is not encrypted; set it to SSL");
}

/** Converts `saslMechanism` to `sasl.mechanism`. */
function dotted(key: string): string {
  return key.includes('.') ? key : key.replace(/[A-Z]/g, (letter) => `.${letter.toLowerCase()}`);
}
