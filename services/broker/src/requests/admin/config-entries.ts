import { canonicalNumber, formatValue, type Setting } from '@naru/config';
import type { broker } from '@naru/rpc';
import { kafkaSettings } from '../../config/generated/kafka-settings.ts';
import { unsupportedBrokerSetting } from '../../config/unsupported-settings.ts';
import { type ConfigOverrides, noConfig } from '../../metadata/metadata-image.ts';
import type { DescribeConfigsDependencies } from './admin-dependencies.ts';
import { brokerDefaultOf, brokerSynonyms, levelsOf, sources } from './config-sources.ts';
import { resourceKey, resourceKindOf } from './resource-configs.ts';

/** Describes settings with the source of each value. An instance serves one request. */
export class ConfigEntries {
  readonly #deps: DescribeConfigsDependencies;
  readonly #isKafka: boolean;
  /** Topics with equally many replicas share these entries, so that a request for thousands of topics is cheap. */
  readonly #topicDefaults = new Map<number, readonly broker.ConfigEntry[]>();
  readonly #resourceDefaults = new Map<string, readonly broker.ConfigEntry[]>();

  /** `isKafka` is set for a request in Kafka's protocol. */
  constructor(deps: DescribeConfigsDependencies, isKafka: boolean) {
    this.#deps = deps;
    this.#isKafka = isKafka;
  }

