import type { Setting, Settings } from '@naru/config';
import { apis, errorCodes, type KafkaErrorName, type ResponseOf } from '@naru/kafka-protocol';
import type { LogLevel } from '@naru/observability';
import { type broker, brokerMethods } from '@naru/rpc';
import { kafkaSettings } from '../../config/generated/kafka-settings.ts';
import { topicNameProblem } from '../../controller/core/topic-name.ts';
import { settledFactorOf } from '../../metadata/metadata-image.ts';
import { type Resources, theCluster } from '../authorization/access.ts';
import { eachItem, mapAwaitable } from '../authorization/acl-rule.ts';
import { needOnNamed } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import type { KafkaDependencies } from '../kafka/kafka-dependencies.ts';
import { orNull } from '../kafka/wire-values.ts';
import { largeCost } from '../limits/request-costs.ts';
import type { DescribeConfigsDependencies } from './admin-dependencies.ts';
import { ConfigEntries } from './config-entries.ts';
import { sources } from './config-sources.ts';
import { describeLoggers } from './logger-configs.ts';
import { hasOwnConfig, missingNameMessage, resourceSettingsOf } from './resource-configs.ts';

/** For authorization, the settings of brokers, broker loggers and client metrics belong to the cluster resource. */
export function configuredResource(resource: broker.ConfigResource | undefined): Resources {
  if (resource?.type === 'topic') return { topic: resource.name };
  return resource?.type === 'group' ? { group: resource.name } : theCluster;
}

const unknownType = 0;
type Description = ResponseOf<typeof apis.describeConfigs>['results'][number];

export const describeConfigsApi = defineApi(brokerMethods.describeConfigs, {
  cost: largeCost,
  source: ({ resources }) => (resources.every(({ type }) => type === 'broker-logger') ? 'broker' : 'metadata'),
  limitsRepeats: true,
  rule: eachItem([needOnNamed('describe-configs', 'topic', 'group', 'cluster')], {
    of: ['resources', 'results'],
    resources: configuredResource,
    refused: (resource, { error, message }) => failure(resource, error, message),
  }),
  handle: ({ describe, scheduler }, { resources }, _, isKafka?: boolean) =>
    mapAwaitable(scheduler.collect(resources, configDescriber(describe, isKafka)), (results) => ({ results })),
  audit: 'none',
}).withKafka(apis.describeConfigs, [0, 4], async (request, { call, deps }) => {
  const described = await call({ resources: request.resources.map(resourceOf) }, true);
  // Resources share the entries of their defaults.
  const translated = new Map<broker.ConfigEntry, Description['configs'][number]>();
  return {
    results: await deps.scheduler.collect(request.resources, (requested, i) => {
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
export function configDescriber(
  deps: DescribeConfigsDependencies,
  isKafka = false,
): (resource: broker.ConfigResource) => broker.ConfigDescription {
  const entries = new ConfigEntries(deps, isKafka);
  return (resource) => {
    const { type, name } = resource;
    if (type === 'topic') {
      const topic = deps.publisher.image.topics.get(name);
      if (topic !== undefined) return success(resource, entries.ofTopic(topic.config, settledFactorOf(topic)));
      const problem = isKafka ? topicNameProblem(name) : undefined;
      if (problem !== undefined) return failure(resource, 'INVALID_TOPIC_EXCEPTION', problem);
      return failure(resource, 'UNKNOWN_TOPIC_OR_PARTITION', `Topic '${name}' does not exist.`);
    }
    if (hasOwnConfig(type)) {
      if (name === '') return failure(resource, 'INVALID_REQUEST', missingNameMessage(type));
      return success(resource, entries.ofResource(resource));
    }
    if (type !== 'broker' && type !== 'broker-logger')
      return failure(resource, 'INVALID_REQUEST', unknownResourceType(type));
    if (type === 'broker' && name === '') return success(resource, entries.ofCluster());
    if (name !== String(deps.brokerId)) {
      const message = `This is broker ${deps.brokerId}; only broker ${name} itself knows its configuration.`;
      return failure(resource, 'INVALID_REQUEST', message);
    }
    const threshold = deps.logThreshold ?? { level: deps.brokerValues['log.level'] as LogLevel };
    return success(resource, type === 'broker' ? entries.ofBroker() : [...describeLoggers(threshold)]);
  };
}

export function unknownResourceType(type: string): string {
  return `Resource type '${type}' is unknown; it must be topic, broker, broker-logger, group or client-metrics.`;
}

function success(resource: broker.ConfigResource, entries: broker.ConfigEntry[]): broker.ConfigDescription {
  return { resource, errorCode: errorCodes.NONE, errorMessage: '', entries };
}

function failure(resource: broker.ConfigResource, error: KafkaErrorName, message: string): broker.ConfigDescription {
  return { resource, errorCode: errorCodes[error], errorMessage: message, entries: [] };
}

/** Kafka's ConfigResource.Type. */
const resourceTypes: Readonly<Record<number, string>> = {
  2: 'topic',
  4: 'broker',
  8: 'broker-logger',
  16: 'client-metrics',
  32: 'group',
};

export interface KafkaResource {
  readonly resourceType: number;
  readonly resourceName: string;
}

export function resourceOf({ resourceType, resourceName }: KafkaResource): broker.ConfigResource {
  const type = resourceTypes[resourceType];
  return { type: type ?? String(resourceType), name: resourceName };
}

export function settingsOf({ describe }: KafkaDependencies, type: string): Settings {
  if (type === 'topic') return describe.topicSettings;
  if (type === 'broker') return { ...describe.dynamicSettings, ...describe.brokerSettings };
  return resourceSettingsOf(type) ?? {};
}

/** Kafka's ConfigEntry.ConfigType. */
const configTypes: Readonly<Record<string, number>> = {
  boolean: 1,
  string: 2,
  int: 3,
  short: 4,
  long: 5,
  double: 6,
  list: 7,
  class: 8,
  password: 9,
};

export function describedEntry(
  entry: broker.ConfigEntry,
  setting: Setting | undefined,
  include: { readonly includeSynonyms?: boolean; readonly includeDocumentation?: boolean } = {},
): Description['configs'][number] {
  const isPassword = setting?.isSecret || entry.name.endsWith('.sasl.jaas.config');
  const type = isPassword ? 'password' : (kafkaSettings[entry.name] ?? setting)?.type;
  // Kafka distinguishes an empty value from a missing one.
  const hasValue =
    !entry.sensitive && (entry.value !== '' || entry.synonyms.length > 0 || setting?.default !== undefined);
  return {
    name: entry.name,
    value: hasValue ? entry.value : null,
    readOnly: entry.readOnly,
    isDefault: entry.source === sources.default,
    configSource: entry.source,
    isSensitive: entry.sensitive,
    synonyms: include.includeSynonyms
      ? entry.synonyms.map((one) => ({ ...one, value: entry.sensitive ? null : one.value }))
      : [],
    configType: configTypes[type ?? ''] ?? unknownType,
    documentation: include.includeDocumentation ? entry.documentation : null,
  };
}
