import { apis, errorCodes } from '@naru/kafka-protocol';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { clusterRefusal } from '../../authorization/access.ts';
import { need } from '../../authorization/required-acls.ts';
import { largeCost } from '../../limits/request-costs.ts';
import { unlessIsolated } from '../../response-source.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';

/** In version 0, only client metrics can be listed. */
const typesVersion = 1;
const clientMetrics = 16;
const describeConfigs = [need('describe-configs', 'cluster')];

/**
 * Names by Kafka's ConfigResource.Type. Groups and client metrics are listed only when they have settings.
 */
const namesOf: { readonly [type: number]: (image: MetadataImage) => Iterable<string> } = {
  2: ({ topics }) => topics.keys(),
  4: ({ brokers }) => [...brokers.keys()].map(String),
  8: ({ brokers }) => [...brokers.keys()].map(String),
  [clientMetrics]: (image) => configured(image, 'client-metrics'),
  32: (image) => configured(image, 'group'),
};

function configured({ resourceConfigs }: MetadataImage, type: string): readonly string[] {
  const keys = [...resourceConfigs.keys()].filter((key) => key.startsWith(`${type}:`));
  return keys.map((key) => key.slice(type.length + 1));
}

/** ListConfigResources 0–1: lists configurable resources, of all types if the request names none. */
export function listConfigResourcesApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 1],
    costBytes: largeCost,
    needs: describeConfigs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.listConfigResources, options, ({ resourceTypes }, version, caller) =>
    unlessIsolated(deps, caller, () => {
      const refusal = clusterRefusal(deps, describeConfigs, caller);
      if (refusal !== undefined) return { errorCode: errorCodes[refusal.error], configResources: [] };
      const all = version < typesVersion ? [clientMetrics] : Object.keys(namesOf).map(Number);
      const types = resourceTypes.length === 0 ? all : [...new Set(resourceTypes)];
      if (types.some((type) => namesOf[type] === undefined)) {
        return { errorCode: errorCodes.UNSUPPORTED_VERSION, configResources: [] };
      }
      const { image } = deps.admin.publisher;
      return {
        errorCode: errorCodes.NONE,
        configResources: types.flatMap((resourceType) =>
          [...(namesOf[resourceType]?.(image) ?? [])].map((resourceName) => ({ resourceType, resourceName })),
        ),
      };
    }),
  );
}