  ofTopic(config: ConfigOverrides, replicas: number): broker.ConfigEntry[] {
    const { topicSettings } = this.#deps;
    const defaults =
      this.#topicDefaults.get(replicas) ??
      Object.entries(topicSettings).map(([name, setting]) => this.#topicDefault(name, setting, replicas));
    this.#topicDefaults.set(replicas, defaults);
    const known = defaults.filter(({ name }) => !topicSettings[name]?.isOutdated || config.has(name));
    // Another version of Naru wrote these overrides. They are shown so that they can be removed.
    const unknown = [...config.keys()].filter((name) => !Object.hasOwn(topicSettings, name));
    const entries = [...known, ...unknown.map((name) => ({ ...this.#entry(name, undefined, []), synonyms: [] }))];
    return entries.map((entry) => overridden(entry, topicSettings[entry.name], config, sources.dynamicTopic));
  }

  /** Kafka's clients expect all of Kafka's settings, including those that have no effect here. */
  ofBroker(): broker.ConfigEntry[] {
    const deps = this.#deps;
    const { own, ofAll } = deps.dynamic.overrides;
    const known = Object.keys({ ...deps.brokerSettings, ...(this.#isKafka && kafkaSettings) });
    return Array.from(new Set([...known, ...deps.listenerSettings.keys(), ...ofAll.keys(), ...own.keys()]), (name) => {
      const synonyms = brokerSynonyms(deps, name);
      return this.#brokerEntry(name, synonyms[0]?.name === name ? synonyms : []);
    });
  }

  /** The dynamic defaults of all brokers. */
  ofCluster(): broker.ConfigEntry[] {
    return Array.from(this.#deps.dynamic.overrides.ofAll, ([name, value]) =>
      this.#brokerEntry(name, [{ name, value, source: sources.dynamicDefaultBroker }]),
    );
  }

  /** A group or a subscription to client metrics has all settings, whether it exists or not. */
  ofResource(resource: broker.ConfigResource): broker.ConfigEntry[] {
    const { definition, source } = resourceKindOf(resource);
    const config = this.#deps.publisher.image.resourceConfigs.get(resourceKey(resource)) ?? noConfig;
    const defaults =
      this.#resourceDefaults.get(resource.type) ??
      Object.entries(definition.settings).map(([name, setting]) => {
        const preset = { name, value: formatValue(setting, setting.default), source: sources.default };
        const ofBroker = levelsOf(this.#deps, `group.${name}`);
        const inherited = ofBroker.length === 0 && resource.type === 'group' ? [preset] : ofBroker;
        return this.#entry(name, setting, inherited, inherited[0] ?? preset);
      });
    this.#resourceDefaults.set(resource.type, defaults);
    return defaults
      .map((entry) => overridden(entry, definition.settings[entry.name], config, source))
      .filter((entry) => !definition.settings[entry.name]?.isOutdated || entry.source !== sources.default);
  }

  #topicDefault(name: string, setting: Setting, replicas: number): broker.ConfigEntry {
    const brokerName = brokerDefaultOf(this.#deps, name);
    const synonyms = brokerName === undefined ? [] : brokerSynonyms(this.#deps, brokerName, replicas);
    const [first] = synonyms;
    if (first !== undefined && first.name === brokerName) return this.#entry(name, setting, synonyms);
    // The broker has no such default, or has it in another unit.
    const value = formatValue(setting, this.#deps.topicDefaults()[name]);
    const changed = value === formatValue(setting, setting.default) ? [] : synonyms;
    return this.#entry(name, setting, changed, { name, value, source: changed[0]?.source ?? sources.default });
  }

  #brokerEntry(name: string, synonyms: broker.ConfigSynonym[]): broker.ConfigEntry {
    const { brokerSettings, dynamicSettings, listenerSettingOf } = this.#deps;
    const setting = dynamicSettings[name] ?? brokerSettings[name] ?? listenerSettingOf(name) ?? unusedSetting(name);
    const described = this.#entry(name, setting, synonyms);
    const readOnly = described.source >= sources.staticBroker && (setting === undefined || setting.isStatic === true);
    // An unknown setting may be a secret of a plug-in, so its value is not shown, as in Kafka.
    if (setting !== undefined && !setting.isSecret) return { ...described, readOnly };
    const hidden = described.synonyms.map((one) => ({ ...one, value: '' }));
    return { ...described, readOnly, sensitive: true, value: '', synonyms: hidden };
  }

  /** Unlike Kafka, the SDK promises that the effective value is always the first synonym. */
  #entry(
    name: string,
    setting: Setting | undefined,
    levels: broker.ConfigSynonym[],
    effective: broker.ConfigSynonym = levels[0] ?? { name, value: '', source: sources.default },
  ): broker.ConfigEntry {
    const parsed = (one: broker.ConfigSynonym): broker.ConfigSynonym => ({
      ...one,
      value: canonicalNumber(setting?.type, one.value),
    });
    const synonyms = (this.#isKafka || effective === levels[0] ? levels : [effective, ...levels]).map(parsed);
    return {
      ...parsed(effective),
      name,
      readOnly: false,
      sensitive: false,
      documentation: documentationOf(setting),
      synonyms,
    };
  }
}

function overridden(
  entry: broker.ConfigEntry,
  setting: Setting | undefined,
  config: ConfigOverrides,
  source: number,
): broker.ConfigEntry {
  const { name, synonyms } = entry;
  const stored = config.get(name);
  if (stored === undefined) return entry;
  const number = canonicalNumber(setting?.type, stored);
  // Kafka's response to CreateTopics keeps the spaces around a number.
  const value = number === stored.trim() ? stored : number;
  return { ...entry, value, source, synonyms: [{ name, value, source }, ...synonyms] };
}

/** Finding the reason why a setting has no effect takes a search through patterns. */
const unusedSettings = new Map<string, Setting>();

function unusedSetting(name: string): Setting | undefined {
  if (Object.hasOwn(kafkaSettings, name) && !unusedSettings.has(name)) {
    const setting = unsupportedBrokerSetting(name, []) ?? { type: 'string', isStatic: true, doc: '' };
    unusedSettings.set(name, { ...setting, isSecret: kafkaSettings[name]?.isSecret ?? false });
  }
  return unusedSettings.get(name);
}

function documentationOf(setting: Setting | undefined): string {
  if (setting?.withoutEffect === undefined) return setting?.doc ?? '';
  return `${setting.doc} Accepted and stored, but without effect here: ${setting.withoutEffect}.`;
}
