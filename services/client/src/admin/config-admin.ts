import { type broker, brokerMethods } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { toAnyBroker, toBroker, toController } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { KafkaError } from '../errors.ts';
import type { AdminCallOptions } from './admin-options.ts';
import type {
  AnyConfigResource,
  AnyConfigSource,
  ConfigAlteration,
  ConfigDescription,
  ConfigOutcome,
} from './admin-results.ts';
import { checkAlterations, checkResources } from './admin-usage.ts';
import type { TimeLimit } from './call-runner.ts';
import { asText, controllerMoved, toEntry, toError, toResource } from './conversions.ts';

/** Admin calls for the settings of topics, brokers, groups and client metrics subscriptions. */
export class ConfigAdmin {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The settings of a broker are requested from that broker, and all other settings from any broker. */
  async describe(
    resources: readonly AnyConfigResource[],
    limit: TimeLimit,
  ): Promise<ConfigDescription<AnyConfigResource, AnyConfigSource>[]> {
    checkResources(resources);
    const deadlineMs = limit.deadlineMs();
    const byBroker = groupBy(resources, ({ type, name }) => (type === 'broker' && name !== '' ? Number(name) : -1));
    const requests = [...byBroker].map(([id, own]) => {
      const request = { resources: own.map((resource) => ({ ...resource })) };
      return this.#cluster.calls.send(id < 0 ? toAnyBroker : toBroker(id), brokerMethods.describeConfigs, request, {
        deadlineMs,
      });
    });
    const results = (await Promise.all(requests)).flatMap((response) => response.results);
    const byName = new Map(results.map((result) => [`${result.resource?.type}/${result.resource?.name}`, result]));
    return resources
      .flatMap(({ type, name }) => byName.get(`${type}/${name}`) ?? [])
      .map((result) => ({
        resource: toResource(result),
        error: toError(result.errorCode, result.errorMessage),
        entries: result.entries.map(toEntry),
      }));
  }

  async alter(
    alterations: readonly ConfigAlteration<AnyConfigResource>[],
    options: AdminCallOptions,
    limit: TimeLimit,
  ): Promise<ConfigOutcome<AnyConfigResource>[]> {
    checkAlterations(alterations);
    const request = {
      resources: alterations.map(({ resource, set, remove }) => ({
        resource: { ...resource },
        set: asText(set ?? {}),
        remove: [...(remove ?? [])],
      })),
      validateOnly: options.validateOnly ?? false,
    };
    const check = (response: broker.AlterConfigsResponse): KafkaError | undefined => controllerMoved(response.results);
    const response = await this.#cluster.calls.send(toController, brokerMethods.alterConfigs, request, {
      deadlineMs: limit.deadlineMs(),
      check,
    });
    // The message of a successful result is a warning.
    for (const { resource, errorCode, errorMessage } of response.results)
      if (errorCode === 0 && errorMessage !== '') this.#cluster.logger.warn({ resource: resource?.name }, errorMessage);
    return response.results.map((result) => ({
      resource: toResource(result),
      error: toError(result.errorCode, result.errorMessage),
    }));
  }
}
