import { ConfigError, type ConfigValues, defineConfig, ProblemCollector, type Settings } from '@naru/config';
import {
  apiListeners,
  clusterRestSettings,
  httpsPrefix,
  httpsSettings,
  parseListeners,
  restSettings,
} from '@naru/http';
import { logLevels } from '@naru/observability';
import type { Properties } from '../api/plugin.ts';
import { connectionOf, taskPrefixes, taskSettings } from '../worker/task-settings.ts';

export type Mode = 'standalone' | 'distributed';

export const defaultPort = 8083;

/** The settings of a worker, besides those of its clients and those with a prefix. */
export const workerSettings = {
  'bootstrap.servers': { type: 'list', default: ['localhost:9092'], doc: 'Brokers of Naru or Apache Kafka' },
  'group.id': { type: 'string', doc: 'Group of the distributed workers that share their connectors' },
  'config.storage.topic': { type: 'string', doc: 'Topic in which distributed workers store configurations' },
  'config.storage.replication.factor': {
    type: 'int',
    default: -1,
    min: -1,
    doc: "Replication factor of a new config topic; -1: the brokers' default",
  },
  'status.storage.topic': { type: 'string', doc: 'Topic in which distributed workers store statuses' },
  'status.storage.partitions': {
    type: 'int',
    default: 5,
    min: -1,
    doc: "Number of partitions of a new status topic; -1: the brokers' default",
  },
  'status.storage.replication.factor': {
    type: 'int',
    default: -1,
    min: -1,
    doc: "Replication factor of a new status topic; -1: the brokers' default",
  },
  'session.timeout.ms': {
    type: 'int',
    default: 10_000,
    min: 1,
    doc: 'A worker without contact to the group coordinator for this time is removed, and stops its tasks',
  },
  'heartbeat.interval.ms': {
    type: 'int',
    default: 3_000,
    min: 1,
    doc: 'Interval of heartbeats to the group coordinator',
  },
  'rebalance.timeout.ms': { type: 'int', default: 60_000, min: 1, doc: 'How long a rebalance waits for a worker' },
  'scheduled.rebalance.max.delay.ms': {
    type: 'int',
    default: 30_000,
    min: 0,
    doc: 'How long the tasks of a failed worker wait for its return; at least task.shutdown.graceful.timeout.ms',
  },
  ...taskSettings,
  'topic.tracking.enable': { type: 'boolean', default: true, doc: 'Records the topics that each connector uses' },
  'topic.tracking.allow.reset': { type: 'boolean', default: true, doc: 'Allows requests to reset the recorded topics' },
  ...restSettings,
  ...clusterRestSettings,
  'rest.host.name': { type: 'string', doc: 'Host of the REST API if listeners is not set, as before Kafka 3.0' },
  'rest.port': {
    type: 'int',
    min: 0,
    max: 65_535,
    doc: 'Port of the REST API if listeners is not set, as before Kafka 3.0',
  },
  'rest.advertised.host.name': {
    type: 'string',
    doc: "Host at which other workers reach this one; default: the listener's",
  },
  'rest.advertised.port': {
    type: 'int',
    min: 1,
    max: 65_535,
    doc: "Port at which other workers reach this one; default: the listener's",
  },
  'rest.advertised.listener': {
    type: 'string',
    oneOf: ['http', 'https'],
    anyCase: true,
    doc: 'Protocol of the listener that other workers use; default: that of the first listener',
  },
  'rest.request.timeout.ms': {
    type: 'int',
    default: 90_000,
    min: 1,
    doc: 'How long a request waits for a rebalance, the leader or the brokers',
  },
  'log.level': { type: 'string', default: 'info', oneOf: logLevels, anyCase: true, doc: 'Lowest level that is logged' },
  'log.file': { type: 'string', doc: 'File to which the log is appended; default: standard output' },
} as const satisfies Settings;

export type WorkerSettings = ConfigValues<typeof workerSettings>;

