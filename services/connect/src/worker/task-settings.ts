import { clientSettings } from '@naru/client/internal';
import type { ConfigValues, Settings } from '@naru/config';
import type { Properties } from '../api/plugin.ts';

const jsonConverter = 'org.apache.kafka.connect.json.JsonConverter';

/** The settings of a worker that concern its tasks. */
export const taskSettings = {
  'key.converter': {
    type: 'string',
    default: jsonConverter,
    doc: 'Converter of keys for connectors that do not set their own',
  },
  'value.converter': {
    type: 'string',
    default: jsonConverter,
    doc: 'Converter of values for connectors that do not set their own',
  },
  'header.converter': {
    type: 'string',
    default: 'org.apache.kafka.connect.storage.SimpleHeaderConverter',
    doc: 'Converter of header values for connectors that do not set their own',
  },
  'offset.flush.interval.ms': { type: 'long', default: 60_000, min: 0, doc: 'Interval at which tasks commit offsets' },
  'offset.flush.timeout.ms': {
    type: 'long',
    default: 5_000,
    min: 1,
    doc: "How long a sink's commit of offsets may take before it is postponed",
  },
  'offset.storage.file.filename': { type: 'string', doc: 'File in which a standalone worker stores source offsets' },
  'offset.storage.topic': { type: 'string', doc: 'Topic in which distributed workers store source offsets' },
  'offset.storage.partitions': {
    type: 'int',
    default: 25,
    min: -1,
    doc: "Number of partitions of a new offsets topic; -1: the brokers' default",
  },
  'offset.storage.replication.factor': {
    type: 'int',
    default: -1,
    min: -1,
    doc: "Replication factor of a new offsets topic; -1: the brokers' default",
  },
  'repair.storage.topic': {
    type: 'string',
    default: 'connect-repairs',
    doc: 'Topic in which sources announce repairs to sinks; it is created at the first repair',
  },
  'exactly.once.source.support': {
    type: 'string',
    default: 'disabled',
    oneOf: ['disabled', 'preparing', 'enabled'],
    anyCase: true,
    doc: 'enabled: source tasks of distributed workers write their records and offsets in transactions',
  },
  'task.shutdown.graceful.timeout.ms': {
    type: 'long',
    default: 5_000,
    min: 0,
    doc: 'How long a task may take to commit and stop before it is abandoned',
  },
  'topic.creation.enable': {
    type: 'boolean',
    default: true,
    doc: 'Lets source tasks create the topics that they write to',
  },
  'connector.client.config.override.policy': {
    type: 'string',
    default: 'All',
    oneOf: ['All', 'Principal', 'None', 'Allowlist'],
    anyCase: true,
    doc: 'Client settings that connectors may override: all, those of SASL, none, or those of the allowlist',
  },
  'connector.client.config.override.allowlist': {
    type: 'list',
    default: [],
    doc: 'Client settings that connectors may override with the policy Allowlist',
  },
  'plugin.path': {
    type: 'list',
    default: [],
    doc: 'Directories from which plugins are loaded; default: the working directory',
  },
  isolation: {
    type: 'string',
    default: 'auto',
    oneOf: ['auto', 'thread', 'none'],
    doc: 'thread: each connector has a thread; none: all share the main thread; auto: only connectors with plugins that are not built in have a thread',
  },
  'isolation.stall.timeout.ms': {
    type: 'long',
    default: 60_000,
    min: 1,
    doc: "A connector's thread that is blocked for this time is terminated, and its tasks restart",
  },
  'isolation.heap.max.mb': {
    type: 'int',
    default: 1_024,
    min: 16,
    doc: "A connector's thread whose heap exceeds this many MiB is terminated, and its tasks restart",
  },
} as const satisfies Settings;

export type TaskSettings = ConfigValues<typeof taskSettings>;

/** Prefixes of further settings of a worker. `createWorker` checks them. */
export const taskPrefixes: readonly string[] = [
  'key.converter.',
  'value.converter.',
  'header.converter.',
  'producer.',
  'consumer.',
  'admin.',
  'config.providers',
  'offset.storage.',
];

/** Returns the settings with which all clients of a worker connect and authenticate, for `new Client`. */
export function connectionOf(properties: Properties): Properties {
  const isCommon = (key: string): boolean => Object.hasOwn(clientSettings.common, key) || /^(ssl|sasl)\./.test(key);
  const given = Object.entries(properties).filter(([key]) => isCommon(key));
  return { 'bootstrap.servers': 'localhost:9092', ...Object.fromEntries(given) };
}
