import type { PluginConfig, PluginSettings } from '../api/plugin.ts';
import { unavailableSettings } from '../connectors/unavailable-values.ts';

/** The settings of every connector. */
export const commonSettings = {
  name: {
    type: 'string',
    required: true,
    refuse: (name) => (/\p{Cc}/u.test(name) ? 'remove its control characters' : undefined),
    doc: 'Name of the connector, which is unique among the workers of a group',
  },
  'connector.class': {
    type: 'string',
    required: true,
    doc: 'A built-in connector, a file such as ./feed.ts, or package#export',
  },
  'tasks.max': { type: 'int', default: 1, min: 1, max: 10_000, doc: 'Maximum number of tasks' },
  'key.converter': { type: 'string', doc: "Converter of keys; default: the worker's" },
  'value.converter': { type: 'string', doc: "Converter of values; default: the worker's" },
  'header.converter': { type: 'string', doc: "Converter of header values; default: the worker's" },
  transforms: { type: 'list', default: [], doc: 'Aliases of the transforms, in the order in which they are applied' },
  predicates: { type: 'list', default: [], doc: 'Aliases of the predicates that transforms refer to' },
  isolation: {
    type: 'string',
    oneOf: ['auto', 'thread', 'none'],
    doc: "Whether the tasks run in a thread of their own; default: the worker's setting",
  },
} as const satisfies PluginSettings;

export const errorSettings = {
  'errors.tolerance': {
    type: 'string',
    default: 'none',
    oneOf: ['none', 'all'],
    anyCase: true,
    doc: 'none: a record that cannot be converted, transformed or written fails the task; all: it is skipped',
  },
  'errors.retry.timeout': {
    type: 'long',
    default: -1,
    min: -1,
    doc: 'Milliseconds for which a transient failure of a converter or a transform is retried before the task restarts; -1: without a limit',
  },
  'errors.retry.delay.max.ms': { type: 'long', default: 10_000, min: 0, doc: 'Maximum backoff before a retry' },
  'errors.log.enable': { type: 'boolean', default: false, doc: 'Logs every skipped record with its error' },
  'errors.log.include.messages': {
    type: 'boolean',
    default: false,
    doc: 'Includes the key and the value of a skipped source record in the log, unless a transform hides fields',
  },
  'errors.restart.max': {
    type: 'int',
    default: -1,
    min: -1,
    doc: 'Number of consecutive restarts after which a failed task stays failed; -1: without a limit',
  },
  'errors.restart.delay.max.ms': { type: 'int', default: 30_000, min: 0, doc: 'Maximum backoff before a restart' },
  'standstill.timeout.ms': {
    type: 'long',
    default: 300_000,
    min: -1,
    doc: 'The status has a warning if records wait and a commit is overdue by this time. -1 disables it',
  },
} as const satisfies PluginSettings;

export const sinkSettings = {
  topics: { type: 'list', default: [], doc: 'Topics to read' },
  'topics.regex': { type: 'string', default: '', doc: 'Regular expression for the whole names of the topics to read' },
  'standstill.hold.timeout.ms': {
    type: 'long',
    default: 90_000_000,
    min: -1,
    doc: "The status has a warning if the sink's flush returns no later offset of a partition for this time. -1 disables it",
  },
  'errors.deadletterqueue.topic.name': { type: 'string', default: '', doc: 'Topic that receives the skipped records' },
  'errors.deadletterqueue.topic.replication.factor': {
    type: 'int',
    default: -1,
    min: -1,
    doc: "Replication factor of a new dead letter queue; -1: the brokers' default",
  },
  'errors.deadletterqueue.context.headers.enable': {
    type: 'boolean',
    default: false,
    doc: 'Adds headers with the origin and the error to the records in the dead letter queue',
  },
  'unavailable.value.placeholder': {
    ...unavailableSettings['unavailable.value.placeholder'],
    doc: "Change capture's text for an unchanged large value, which fails its record; empty: the text is delivered",
  },
} as const satisfies PluginSettings;

export const sourceSettings = {
  topic: { type: 'string', doc: 'Topic of the records for which the connector does not choose one' },
  'topic.creation.groups': { type: 'list', default: [], doc: 'Aliases of groups of topics with their own settings' },
  'partition.by': {
    type: 'string',
    default: 'key.bytes',
    oneOf: ['key.bytes', 'key.values'],
    doc: 'What selects the partition of a record with a key. key.values: the partition stays when the schema changes',
  },
  'exactly.once.support': {
    type: 'string',
    default: 'requested',
    oneOf: ['requested', 'required'],
    anyCase: true,
    doc: 'required: the configuration is invalid unless the worker and the connector provide exactly-once delivery',
  },
  'transaction.boundary': {
    type: 'string',
    default: 'poll',
    oneOf: ['poll', 'interval', 'connector'],
    anyCase: true,
    doc: 'When an exactly-once source commits: after each poll, periodically, or where the connector decides',
  },
  'transaction.boundary.interval.ms': {
    type: 'long',
    min: 0,
    doc: "Interval of the commits with the boundary interval; default: the worker's offset.flush.interval.ms",
  },
} as const satisfies PluginSettings;

/** The settings after `transforms.ALIAS.` that do not belong to the transform itself. */
export const transformSettings = {
  type: { type: 'string', required: true, doc: 'A built-in transform, a file, or package#export' },
  predicate: { type: 'string', default: '', doc: 'Alias of the predicate that selects the records to transform' },
  negate: { type: 'boolean', default: false, doc: 'Transforms the records that the predicate does not select' },
} as const satisfies PluginSettings;

export const predicateSettings = {
  type: { type: 'string', required: true, doc: 'A built-in predicate, a file, or package#export' },
} as const satisfies PluginSettings;

const notZero = (count: number): string | undefined => (count === 0 ? "use -1 for the brokers' default" : undefined);

/** The settings after `topic.creation.ALIAS.`. All other keys with that prefix are settings of the topics. */
export const topicGroupSettings = {
  include: { type: 'list', default: [], doc: 'Regular expressions for the topics of the group' },
  exclude: { type: 'list', default: [], doc: 'Regular expressions for topics that do not belong to the group' },
  partitions: { type: 'int', min: -1, refuse: notZero, doc: "Number of partitions; -1: the brokers' default" },
  'replication.factor': { type: 'int', min: -1, refuse: notZero, doc: "Number of replicas; -1: the brokers' default" },
} as const satisfies PluginSettings;

export type ErrorConfig = PluginConfig<typeof errorSettings>;
export type SinkConfig = PluginConfig<typeof sinkSettings>;
export type SourceConfig = PluginConfig<typeof sourceSettings>;