export interface WorkerConfig {
  readonly settings: WorkerSettings;
  /** All settings, with the references to config providers resolved. */
  readonly properties: Properties;
  readonly written: Properties;
  /** Undefined for a standalone worker. */
  readonly groupId: string | undefined;
  /** One line for each setting that has no effect. */
  readonly remarks: readonly string[];
}

const definition = defineConfig(workerSettings);
const topicKeys = ['config.storage.topic', 'offset.storage.topic', 'status.storage.topic'] as const;
const prefixes = [...taskPrefixes, 'config.storage.', 'status.storage.'];
const javaOnly =
  /^(plugin\.discovery|connect\.protocol|(inter\.worker|internal|metrics?|worker\.(un)?sync|response\.http)\..+)$/;
/** Ignoring these settings would leave the API less protected than the file says. */
const refused: Properties = {
  'rest.extension.classes': "Java classes cannot be loaded; for Basic authentication, set 'rest.users.file' instead",
  'admin.listeners': "/admin is served on 'listeners'; remove the setting",
};

/** Without a mode, a worker is standalone if it has an offsets file and no config topic. Throws one `ConfigError`. */
export function parseWorkerConfig(properties: Properties, written: Properties, mode?: Mode): WorkerConfig {
  const known = Object.entries(properties).filter(([key]) => definition.has(key));
  const { values, problems } = definition.check(Object.fromEntries(known));
  const collector = new ProblemCollector();
  const reject = (key: string, text: string): void => collector.add([new ConfigError(key, `'${key}' ${text}`)]);
  collector.add(problems);
  const isStandalone = mode
    ? mode === 'standalone'
    : values['offset.storage.file.filename'] !== undefined && values['config.storage.topic'] === undefined;
  for (const key of isStandalone ? [] : (['group.id', ...topicKeys] as const)) {
    if (!values[key])
      reject(key, 'is missing: a distributed worker needs it; see config/connect-distributed.properties');
    else if (key !== 'group.id' && topicKeys.find((other) => values[other] === values[key]) !== key) {
      reject(key, 'must differ from the other storage topics');
    }
  }
  for (const [key, reason] of Object.entries(refused)) if (properties[key]) reject(key, `is not supported: ${reason}`);
  const listeners = values.listeners ?? [
    `http://${values['rest.host.name'] ?? 'localhost'}:${values['rest.port'] ?? defaultPort}`,
  ];
  const parsed = collector.attempt(() => parseListeners(listeners, defaultPort));
  const advertised = values['rest.advertised.listener'];
  if (advertised && parsed?.every(({ isEncrypted }) => isEncrypted !== (advertised === 'https'))) {
    reject('rest.advertised.listener', `is ${advertised}: add such an address to 'listeners'`);
  } else if (advertised === 'http' && parsed && apiListeners(parsed, values).length < parsed.length) {
    reject(
      'rest.advertised.listener',
      "is http, which serves only probes: use https, or set 'rest.http.probes.only=false'",
    );
  }
  collector.throwIfAny();
  const groupId = isStandalone ? undefined : values['group.id'];
  return { settings: { ...values, listeners }, properties, written, groupId, remarks: remarksOn(properties) };
}

function remarksOn(properties: Properties): string[] {
  const connection = connectionOf(properties);
  const isUsed = (key: string): boolean =>
    Object.hasOwn(workerSettings, key) ||
    Object.hasOwn(connection, key) ||
    Object.hasOwn(httpsSettings, key.replace(httpsPrefix, '')) ||
    prefixes.some((prefix) => key.startsWith(prefix));
  return Object.keys(properties)
    .filter((key) => !isUsed(key))
    .map((key) =>
      javaOnly.test(key) || Object.hasOwn(refused, key)
        ? `'${key}' has no effect: it applies only to Java's worker`
        : `ignored the ${definition.unknownKey(key).message}`,
    );
}
