import { formatValue, type Setting, type Settings } from '@naru/config';
import { apis, errorCodes, type KafkaErrorName, type ResponseOf } from '@naru/kafka-protocol';
import type { LogLevel } from '@naru/observability';
import { type broker, brokerMethods } from '@naru/rpc';
import type { ConfigOverrides } from '../../metadata/metadata-image.ts';
import { type Resources, theCluster } from '../authorization/access.ts';
import { eachItem } from '../authorization/acl-rule.ts';
import { needOnNamed } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import type { KafkaDependencies } from '../kafka/kafka-dependencies.ts';
import { orNull } from '../kafka/wire-values.ts';
import { largeCost } from '../limits/request-costs.ts';
import type { DescribeConfigsDependencies } from './admin-dependencies.ts';
import { describeLoggers } from './logger-configs.ts';
import { describeResourceConfig, hasOwnConfig, missingNameMessage, resourceSettingsOf } from './resource-configs.ts';

/** Kafka's ConfigSource. */
const source = { dynamicTopic: 1, dynamicBroker: 2, dynamicDefaultBroker: 3, staticBroker: 4, default: 5 } as const;

/** For authorization, the settings of brokers, broker loggers and client metrics belong to the cluster resource. */
export function configuredResource(resource: broker.ConfigResource | undefined): Resources {
  if (resource?.type === 'topic') return { topic: resource.name };
  return resource?.type === 'group' ? { group: resource.name } : theCluster;
}

const unknownType = 0;
type Description = ResponseOf<typeof apis.describeConfigs>['results'][number];

export const describeConfigsApi = defineApi(brokerMethods.describeConfigs, {
  cost: largeCost,
  limitsRepeats: true,
  rule: eachItem([needOnNamed('describe-configs', 'topic', 'group', 'cluster')], {
    of: ['resources', 'results'],
    resources: configuredResource,
    refused: (resource, { error, message }) => failure(resource, error, message),
  }),
  handle: ({ describe }, request) => describeConfigs(describe, request),
  audit: 'none',
}).withKafka(apis.describeConfigs, [0, 4], async (request, { call, deps }) => {
  const described = await call({ resources: request.resources.map(resourceOf) });
  // Topics share the entries of their defaults.
  const translated = new Map<broker.ConfigEntry, Description['configs'][number]>();
  return {
    results: request.resources.map((requested, i) => {
      const { errorCode, errorMessage, entries } = described.results[i] as broker.ConfigDescription;
      const keys = requested.configurationKeys?.length ? new Set(requested.configurationKeys) : undefined;
      // Both null and an empty list stand for all keys.
      const wanted = keys === undefined ? entries : entries.filter(({ name }) => keys.has(name));
      const settings = wanted.length === 0 ? {} : settingsOf(deps, resourceOf(requested).type);
      return {
        errorCode,
        errorMessage: orNull(errorMessage),
        resourceType: requested.resourceType,
        resourceName: requested.resourceName,
        configs: wanted.map((entry) => {
          const known = translated.get(entry);
          if (known !== undefined) return known;
          const config = describedEntry(
            entry,
            settings[entry.name] ?? deps.describe.listenerSettingOf(entry.name),
            request,
          );
          translated.set(entry, config);
          return config;
        }),
      };
    }),
  };
});

/**
 * Describes all settings of a topic or of this broker, with the source of each value. An empty broker name selects the
 * cluster-wide settings. The settings of another broker are known only to that broker.
 */
export function describeConfigs(
  deps: DescribeConfigsDependencies,
  request: broker.DescribeConfigsRequest,
): broker.DescribeConfigsResponse {
  return {
    results: request.resources.map((resource) => {
      if (resource.type === 'topic') return describeTopic(deps, resource);
      if (resource.type === 'broker') return describeBroker(deps, resource);
      if (resource.type === 'broker-logger') return describeBrokerLoggers(deps, resource);
      if (hasOwnConfig(resource.type)) return describeResource(deps, resource);
      return failure(resource, 'INVALID_REQUEST', unknownResourceType(resource.type));
    }),
  };
}

export function unknownResourceType(type: string): string {
  return `Resource type '${type}' is unknown; it must be topic, broker, broker-logger, group or client-metrics.`;
}

