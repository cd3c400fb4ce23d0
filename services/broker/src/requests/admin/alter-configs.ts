import {
  apis,
  errorCodes,
  type KafkaErrorName,
  kafkaError,
  type RequestOf,
  type ResponseOf,
} from '@naru/kafka-protocol';
import type { Logger } from '@naru/observability';
import { type broker, brokerMethods, controllerMethods } from '@naru/rpc';
import type { Controller } from '../../controller/controller.ts';
import type { ControllerTerm } from '../../controller/controller-term.ts';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import type { ConfigChange } from '../../controller/core/topic-config-change.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import { sameConfig } from '../../metadata/metadata-delta.ts';
import {
  type ConfigOverrides,
  defaultBrokerConfig,
  type MetadataImage,
  noConfig,
} from '../../metadata/metadata-image.ts';
import { Access } from '../authorization/access.ts';
import { eachItem, type Rule } from '../authorization/acl-rule.ts';
import { needOnNamed } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import type { KafkaCaller } from '../kafka/kafka-api.ts';
import type { KafkaDependencies } from '../kafka/kafka-dependencies.ts';
import { orNull } from '../kafka/wire-values.ts';
import { largeCost } from '../limits/request-costs.ts';
import {
  type AdminDependencies,
  asController,
  awaitVisibleBriefly,
  deadlineOf,
  forwardingError,
} from './admin-dependencies.ts';
import { deadLetterRefusal, deadLetterWarnings, prefixKey, writeLetters } from './dead-letter-settings.ts';
import {
  configuredResource,
  describeConfigs,
  type KafkaResource,
  resourceOf,
  settingsOf,
  unknownResourceType,
} from './describe-configs.ts';
import { alterLoggers, type LogThreshold } from './logger-configs.ts';
import { hasOwnConfig, resourceConfigError, resourceKey } from './resource-configs.ts';
import { toleratedSettings } from './tolerated-settings.ts';

const timeoutMs = 30_000;

/** The settings of the broker that received the request. */
export interface BrokerSettings {
  readonly brokerId: number;
  /** Limits for the settings of groups. */
  readonly brokerValues: Readonly<Record<string, unknown>>;
  readonly logThreshold?: LogThreshold | undefined;
  readonly logger?: Logger;
  readonly deadLetterPrefix?: string;
  /** Checks the permissions that depend on the values of a change. */
  readonly refusalOf?: (change: broker.ConfigAlteration) => Refusal | undefined;
}

type Alterations = RequestOf<typeof apis.incrementalAlterConfigs>['resources'];
type ReplacedResource = RequestOf<typeof apis.alterConfigs>['resources'][number];

const alterConfigsCall: ControllerCall<broker.AlterConfigsRequest, broker.AlterConfigsResponse> = {
  method: controllerMethods.alterConfigs,
  answer: alterConfigsAtController,
  isNotController: (response) => response.results.some((result) => result.errorCode === errorCodes.NOT_CONTROLLER),
};

const onResource: Rule<broker.AlterConfigsRequest, broker.AlterConfigsResponse> = eachItem(
  [needOnNamed('alter-configs', 'topic', 'group', 'cluster')],
  {
    of: ['resources', 'results'],
    resources: ({ resource }) => configuredResource(resource),
    refused: ({ resource }, { error, message }) => describe(resource, error, message),
  },
);

export const alterConfigsApi = defineApi(brokerMethods.alterConfigs, {
  cost: largeCost,
  rule: { ...onResource, needs: [...onResource.needs, writeLetters] },
  handle: ({ admin, describe, authorizer }, request, caller) =>
    alterConfigs(admin, request, {
      ...describe,
      deadLetterPrefix: effective({ describe }, { type: 'broker', name: String(describe.brokerId) }, prefixKey),
      refusalOf: (change) =>
        deadLetterRefusal(change, overridesOf(admin.publisher.image, change.resource), new Access(authorizer, caller)),
    }),
  atController: alterConfigsCall,
  audit: ({ resources }, { results }) =>
    resources.map(({ resource, set, remove }, i) => ({
      resource: `${resource?.type} ${resource?.name}`.trimEnd(),
      set: Object.keys(set),
      remove,
      errorCode: results[i]?.errorCode,
    })),
})
  .withKafka(apis.incrementalAlterConfigs, [0, 1], (request, { deps, caller }) =>
    alterPlanned(deps, request, caller, (resource) => incremental(deps, resource as Alterations[number])),
  )
  .withKafka(apis.alterConfigs, [0, 2], (request, { deps, caller }) =>
    alterPlanned(deps, request, caller, (resource) => replacement(deps, resource)),
  );

