import { formatValue, type Setting } from '@naru/config';
import type { broker } from '@naru/rpc';
import { kafkaSettings } from '../../config/generated/kafka-settings.ts';
import { minIsrFor } from '../../metadata/partition-state.ts';
import type { DescribeConfigsDependencies } from './admin-dependencies.ts';

/** Kafka's ConfigSource. */
export const sources = {
  dynamicTopic: 1,
  dynamicBroker: 2,
  dynamicDefaultBroker: 3,
  staticBroker: 4,
  default: 5,
} as const;

/** Broker settings that specify one value in different units, in order of precedence. */
const units: readonly (readonly string[])[] = [
  ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
  ['log.roll.ms', 'log.roll.hours'],
];

/** The broker's default of any other topic setting has the same name, with or without a prefix. */
const renamedDefaults: Readonly<Record<string, string>> = {
  'file.delete.delay.ms': 'log.segment.delete.delay.ms',
  'flush.messages': 'log.flush.interval.messages',
  'flush.ms': 'log.flush.interval.ms',
  'max.message.bytes': 'message.max.bytes',
  'min.cleanable.dirty.ratio': 'log.cleaner.min.cleanable.ratio',
  'segment.index.bytes': 'log.index.size.max.bytes',
  'segment.jitter.ms': 'log.roll.jitter.ms',
  'segment.ms': 'log.roll.ms',
};

/** The values that a broker setting has on each level, in order of precedence. `replicas` are those of a topic. */
export function levelsOf(deps: DescribeConfigsDependencies, name: string, replicas?: number): broker.ConfigSynonym[] {
  const { own, ofAll } = deps.dynamic.overrides;
  const levels = [
    [own.get(name), sources.dynamicBroker],
    [ofAll.get(name), sources.dynamicDefaultBroker],
    [staticText(deps, name), sources.staticBroker],
    [derivedDefault(deps, name, replicas)?.toString() ?? defaultText(deps.brokerSettings[name], name), sources.default],
  ] as const;
  return levels.flatMap(([value, source]) => (value === undefined ? [] : { name, value, source }));
}

function staticText(deps: DescribeConfigsDependencies, name: string): string | undefined {
  if (name === 'node.id') return String(deps.brokerId);
  const setting = deps.brokerSettings[name];
  const given = deps.brokerValues.givenSettings?.get(name) ?? deps.listenerSettings.get(name);
  if (setting === undefined) return given;
  const text = formatValue(setting, deps.brokerValues[name]);
  // The file can also determine a setting through another one, as `log.dir` does for `log.dirs`.
  return given !== undefined || text !== formatValue(setting, setting.default) ? text : undefined;
}

/** Clients expect numbers, so these defaults are described as they apply to the topic, or else to a new one. */
function derivedDefault(deps: DescribeConfigsDependencies, name: string, replicas?: number): number | undefined {
  if (name === 'default.replication.factor') return deps.defaultFactor();
  if (name !== 'min.insync.replicas') return undefined;
  const factor = replicas ?? deps.brokerValues['default.replication.factor'] ?? deps.defaultFactor();
  return minIsrFor(deps.dynamic.minIsrOfUpgrade, Number(factor));
}

function defaultText(setting: Setting | undefined, name: string): string | undefined {
  if (setting === undefined) return kafkaSettings[name]?.defaultText;
  return setting.default === undefined ? undefined : formatValue(setting, setting.default);
}

/** The levels of a broker setting, followed by those of the settings that it takes precedence over. */
export function brokerSynonyms(
  deps: DescribeConfigsDependencies,
  name: string,
  replicas?: number,
): broker.ConfigSynonym[] {
  const names = units.find((each) => each.includes(name)) ?? [name];
  return names.slice(names.indexOf(name)).flatMap((one) => levelsOf(deps, one, replicas));
}

/** The broker setting from which a topic inherits this setting, if there is one. */
export function brokerDefaultOf(deps: DescribeConfigsDependencies, name: string): string | undefined {
  const names = [name, `log.${name}`, `log.cleaner.${name}`];
  return renamedDefaults[name] ?? names.find((one) => one in deps.brokerSettings || one in kafkaSettings);
}
