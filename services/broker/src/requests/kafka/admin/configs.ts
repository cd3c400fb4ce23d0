import type { Setting, Settings } from '@naru/config';
import { apis, errorCodes, kafkaError, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { alterConfigsRule, overridesOf } from '../../admin/alter-configs.ts';
import { describeConfigs, describeConfigsRule } from '../../admin/describe-configs.ts';
import { resourceSettingsOf } from '../../admin/resource-configs.ts';
import { type KafkaApi, type KafkaCaller, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull } from '../wire-values.ts';

/** Kafka's ConfigResource.Type. */
const resourceTypes = { topic: 2, broker: 4, 'broker-logger': 8, 'client-metrics': 16, group: 32 } as const;
/** Kafka's ConfigEntry.ConfigType. */
const configTypes: { readonly [Type in Setting['type']]: number } = {
  boolean: 1,
  string: 2,
  int: 3,
  long: 5,
  double: 6,
  list: 7,
};
const unknownType = 0;
const defaultSource = 5;
const costBytes = 65_536;

type Description = ResponseOf<typeof apis.describeConfigs>['results'][number];
type Alterations = RequestOf<typeof apis.incrementalAlterConfigs>['resources'];

interface Resource {
  readonly resourceType: number;
  readonly resourceName: string;
}

function resourceOf({ resourceType, resourceName }: Resource): broker.ConfigResource {
  const type = Object.entries(resourceTypes).find(([, code]) => code === resourceType)?.[0];
  return { type: type ?? String(resourceType), name: resourceName };
}

/** DescribeConfigs 0–4. */
export function describeConfigsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 4],
    costBytes,
    needs: describeConfigsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.describeConfigs, options, async (request, _, caller) => {
    const described = await deps.calls.describeConfigs({ resources: request.resources.map(resourceOf) }, caller);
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
}

function describedEntry(
  entry: broker.ConfigEntry,
  setting: Setting | undefined,
  include: { readonly includeSynonyms: boolean; readonly includeDocumentation: boolean },
): Description['configs'][number] {
  return {
    name: entry.name,
    value: entry.sensitive ? null : wireValueOf(entry.value, setting),
    readOnly: entry.readOnly,
    isDefault: entry.source === defaultSource,
    configSource: entry.source,
    isSensitive: entry.sensitive,
    synonyms: include.includeSynonyms
      ? entry.synonyms.map((one) => ({ ...one, value: entry.sensitive ? null : wireValueOf(one.value, setting) }))
      : [],
    configType: setting === undefined ? unknownType : configTypes[setting.type],
    documentation: include.includeDocumentation ? entry.documentation : null,
  };
}

function settingsOf({ describe }: KafkaDependencies, type: string): Settings {
  if (type === 'topic') return describe.topicSettings;
  if (type === 'broker') return { ...describe.dynamicSettings, ...describe.brokerSettings };
  return resourceSettingsOf(type) ?? {};
}

/** Kafka distinguishes an empty list from a missing value. */
function wireValueOf(value: string, setting: Setting | undefined): string | null {
  return setting?.type === 'list' || setting?.default === '' ? value : orNull(value);
}

const operations = { set: 0, delete: 1, append: 2, subtract: 3 } as const;

/**
 * IncrementalAlterConfigs 0–1. Append and subtract work on lists, and start from the current value in this broker's
 * metadata.
 */
export function incrementalAlterConfigsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 1],
    costBytes,
    needs: alterConfigsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.incrementalAlterConfigs, options, (request, _, caller) =>
    alter(deps, request, caller, (resource) => incremental(deps, resource as Alterations[number])),
  );
}

/** AlterConfigs 0–2: settings that the request does not name are reset to their defaults. */
export function alterConfigsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 2],
    costBytes,
    needs: alterConfigsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.alterConfigs, options, (request, _, caller) =>
    alter(deps, request, caller, (resource) => replacement(deps, resource)),
  );
}

interface Change {
  readonly set: Record<string, string>;
  readonly remove: string[];
}

interface InvalidChange {
  readonly error: 'INVALID_REQUEST' | 'INVALID_CONFIG';
  readonly message: string;
}

/** A change, or the reason why it is invalid. */
type Planned = Change | InvalidChange;

function incremental(deps: KafkaDependencies, requested: Alterations[number]): Planned {
  const { configs } = requested;
  const resource = resourceOf(requested);
  const change: Change = { set: {}, remove: [] };
  const names = new Set<string>();
  for (const { name, configOperation, value } of configs) {
    if (names.has(name)) return invalid('INVALID_REQUEST', `'${name}' occurs more than once in the request.`);
    names.add(name);
    if (configOperation === operations.delete) {
      change.remove.push(name);
      continue;
    }
    if (value === null) return invalid('INVALID_REQUEST', `The value of '${name}' is null.`);
    if (configOperation === operations.set) {
      change.set[name] = value;
      continue;
    }
    if (settingsOf(deps, resource.type)[name]?.type !== 'list') {
      return invalid('INVALID_CONFIG', `'${name}' is not a list: it can only be set or deleted.`);
    }
    const now = listOf(effective(deps, resource, name));
    const given = listOf(value);
    const next =
      configOperation === operations.append
        ? [...now, ...given.filter((one) => !now.includes(one))]
        : now.filter((one) => !given.includes(one));
    change.set[name] = next.join(',');
  }
  return change;
}

function invalid(error: InvalidChange['error'], message: string): InvalidChange {
  return { error, message };
}

/**
 * The current value in this broker's metadata. It is not returned to the client, so DescribeConfigs permission is not
 * required.
 */
function effective(deps: KafkaDependencies, resource: broker.ConfigResource, name: string): string {
  const [described] = describeConfigs(deps.describe, { resources: [resource] }).results;
  return described?.entries.find((entry) => entry.name === name)?.value ?? '';
}

function listOf(text: string): string[] {
  return text
    .split(',')
    .map((one) => one.trim())
    .filter((one) => one !== '');
}

function replacement(deps: KafkaDependencies, requested: ReplacedResource): Planned {
  const set = Object.fromEntries(
    requested.configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value]])),
  );
  const overrides = overridesOf(deps.admin.publisher.image, resourceOf(requested))?.keys() ?? [];
  return { set, remove: [...overrides].filter((name) => !Object.hasOwn(set, name)) };
}

type ReplacedResource = RequestOf<typeof apis.alterConfigs>['resources'][number];

async function alter<R extends Resource>(
  deps: KafkaDependencies,
  { resources, validateOnly }: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  caller: KafkaCaller,
  plan: (resource: R) => Planned,
): Promise<ResponseOf<typeof apis.alterConfigs>> {
  const planned = resources.map((resource) => ({ resource, change: plan(resource) }));
  const changes = planned.flatMap(({ resource, change }) =>
    'error' in change ? [] : [{ resource: resourceOf(resource), ...change }],
  );
  const { results } = await deps.calls.alterConfigs({ resources: changes, validateOnly }, caller);
  let next = 0;
  return {
    responses: planned.map(({ resource: { resourceType, resourceName }, change }) => {
      if ('error' in change) {
        return { errorCode: errorCodes[change.error], errorMessage: change.message, resourceType, resourceName };
      }
      const { errorCode, errorMessage } = results[next++] ?? { errorCode: -1, errorMessage: kafkaError(-1).message };
      return { errorCode, errorMessage: orNull(errorMessage), resourceType, resourceName };
    }),
  };
}