function describeResource(
  { publisher, brokerValues }: DescribeConfigsDependencies,
  resource: broker.ConfigResource,
): broker.ConfigDescription {
  if (resource.name === '') return failure(resource, 'INVALID_REQUEST', missingNameMessage(resource.type));
  const entries = describeResourceConfig(publisher.image, resource, brokerValues, documentationOf);
  return { resource, errorCode: errorCodes.NONE, errorMessage: '', entries: [...entries] };
}

function describeBrokerLoggers(
  { brokerId, brokerValues, logThreshold }: DescribeConfigsDependencies,
  resource: broker.ConfigResource,
): broker.ConfigDescription {
  if (resource.name !== String(brokerId))
    return failure(resource, 'INVALID_REQUEST', notThisBroker(brokerId, resource));
  const entries = describeLoggers(logThreshold ?? { level: brokerValues['log.level'] as LogLevel });
  return { resource, errorCode: errorCodes.NONE, errorMessage: '', entries: [...entries] };
}

function notThisBroker(brokerId: number, { name }: broker.ConfigResource): string {
  return `This is broker ${brokerId}; only broker ${name} itself knows its configuration.`;
}

function describeTopic(deps: DescribeConfigsDependencies, resource: broker.ConfigResource): broker.ConfigDescription {
  const topic = deps.publisher.image.topics.get(resource.name);
  if (topic === undefined)
    return failure(resource, 'UNKNOWN_TOPIC_OR_PARTITION', `Topic '${resource.name}' does not exist.`);
  const shown = defaultEntriesOf(deps).filter(
    ({ setting, underlying }) => !setting.isOutdated || topic.config.has(underlying.name),
  );
  const entries = shown.map(({ setting, underlying }) => {
    const { name } = underlying;
    const override = topic.config.get(name);
    if (override === undefined) return underlying;
    const own = entry(name, override, source.dynamicTopic, false, setting);
    return { ...own, synonyms: [...own.synonyms, ...underlying.synonyms] };
  });
  entries.push(...unknownOverrides(topic.config, deps.topicSettings));
  return { resource, errorCode: errorCodes.NONE, errorMessage: '', entries };
}

type DefaultEntries = readonly { readonly setting: Setting; readonly underlying: broker.ConfigEntry }[];

/**
 * Cached by the defaults that the entries describe. All topics share the entries, so that a request for thousands of
 * topics is cheap.
 */
const defaultEntries = new WeakMap<object, DefaultEntries>();

function defaultEntriesOf(deps: DescribeConfigsDependencies): DefaultEntries {
  const defaults = deps.topicDefaults();
  let entries = defaultEntries.get(defaults);
  if (entries === undefined) {
    entries = Object.entries(deps.topicSettings).map(([name, setting]) => {
      return { setting, underlying: staticEntry(name, defaults[name], setting, false) };
    });
    defaultEntries.set(defaults, entries);
  }
  return entries;
}

/** Overrides that another version of Naru wrote. They are shown so that they can be removed. */
function unknownOverrides(config: ConfigOverrides, settings: Settings): readonly broker.ConfigEntry[] {
  return [...config]
    .filter(([name]) => !Object.hasOwn(settings, name))
    .map(([name, value]) => entry(name, value, source.dynamicTopic, false, undefined));
}

function describeBroker(deps: DescribeConfigsDependencies, resource: broker.ConfigResource): broker.ConfigDescription {
  if (resource.name !== '' && resource.name !== String(deps.brokerId)) {
    return failure(resource, 'INVALID_REQUEST', notThisBroker(deps.brokerId, resource));
  }
  const { own, ofAll } = deps.dynamic.overrides;
  if (resource.name === '') {
    const shared = [...ofAll].map(([name, value]) => override(deps, name, value, source.dynamicDefaultBroker));
    return { resource, errorCode: errorCodes.NONE, errorMessage: '', entries: shared };
  }
  const entries = Object.entries(deps.brokerSettings).map(([name, setting]) => {
    const [mine, all] = [own.get(name), ofAll.get(name)];
    if (mine !== undefined) return override(deps, name, mine, source.dynamicBroker);
    if (all !== undefined) return override(deps, name, all, source.dynamicDefaultBroker);
    const readOnly = deps.dynamicSettings[name]?.isStatic ?? !Object.hasOwn(deps.dynamicSettings, name);
    return staticEntry(name, deps.brokerValues[name], setting, readOnly);
  });
  for (const [name, value] of deps.listenerSettings) {
    if (own.has(name) || ofAll.has(name)) continue;
    const setting = deps.listenerSettingOf(name);
    entries.push(shownIfKnown(name, value, source.staticBroker, setting?.isStatic ?? setting === undefined, setting));
  }
  const others = new Map([...ofAll, ...own].filter(([name]) => !Object.hasOwn(deps.brokerSettings, name)));
  for (const [name, value] of others) {
    entries.push(override(deps, name, value, own.has(name) ? source.dynamicBroker : source.dynamicDefaultBroker));
  }
  return { resource, errorCode: errorCodes.NONE, errorMessage: '', entries };
}

