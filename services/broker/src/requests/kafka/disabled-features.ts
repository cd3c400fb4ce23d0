// The APIs of features that Naru does not have. A Kafka broker advertises these APIs even if their feature is disabled,
// and tools deduce the broker's release from that list. Naru therefore advertises and rejects them in the same way.

import { type Api, apis, type Decoded, type Encodable, errorCodes, type Fields } from '@naru/kafka-protocol';
import { nothing } from '../authorization/required-acls.ts';
import { type KafkaApi, kafkaApi } from './kafka-api.ts';

function unsupported(errorMessage: string) {
  return { errorCode: errorCodes.UNSUPPORTED_VERSION, errorMessage };
}

const noTokens = { errorCode: errorCodes.DELEGATION_TOKEN_AUTH_DISABLED };
const noShareCoordinator = unsupported('There is no share coordinator. The group coordinator stores this state.');
const noKraft = unsupported(
  "The quorum consists of coordinators. Change it with 'naru coordinator add|remove|replace'.",
);
const noDescriptions = unsupported('The brokers do not store descriptions of topologies.');

/** No permission is required, because the response reveals nothing about the cluster. */
function rejected<Request extends Fields, Response extends Fields>(
  api: Api<Request, Response>,
  responseTo: (request: Decoded<Request>) => Encodable<Response>,
): KafkaApi {
  return kafkaApi(api, { versions: [api.versions.min, api.versions.max], needs: nothing }, ({ request, respond }) => {
    respond({ kind: 'response', response: responseTo(request) });
    return undefined;
  });
}

export function disabledFeatureApis(): readonly KafkaApi[] {
  const ofShareCoordinator = [
    apis.initializeShareGroupState,
    apis.readShareGroupState,
    apis.writeShareGroupState,
    apis.deleteShareGroupState,
    apis.readShareGroupStateSummary,
  ];
  return [
    rejected(apis.createDelegationToken, () => ({ ...noTokens, hmac: new Uint8Array() })),
    rejected(apis.renewDelegationToken, () => noTokens),
    rejected(apis.expireDelegationToken, () => noTokens),
    rejected(apis.describeDelegationToken, () => ({ ...noTokens, tokens: [] })),
    rejected(apis.addRaftVoter, () => noKraft),
    rejected(apis.removeRaftVoter, () => noKraft),
    rejected(apis.unregisterController, () => noKraft),
    rejected(apis.streamsGroupTopologyDescriptionUpdate, () => noDescriptions),
    ...ofShareCoordinator.map((api) =>
      rejected(api, ({ topics }) => ({
        results: topics.map(({ topicId, partitions }) => ({
          topicId,
          partitions: partitions.map(({ partition }) => ({ partition, ...noShareCoordinator })),
        })),
      })),
    ),
  ];
}
