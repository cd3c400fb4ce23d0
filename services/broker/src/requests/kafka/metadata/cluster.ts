import { apis, errorCodes, type ResponseOf } from '@naru/kafka-protocol';
import { addressOf } from '../../../metadata/endpoint.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { Access } from '../../authorization/access.ts';
import { nothing } from '../../authorization/required-acls.ts';
import { controllerOf, metadataApi } from '../../metadata.ts';
import { clusterOperations } from '../authorized-operations.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';

const brokersEndpoint = 1;
const controllersEndpoint = 2;

/** DescribeCluster 0–2. Describes only brokers: the controller is one of them. */
export function describeClusterApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 2], needs: nothing, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.describeCluster, options, async (request, _, caller) => {
    if (request.endpointType !== brokersEndpoint) {
      const message = 'This cluster has only broker endpoints, no controller endpoints.';
      const error =
        request.endpointType === controllersEndpoint ? 'MISMATCHED_ENDPOINT_TYPE' : 'UNSUPPORTED_ENDPOINT_TYPE';
      return { errorCode: errorCodes[error], errorMessage: message, clusterId: '', brokers: [] };
    }
    const fenced = request.includeFencedBrokers ? fencedBrokers(deps.admin.publisher.image, caller.listener) : [];
    const found = await metadataApi.call(deps, { topics: [], allTopics: false }, caller);
    const running = found.brokers.map(({ id, host, port, rack }) => ({ brokerId: id, host, port, rack: rack || null }));
    return {
      errorCode: errorCodes.NONE,
      clusterId: found.clusterId,
      controllerId: controllerOf(found),
      brokers: [...running, ...fenced],
      ...(request.includeClusterAuthorizedOperations
        ? { clusterAuthorizedOperations: clusterOperations(new Access(deps.authorizer, caller)) }
        : {}),
    };
  });
}

/** The brokers that are down and have not been unregistered (KIP-1073), unless they lack the client's listener. */
function fencedBrokers(image: MetadataImage, listener: string): ResponseOf<typeof apis.describeCluster>['brokers'] {
  return [...image.directories.keys()].flatMap((brokerId) => {
    if (image.brokers.has(brokerId) || image.absences.get(brokerId)?.unregistered) return [];
    const location = image.locations.get(brokerId);
    const address = location === undefined ? { host: '', port: -1 } : addressOf(location, listener);
    return address === undefined ? [] : { brokerId, ...address, rack: location?.rack || null, isFenced: true };
  });
}
