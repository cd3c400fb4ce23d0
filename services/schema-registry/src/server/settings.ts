import { clientSettings } from '@naru/client/internal';
import {
  ConfigError,
  type ConfigInput,
  type ConfigValues,
  defineConfig,
  joinProblems,
  KeyList,
  type Settings,
} from '@naru/config';
import { clusterRestSettings, httpsPrefix, httpsSettings, restSettings } from '@naru/http';
import { logLevels } from '@naru/observability';
import { compatibilityLevels } from '../schema.ts';

/** The settings of the server, besides those of TLS and those of its client, which have the prefix `kafkastore.`. */
export const registrySettings = {
  ...restSettings,
  ...clusterRestSettings,
  listeners: {
    type: 'list',
    default: ['http://localhost:8081'],
    doc: 'The addresses of the REST API, such as http://0.0.0.0:8081 or https://:8443.',
  },
  'kafkastore.bootstrap.servers': {
    type: 'list',
    default: ['localhost:9092'],
    doc: 'The brokers that store the schemas. All other settings of clients can have the prefix kafkastore. too.',
  },
  'kafkastore.topic': { type: 'string', default: '_schemas', doc: 'The compacted topic that stores the schemas.' },
  'kafkastore.topic.replication.factor': {
    type: 'int',
    default: 3,
    min: 1,
    doc: 'The replication factor with which the topic is created. With fewer than three brokers, the topic gains the missing replicas as brokers join.',
  },
  'kafkastore.timeout.ms': { type: 'int', default: 15_000, min: 1, doc: 'How long a request waits for the brokers.' },
  'kafkastore.init.timeout.ms': {
    type: 'int',
    default: 60_000,
    min: 1,
    doc: 'How long the server waits for the brokers and reads the topic at startup.',
  },
  'schema.compatibility.level': {
    type: 'string',
    default: 'BACKWARD',
    oneOf: compatibilityLevels,
    anyCase: true,
    doc: 'The compatibility level that applies until one is set through the API.',
  },
  'mode.mutability': { type: 'boolean', default: true, doc: 'Whether modes can be changed through the API.' },
  'leader.eligibility': {
    type: 'boolean',
    default: true,
    doc: 'Whether this instance writes to the topic. If false, it rejects all changes.',
  },
  'log.level': { type: 'string', default: 'info', oneOf: logLevels, doc: 'The lowest level of logged messages.' },
  'log.file': { type: 'string', default: '-', doc: "The file for log messages. '-' selects standard output." },
} as const satisfies Settings;

export interface RegistryConfig {
  readonly values: ConfigValues<typeof registrySettings>;
  readonly properties: ConfigInput;
  /** The settings of the SDK's client. */
  readonly client: ConfigInput;
  readonly remarks: readonly string[];
}

const formerNames = new Map([
  ['avro.compatibility.level', 'schema.compatibility.level'],
  ['master.eligibility', 'leader.eligibility'],
]);

/** Settings of Confluent's registry that can be ignored without harm. */
const withoutEffect = new KeyList(`debug host.name host.port schema.registry.group.id kafkagroup.* kafkastore.group.id
  kafkastore.checkpoint.* kafkastore.write.max.retries inter.instance.* schema.registry.inter.instance.protocol
  leader.connect.timeout.ms leader.read.timeout.ms leader.election.* schema.cache.* metrics.* metric.reporters
  thread.pool.* compression.enable shutdown.graceful.ms request.logger.name metadata.encoder.* confluent.license`);

/** Throws one `ConfigError` for all problems. */
export function parseRegistryConfig(properties: ConfigInput): RegistryConfig {
  const own: Record<string, unknown> = {};
  const client: Record<string, unknown> = {};
  const remarks: string[] = [];
  const refusals: ConfigError[] = [];
  const clientKeys = { ...clientSettings.producer, ...clientSettings.consumer };
  for (const [key, value] of Object.entries(properties)) {
    const clientKey = /^kafkastore\.(.*)/.exec(key)?.[1] ?? '';
    // Confluent's sample file has this extension. Other extensions may enforce authorization.
    const isKeyRegistry = key === 'resource.extension.class' && /^[\w.]*DekRegistry\w*$/.test(String(value));
    if (Object.hasOwn(registrySettings, key)) own[key] = value;
    else if (withoutEffect.has(key) || isKeyRegistry) remarks.push(`the setting '${key}' has no effect`);
    else if (Object.hasOwn(clientKeys, clientKey) || /^(ssl|sasl)\./.test(clientKey)) client[clientKey] = value;
    else if (key.startsWith('authentication.')) {
      refusals.push(new ConfigError(key, `'${key}' is not supported: use 'rest.users.file' or 'rest.bearer.token'`));
    } else if (!Object.hasOwn(httpsSettings, key.replace(httpsPrefix, ''))) own[formerNames.get(key) ?? key] = value;
  }
  const { values, problems } = defineConfig(registrySettings).check(own);
  if (problems.length + refusals.length > 0) throw joinProblems([...problems, ...refusals]);
  // Confluent writes the security protocol before each address.
  const servers = values['kafkastore.bootstrap.servers'];
  const protocol = /^(\w+):\/\//.exec(servers[0] ?? '')?.[1];
  if (protocol !== undefined) client['security.protocol'] ??= protocol;
  client['bootstrap.servers'] = servers.map((server) => server.replace(/^\w+:\/\//, ''));
  return { values, properties, client, remarks };
}