/**
 * Sets and removes config overrides, key by key (Kafka's IncrementalAlterConfigs), of topics, brokers, groups and other
 * resources. Responds when this broker's metadata shows the change.
 */
export async function alterConfigs(
  deps: AdminDependencies,
  request: broker.AlterConfigsRequest,
  own?: BrokerSettings,
): Promise<broker.AlterConfigsResponse> {
  const localResults = request.resources.map((change) => own && alterLocally(own, change, request.validateOnly));
  const resources = request.resources.filter((_, index) => localResults[index] === undefined);
  if (resources.length === 0) return { results: localResults as broker.ConfigDescription[] };
  const response = await alterInCluster(deps, { ...request, resources });
  const results = response.results.map((result, i) => (own ? withWarning(own, resources[i], result) : result));
  let next = 0;
  return { results: localResults.map((result) => result ?? (results[next++] as broker.ConfigDescription)) };
}

/** The message of a successful result is a warning. */
function withWarning(
  { brokerValues, logger, deadLetterPrefix = '' }: BrokerSettings,
  change: broker.ConfigAlteration | undefined,
  result: broker.ConfigDescription,
): broker.ConfigDescription {
  if (change?.resource === undefined || result.errorCode !== errorCodes.NONE) return result;
  const tolerated = toleratedSettings(change.resource, new Map(Object.entries(change.set)), brokerValues);
  const warnings = [...new Map([...deadLetterWarnings(change, deadLetterPrefix), ...tolerated]).values()];
  for (const warning of warnings) logger?.warn({ groupId: change.resource.name }, warning);
  return { ...result, errorMessage: warnings.join(' ') };
}

/**
 * Changes log levels, which are local to this broker, and checks group settings against this broker's limits. Returns
 * undefined if the controller must apply the change.
 */
function alterLocally(
  own: BrokerSettings,
  change: broker.ConfigAlteration,
  validateOnly: boolean,
): broker.ConfigDescription | undefined {
  const { resource } = change;
  if (resource === undefined) return undefined;
  if (resource.type === 'broker-logger') return alterOwnLoggers(own, change, resource, validateOnly);
  if (!hasOwnConfig(resource.type)) return undefined;
  const invalid =
    resourceConfigError(resource, new Map(Object.entries(change.set)), own.brokerValues) ?? own.refusalOf?.(change);
  return invalid && describe(resource, invalid.error, invalid.message);
}

function alterOwnLoggers(
  { brokerId, logThreshold }: BrokerSettings,
  change: broker.ConfigAlteration,
  resource: broker.ConfigResource,
  validateOnly: boolean,
): broker.ConfigDescription {
  if (resource.name !== String(brokerId)) {
    return describe(
      resource,
      'INVALID_REQUEST',
      `This is broker ${brokerId}; send the request to broker ${resource.name}.`,
    );
  }
  if (logThreshold !== undefined) return alterLoggers(logThreshold, change, validateOnly);
  return describe(resource, 'INVALID_REQUEST', 'log.level is read when the broker starts.');
}

async function alterInCluster(
  deps: AdminDependencies,
  request: broker.AlterConfigsRequest,
): Promise<broker.AlterConfigsResponse> {
  const deadlineMs = deadlineOf(deps.clock, timeoutMs);
  const forwarded = await deps.forwarder.forward(alterConfigsCall, request, deadlineMs);
  if (!forwarded.ok) {
    const { error, message } = forwardingError(forwarded);
    return { results: request.resources.map(({ resource }) => describe(resource, error, message)) };
  }
  const { response } = forwarded;
  if (!request.validateOnly) {
    for (const [index, result] of response.results.entries()) {
      const change = request.resources[index];
      if (result.errorCode !== errorCodes.NONE || change === undefined) continue;
      await awaitVisibleBriefly(deps, deadlineMs, (image) => hasChanged(image, change));
    }
  }
  return response;
}

function hasChanged(image: MetadataImage, change: broker.ConfigAlteration): boolean {
  const config = overridesOf(image, change.resource);
  if (config === undefined) return true;
  const wanted = new Map(config);
  for (const key of change.remove) wanted.delete(key);
  for (const [key, value] of Object.entries(change.set)) wanted.set(key, value);
  return sameConfig(config, wanted);
}

