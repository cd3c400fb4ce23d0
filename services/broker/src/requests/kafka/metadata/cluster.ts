import { apis, errorCodes } from '@naru/kafka-protocol';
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
    const found = await metadataApi.call(deps, { topics: [], allTopics: false }, caller);
    return {
      errorCode: errorCodes.NONE,
      clusterId: found.clusterId,
      controllerId: controllerOf(found),
      brokers: found.brokers.map(({ id, host, port, rack }) => ({ brokerId: id, host, port, rack: rack || null })),
      ...(request.includeClusterAuthorizedOperations
        ? { clusterAuthorizedOperations: clusterOperations(new Access(deps.authorizer, caller)) }
        : {}),
    };
  });
}
