import { apis } from '@naru/kafka-protocol';
import { shareMethods } from '@naru/rpc';
import type { KafkaConnection } from '../connection.ts';
import { type Translation, translate, withMessage } from './translation.ts';

const groupResourceType = 32;
const limitKey = 'share.delivery.count.limit';

/** Returns 0 if the broker lacks the setting, or if the client may not describe the group's settings. */
async function deliveryLimitOf(connection: KafkaConnection, resourceName: string): Promise<number> {
  const resources = [{ resourceType: groupResourceType, resourceName, configurationKeys: [limitKey] }];
  const request = { resources, includeSynonyms: false, includeDocumentation: false };
  const { results } = await connection.call(apis.describeConfigs, request);
  return Number(results[0]?.configs.find(({ name }) => name === limitKey)?.value ?? 0);
}

export const shareHeartbeatCalls: readonly Translation[] = [
  translate(shareMethods.shareGroupHeartbeat, async (request, { connection }) => {
    // Renewals and the strict limit of records are missing from version 1.
    connection.requiredVersion(apis.shareFetch, { min: 2 });
    const subscribedTopicNames = request.subscribedTopics.length > 0 ? request.subscribedTopics : null;
    const body = { ...request, rackId: request.rackId || null, subscribedTopicNames };
    const response = await connection.call(apis.shareGroupHeartbeat, body);
    const assigned = response.assignment?.topicPartitions;
    const hasJoined = request.memberEpoch === 0 && response.errorCode === 0;
    return {
      ...withMessage(response),
      hasAssignment: assigned !== undefined,
      assignment: (assigned ?? []).map(({ topicId, partitions }) => ({
        topicId,
        topic: '',
        partitions: [...partitions],
      })),
      deliveryCountLimit: hasJoined ? await deliveryLimitOf(connection, request.groupId) : 0,
    };
  }),
];
