import type { PluginConfig, PluginSettings, Properties } from '../../api/plugin.ts';
import { javaPattern } from '../../data/java-regex.ts';
import { problemOf } from '../../data/values.ts';

const policies = ['DefaultReplicationPolicy', 'IdentityReplicationPolicy'];

/** A setting that is a list of regular expressions. */
export const patterns = {
  type: 'list',
  refuse: (list: readonly string[]) => problemOf(() => matcher(list)),
} as const;

/** An interval. Timers cannot wait much longer than the maximum. */
export const seconds = { type: 'double', min: 0.05, max: 2_000_000 } as const;

/** A replication factor, where -1 selects the default of the brokers. */
export const replicas = { type: 'int', default: -1, min: -1 } as const;

const namePart = {
  type: 'string',
  refuse: (text: string) => (/^[\w.-]*$/.test(text) ? undefined : "use only letters, digits, '.', '_' and '-'"),
} as const;

export const aliasSettings = {
  'source.cluster.alias': { ...namePart, default: 'source', doc: 'The name of the cluster that is copied.' },
  'target.cluster.alias': { ...namePart, default: 'target', doc: "The name of the worker's cluster." },
} as const satisfies PluginSettings;

/** The settings that must be the same for the two connectors of a mirror. */
export const flowSettings = {
  'source.cluster.bootstrap.servers': {
    type: 'list',
    required: true,
    doc: 'The brokers of the cluster that is copied. Any client setting can follow the prefix source.cluster.',
  },
  ...aliasSettings,
  topics: { ...patterns, default: ['.*'], doc: 'The names or regular expressions of the topics to copy.' },
  'topics.exclude': {
    ...patterns,
    default: ['.*\\.replica', 'connect-(configs|offsets|status)'],
    doc: 'The topics that are not copied. The internal topics of brokers and mirrors are never copied.',
  },
  'replication.policy.class': {
    type: 'string',
    oneOf: [...policies, ...policies.map((name) => `org.apache.kafka.connect.mirror.${name}`)],
    default: 'DefaultReplicationPolicy',
    doc: 'The default policy puts the alias of the source before the name of each topic. The identity policy keeps names.',
  },
  'replication.policy.separator': { ...namePart, default: '.', doc: 'The text between an alias and a topic name.' },
} as const satisfies PluginSettings;

export type FlowConfig = PluginConfig<typeof flowSettings>;

export const byteConverters: Properties = {
  'key.converter': 'ByteArrayConverter',
  'value.converter': 'ByteArrayConverter',
  'header.converter': 'ByteArrayConverter',
};

/** Returns a test for names that match a pattern of the first list and none of the second. */
export function matcher(included: readonly string[], excluded: readonly string[] = []): (name: string) => boolean {
  const compile = (list: readonly string[]): RegExp[] => list.map((text) => javaPattern(text).whole);
  const [wanted, unwanted] = [compile(included), compile(excluded)];
  return (name) => wanted.some((one) => one.test(name)) && !unwanted.some((one) => one.test(name));
}