function override(deps: DescribeConfigsDependencies, name: string, value: string, from: number): broker.ConfigEntry {
  const setting = deps.brokerSettings[name] ?? deps.dynamicSettings[name] ?? deps.listenerSettingOf(name);
  return shownIfKnown(name, value, from, false, setting);
}

/** An unknown setting may be a secret of a plug-in, so its value is not shown, as in Kafka. */
function shownIfKnown(...[name, value, from, readOnly, setting]: Parameters<typeof entry>): broker.ConfigEntry {
  if (setting !== undefined) return entry(name, value, from, readOnly, setting);
  return { ...entry(name, '', from, readOnly, undefined), sensitive: true };
}

function staticEntry(name: string, value: unknown, setting: Setting, readOnly: boolean): broker.ConfigEntry {
  const text = formatValue(setting, value);
  const from = text === formatValue(setting, setting.default) ? source.default : source.staticBroker;
  return entry(name, text, from, readOnly, setting);
}

function entry(
  name: string,
  value: string,
  from: number,
  readOnly: boolean,
  setting: Setting | undefined,
): broker.ConfigEntry {
  const sensitive = setting?.isSecret === true;
  const shown = sensitive ? '' : value;
  const synonyms = [{ name, value: shown, source: from }];
  return { name, value: shown, source: from, readOnly, sensitive, documentation: documentationOf(setting), synonyms };
}

function documentationOf(setting: Setting | undefined): string {
  if (setting?.withoutEffect === undefined) return setting?.doc ?? '';
  return `${setting.doc} Accepted and stored, but without effect here: ${setting.withoutEffect}.`;
}

function failure(resource: broker.ConfigResource, error: KafkaErrorName, message: string): broker.ConfigDescription {
  return { resource, errorCode: errorCodes[error], errorMessage: message, entries: [] };
}

/** Kafka's ConfigResource.Type. */
const resourceTypes = { topic: 2, broker: 4, 'broker-logger': 8, 'client-metrics': 16, group: 32 } as const;

export interface KafkaResource {
  readonly resourceType: number;
  readonly resourceName: string;
}

export function resourceOf({ resourceType, resourceName }: KafkaResource): broker.ConfigResource {
  const type = Object.entries(resourceTypes).find(([, code]) => code === resourceType)?.[0];
  return { type: type ?? String(resourceType), name: resourceName };
}

export function settingsOf({ describe }: KafkaDependencies, type: string): Settings {
  if (type === 'topic') return describe.topicSettings;
  if (type === 'broker') return { ...describe.dynamicSettings, ...describe.brokerSettings };
  return resourceSettingsOf(type) ?? {};
}

/** Kafka's ConfigEntry.ConfigType. */
const configTypes: { readonly [Type in Setting['type']]: number } = {
  boolean: 1,
  string: 2,
  int: 3,
  long: 5,
  double: 6,
  list: 7,
};

function describedEntry(
  entry: broker.ConfigEntry,
  setting: Setting | undefined,
  include: { readonly includeSynonyms: boolean; readonly includeDocumentation: boolean },
): Description['configs'][number] {
  return {
    name: entry.name,
    value: entry.sensitive ? null : wireValueOf(entry.value, setting),
    readOnly: entry.readOnly,
    isDefault: entry.source === source.default,
    configSource: entry.source,
    isSensitive: entry.sensitive,
    synonyms: include.includeSynonyms
      ? entry.synonyms.map((one) => ({ ...one, value: entry.sensitive ? null : wireValueOf(one.value, setting) }))
      : [],
    configType: setting === undefined ? unknownType : configTypes[setting.type],
    documentation: include.includeDocumentation ? entry.documentation : null,
  };
}

/** Kafka distinguishes an empty list from a missing value. */
function wireValueOf(value: string, setting: Setting | undefined): string | null {
  return setting?.type === 'list' || setting?.default === '' ? value : orNull(value);
}