/** The overrides of a resource; undefined when the topic does not exist. */
function overridesOf(image: MetadataImage, resource: broker.ConfigResource | undefined): ConfigOverrides | undefined {
  const name = resource?.name ?? '';
  if (resource?.type === 'broker') return image.brokerConfigs.get(name || defaultBrokerConfig) ?? noConfig;
  if (resource !== undefined && hasOwnConfig(resource.type)) {
    return image.resourceConfigs.get(resourceKey(resource)) ?? noConfig;
  }
  return image.topics.get(name)?.config;
}

/** Runs on the controller. */
export async function alterConfigsAtController(
  controller: Controller,
  request: broker.AlterConfigsRequest,
): Promise<broker.AlterConfigsResponse> {
  const results: broker.ConfigDescription[] = [];
  for (const { resource, set, remove } of request.resources) {
    const change = { set: new Map(Object.entries(set)), remove };
    const result = await asController<{ readonly ok: true }>(controller, (term) =>
      alterBy(term, resource ?? { type: '', name: '' }, change, request.validateOnly),
    );
    results.push(result.ok ? describe(resource, 'NONE', '') : describe(resource, result.error, result.message));
  }
  return { results };
}

async function alterBy(
  term: ControllerTerm,
  resource: broker.ConfigResource,
  change: ConfigChange,
  validateOnly: boolean,
): Promise<{ readonly ok: true } | Refusal> {
  const { type, name } = resource;
  if (type === 'topic') return term.alterTopicConfig(name, change, validateOnly);
  if (type === 'broker') return term.alterBrokerConfig(name || defaultBrokerConfig, change, validateOnly);
  if (!hasOwnConfig(type)) return refuse('INVALID_REQUEST', unknownResourceType(type));
  // The broker that received the request has checked its limits. This check keeps unknown keys out of the coordinator's
  // tree.
  const invalid = resourceConfigError(resource, change.set, {});
  return invalid === undefined
    ? term.alterResourceConfig(resourceKey(resource), change, validateOnly)
    : refuse(invalid.error, invalid.message);
}

function describe(
  resource: broker.ConfigResource | undefined,
  error: KafkaErrorName,
  message: string,
): broker.ConfigDescription {
  return { resource, errorCode: errorCodes[error], errorMessage: message, entries: [] };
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

const operations = { set: 0, delete: 1, append: 2, subtract: 3 } as const;

/** Append and subtract work on lists, and start from the current value in this broker's metadata. */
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
function effective(deps: Pick<KafkaDependencies, 'describe'>, resource: broker.ConfigResource, name: string): string {
  const [described] = describeConfigs(deps.describe, { resources: [resource] }).results;
  return described?.entries.find((entry) => entry.name === name)?.value ?? '';
}

function listOf(text: string): string[] {
  return text
    .split(',')
    .map((one) => one.trim())
    .filter((one) => one !== '');
}

async function alterPlanned<R extends KafkaResource>(
  deps: KafkaDependencies,
  { resources, validateOnly }: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  caller: KafkaCaller,
  plan: (resource: R) => Planned,
): Promise<ResponseOf<typeof apis.alterConfigs>> {
  const planned = resources.map((resource) => ({ resource, change: plan(resource) }));
  const changes = planned.flatMap(({ resource, change }) =>
    'error' in change ? [] : [{ resource: resourceOf(resource), ...change }],
  );
  const { results } = await alterConfigsApi.call(deps, { resources: changes, validateOnly }, caller);
  let next = 0;
  return {
    responses: planned.map(({ resource: { resourceType, resourceName }, change }) => {
      if ('error' in change) {
        return { errorCode: errorCodes[change.error], errorMessage: change.message, resourceType, resourceName };
      }
      const { errorCode, errorMessage } = results[next++] ?? { errorCode: -1, errorMessage: kafkaError(-1).message };
      // Kafka's protocol has no warnings, and a client may take any message for a failure.
      const message = errorCode === errorCodes.NONE ? null : orNull(errorMessage);
      return { errorCode, errorMessage: message, resourceType, resourceName };
    }),
  };
}

/** Kafka's AlterConfigs resets the settings that the request does not name to their defaults. */
function replacement(deps: KafkaDependencies, requested: ReplacedResource): Planned {
  const set = Object.fromEntries(
    requested.configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value]])),
  );
  const overrides = overridesOf(deps.admin.publisher.image, resourceOf(requested))?.keys() ?? [];
  return { set, remove: [...overrides].filter((name) => !Object.hasOwn(set, name)) };
}
