import { formatValue } from '@naru/config';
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
import type { TurnScheduler } from '@naru/runtime';
import type { Controller } from '../../controller/controller.ts';
import type { ControllerTerm } from '../../controller/controller-term.ts';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import type { ConfigChange } from '../../controller/core/topic-config-change.ts';
import { topicNameProblem } from '../../controller/core/topic-name.ts';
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
import { admitConfigs } from '../limits/growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import {
  type AdminDependencies,
  asController,
  awaitVisibleBriefly,
  changeEach,
  controllerTimeout,
  deadlineOf,
  duplicatesOf,
} from './admin-dependencies.ts';
import { deadLetterRefusal, deadLetterWarnings, prefixKey, writeLetters } from './dead-letter-settings.ts';
import {
  configDescriber,
  configuredResource,
  type KafkaResource,
  resourceOf,
  settingsOf,
  unknownResourceType,
} from './describe-configs.ts';
import { editedList, valuesToSet } from './list-edits.ts';
import { alterLoggers, type LogThreshold } from './logger-configs.ts';
import { hasOwnConfig, resourceConfigError, resourceKey } from './resource-configs.ts';

const timeoutMs = 30_000;

/** The settings of the broker that received the request. */
export interface BrokerSettings {
  readonly brokerId: number;
  readonly scheduler: TurnScheduler;
  /** Limits for the settings of groups. */
  readonly brokerValues: Readonly<Record<string, unknown>>;
  readonly logThreshold?: LogThreshold | undefined;
  readonly logger?: Logger;
  readonly deadLetterPrefix?: string;
  /** Checks the permissions and features that depend on the values of a change. */
  readonly refusalOf?: (change: broker.ConfigAlteration) => Pick<Refusal, 'error' | 'message'> | undefined;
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
  source: ({ resources }) =>
    resources.every(({ resource }) => resource?.type === 'broker-logger') ? 'broker' : 'metadata',
  rule: { ...onResource, needs: [...onResource.needs, writeLetters] },
  admit: admitConfigs(overridesOf),
  handle: ({ admin, describe, authorizer, scheduler }, request, caller, isKafka?: boolean) =>
    alterConfigs(admin, isKafka ? request : withoutListEdits(request), {
      ...describe,
      scheduler,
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

/** The limits and permissions are checked on `set`, so a client must not supply edits that have another result. */
function withoutListEdits(request: broker.AlterConfigsRequest): broker.AlterConfigsRequest {
  return { ...request, resources: request.resources.map(({ resource, set, remove }) => ({ resource, set, remove })) };
}

/**
 * Sets and removes config overrides, key by key (Kafka's IncrementalAlterConfigs), of topics, brokers, groups and other
 * resources. Responds when this broker's metadata shows the change.
 */
export async function alterConfigs(
  deps: AdminDependencies,
  request: broker.AlterConfigsRequest,
  own?: BrokerSettings,
): Promise<broker.AlterConfigsResponse> {
  if (own === undefined) return alterInCluster(deps, request);
  const localResults = await own.scheduler.collect(request.resources, (change) =>
    alterLocally(own, change, request.validateOnly),
  );
  const resources = request.resources.filter((_, index) => localResults[index] === undefined);
  if (resources.length === 0) return { results: localResults as broker.ConfigDescription[] };
  const response = await alterInCluster(deps, { ...request, resources });
  const results = await own.scheduler.collect(response.results, (result, i) => withWarning(own, resources[i], result));
  let next = 0;
  return { results: localResults.map((result) => result ?? (results[next++] as broker.ConfigDescription)) };
}

/** The message of a successful result is a warning. */
function withWarning(
  { logger, deadLetterPrefix = '' }: BrokerSettings,
  change: broker.ConfigAlteration | undefined,
  result: broker.ConfigDescription,
): broker.ConfigDescription {
  if (change?.resource === undefined || result.errorCode !== errorCodes.NONE) return result;
  const warnings = deadLetterWarnings(change, deadLetterPrefix);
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
    const { error, message } = controllerTimeout;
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
  for (const [key, value] of valuesToSet(change, config)) wanted.set(key, value);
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

/** Alterations of a resource take turns, so that none comes between reading a list and writing its edited value. */
const lastAlterations = new WeakMap<ControllerTerm, Map<string, Promise<unknown>>>();

function inTurn<Result>(term: ControllerTerm, key: string, alter: () => Promise<Result>): Promise<Result> {
  const last = lastAlterations.get(term) ?? new Map<string, Promise<unknown>>();
  const altered: Promise<Result> = (last.get(key)?.then(alter, alter) ?? alter()).finally(() => {
    if (last.get(key) === altered) last.delete(key);
  });
  lastAlterations.set(term, last.set(key, altered));
  return altered;
}

/** Runs on the controller. */
export async function alterConfigsAtController(
  controller: Controller,
  request: broker.AlterConfigsRequest,
): Promise<broker.AlterConfigsResponse> {
  const results = await changeEach(request.resources, async (alteration) => {
    const { resource } = alteration;
    const key = resource?.type === 'broker' ? 'broker' : `${resource?.type}:${resource?.name}`;
    const result = await asController<{ readonly ok: true }>(controller, (term) =>
      inTurn(term, key, () => alterCurrent(term, alteration, request.validateOnly)),
    );
    return result.ok ? describe(resource, 'NONE', '') : describe(resource, result.error, result.message);
  });
  return { results };
}

async function alterCurrent(
  term: ControllerTerm,
  alteration: broker.ConfigAlteration,
  validateOnly: boolean,
): Promise<{ readonly ok: true } | Refusal> {
  const { resource = { type: '', name: '' }, remove, listEdits } = alteration;
  const read = listEdits && (await term.change(({ image }) => ({ ok: true, multis: [], image })));
  if (read?.ok === false) return read;
  const set = valuesToSet(alteration, read && overridesOf(read.image, resource));
  return alterBy(term, resource, { set, remove }, validateOnly);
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
  listEdits?: broker.ListEdits;
}

interface InvalidChange {
  readonly error: 'INVALID_REQUEST' | 'INVALID_CONFIG';
  readonly message: string;
}

/** A change, or the reason why it is invalid. */
type Planned = Change | InvalidChange;

/** In the order of Kafka's codes. */
const operations = ['set', 'delete', 'append', 'subtract'] as const;

/** Append and subtract work on lists. Without an override, they start from the value that this broker describes. */
function incremental(deps: KafkaDependencies, requested: Alterations[number]): Planned {
  const { configs } = requested;
  const resource = resourceOf(requested);
  const [repeated] = duplicatesOf(configs.map(({ name }) => name));
  if (repeated !== undefined) return invalid('INVALID_REQUEST', `'${repeated}' occurs more than once in the request.`);
  const valueless = configs.find(
    ({ value, configOperation }) => value === null && operations[configOperation] !== 'delete',
  );
  if (valueless !== undefined) return invalid('INVALID_REQUEST', `The value of '${valueless.name}' is null.`);
  const change: Change = { set: {}, remove: [] };
  for (const { name, configOperation, value } of configs) {
    const operation = operations[configOperation];
    if (operation === 'delete') change.remove.push(name);
    else if (operation === 'set') change.set[name] = value ?? '';
    else if (operation === undefined || resource.type === 'broker-logger') {
      return invalid('INVALID_REQUEST', `Operation ${configOperation} cannot be applied to '${name}'.`);
    } else if (settingsOf(deps, resource.type)[name]?.type !== 'list') {
      return invalid('INVALID_CONFIG', `'${name}' is not a list: it can only be set or deleted.`);
    } else {
      change.listEdits ??= { append: {}, subtract: {} };
      change.listEdits[operation][name] = value ?? '';
      change.set[name] = editedList(name, effective(deps, resource, name), change.listEdits);
    }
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
  const described = configDescriber(deps.describe)(resource);
  const value = described.entries.find((entry) => entry.name === name)?.value;
  // The description of all brokers has only their overrides, so this broker's file stands for all.
  return value ?? formatValue(undefined, deps.describe.brokerValues[name]);
}

async function alterPlanned<R extends KafkaResource>(
  deps: KafkaDependencies,
  { resources, validateOnly }: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  caller: KafkaCaller,
  plan: (resource: R) => Planned,
): Promise<ResponseOf<typeof apis.alterConfigs>> {
  const planned = await deps.scheduler.collect(resources, (resource) => ({ resource, change: plan(resource) }));
  const changes = await deps.scheduler.collect(planned, ({ resource, change }) =>
    'error' in change ? [] : [{ resource: resourceOf(resource), ...change }],
  );
  const { results } = await alterConfigsApi.call(deps, { resources: changes.flat(), validateOnly }, caller, true);
  const access = new Access(deps.authorizer, caller);
  let next = 0;
  return {
    responses: await deps.scheduler.collect(planned, ({ resource: { resourceType, resourceName }, change }) => {
      const resource = resourceOf({ resourceType, resourceName });
      if ('error' in change) {
        // Kafka checks the form of the request first, then the permission, and then the settings.
        const denied =
          change.error === 'INVALID_CONFIG' && access.refusal(onResource.needs, configuredResource(resource));
        const { error, message } = denied || change;
        return { errorCode: errorCodes[error], errorMessage: message, resourceType, resourceName };
      }
      const { errorCode, errorMessage } = results[next++] ?? { errorCode: -1, errorMessage: kafkaError(-1).message };
      // Kafka's protocol has no warnings, and a client may take any message for a failure.
      const message = errorCode === errorCodes.NONE ? null : orNull(errorMessage);
      return { errorCode: kafkaCodeOf(errorCode, resource, change), errorMessage: message, resourceType, resourceName };
    }),
  };
}

/** Kafka reports most invalid settings of brokers and of client metrics as invalid requests. */
function kafkaCodeOf(errorCode: number, { type, name }: broker.ConfigResource, { set }: Change): number {
  if (errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION && topicNameProblem(name) !== undefined)
    return errorCodes.INVALID_TOPIC_EXCEPTION;
  const isOfBroker = type === 'broker' && (name === '' || !('min.insync.replicas' in set));
  const isOfMetrics = type === 'client-metrics' && isInvalidSubscription(name, set);
  return errorCode === errorCodes.INVALID_CONFIG && (isOfBroker || isOfMetrics)
    ? errorCodes.INVALID_REQUEST
    : errorCode;
}

/** Whether a subscription to client metrics has an unknown setting, or an interval that is out of range. */
function isInvalidSubscription(name: string, set: Change['set']): boolean {
  const checked = Object.entries(set).filter(
    ([key, value]) => key !== 'match' && (key !== 'interval.ms' || Number.isInteger(Number(value))),
  );
  return resourceConfigError({ type: 'client-metrics', name }, new Map(checked), {}) !== undefined;
}

/** Kafka's AlterConfigs resets the settings that the request does not name to their defaults. */
function replacement(deps: KafkaDependencies, requested: ReplacedResource): Planned {
  const set = Object.fromEntries(
    requested.configs.flatMap(({ name, value }) => (value === null ? [] : [[name, value]])),
  );
  const overrides = overridesOf(deps.admin.publisher.image, resourceOf(requested))?.keys() ?? [];
  return { set, remove: [...overrides].filter((name) => !Object.hasOwn(set, name)) };
}
