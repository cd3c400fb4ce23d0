import { apis } from '@naru/kafka-protocol';
import { shareMethods, type shares } from '@naru/rpc';
import { isTooLong, nameBytesMax } from '../../groups/coordinator/coordinator-settings.ts';
import type { ShareRefusal } from '../../groups/share/share-group.ts';
import type { Caller } from '../../security/caller.ts';
import { mapAwaitable } from '../authorization/acl-rule.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { admitMember } from '../limits/group-growth.ts';
import { smallCost } from '../limits/request-costs.ts';
import { ofMembership } from '../response-source.ts';
import { heartbeatNeeds, heartbeatRefusal, topicsMax } from './consumer-group-heartbeat.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';
import { withoutHiddenNames } from './member-partitions.ts';

/** Kafka's protocol distinguishes an empty subscription from an unchanged one. */
interface OfKafka {
  readonly hasTopics: boolean;
}

export const shareGroupHeartbeatApi = defineApi(shareMethods.shareGroupHeartbeat, {
  cost: smallCost,
  source: ofMembership,
  rule: {
    needs: heartbeatNeeds,
    apply: (access, request, handle) => {
      const refusal = heartbeatRefusal(access, request.groupId, request.subscribedTopics);
      if (refusal !== undefined) return refused(refusal);
      return mapAwaitable(handle(request), (response) => ({
        ...response,
        assignment: withoutHiddenNames(response.assignment, (topic) => access.allows('describe', 'topic', topic)),
      }));
    },
  },
  admit: admitMember('share'),
  handle: ({ groups }, request, caller, ofKafka?: OfKafka) => shareGroupHeartbeat(groups, request, caller, ofKafka),
  audit: 'none',
}).withKafka(apis.shareGroupHeartbeat, [1, 1], async ({ subscribedTopicNames: topics, ...sent }, { call, caller }) => {
  if (sent.rackId === '') return wireError('INVALID_REQUEST', 'The rack id must not be empty.');
  const request = { ...sent, rackId: sent.rackId ?? '', subscribedTopics: [...(topics ?? [])] };
  const response = await call({ ...request, clientId: caller.clientId }, { hasTopics: topics !== null });
  return {
    ...response,
    errorMessage: orNull(response.errorMessage),
    memberId: response.errorCode === 0 ? sent.memberId : null,
    assignment: response.hasAssignment ? { topicPartitions: response.assignment } : null,
  };
});

/** ShareGroupHeartbeat (KIP-932): responds when the changes are replicated. */
async function shareGroupHeartbeat(
  deps: GroupDependencies,
  request: shares.ShareGroupHeartbeatRequest,
  { host }: Caller,
  ofKafka: OfKafka | undefined,
): Promise<shares.ShareGroupHeartbeatResponse> {
  const { coordinator } = deps;
  const { groupId, subscribedTopics } = request;
  const message = problemOf(request);
  if (message !== undefined) return refused({ ok: false, error: 'INVALID_REQUEST', message });
  await coordinator.loadedShardFor(groupId);
  const result = await coordinator.shareGroups.heartbeat(groupId, {
    ...request,
    rackId: request.rackId || undefined,
    topics: (ofKafka?.hasTopics ?? subscribedTopics.length > 0) ? subscribedTopics : undefined,
    clientHost: `/${host}`,
    takesAllPartitions: ofKafka === undefined,
  });
  if (!result.ok) return refused(result);
  const { memberEpoch, assignment } = result;
  const { heartbeatIntervalMs, deliveryCountLimit } = coordinator.settings.share(groupId);
  const assigned = { hasAssignment: assignment !== undefined, assignment: assignment ?? [] };
  return { ...noError, memberEpoch, heartbeatIntervalMs, deliveryCountLimit, ...assigned };
}

function problemOf(request: shares.ShareGroupHeartbeatRequest): string | undefined {
  const { groupId, memberId, memberEpoch, clientId, rackId, subscribedTopics: topics } = request;
  if (groupId.trim() === '' || memberId.trim() === '') return 'The group id and the member id must not be empty.';
  if (memberEpoch < -1) return `${memberEpoch} is not a member epoch.`;
  if (memberEpoch === 0 && topics.length === 0) return 'The first heartbeat must name the subscribed topics.';
  if (topics.length > topicsMax) return `A member can subscribe to at most ${topicsMax} topics.`;
  return isTooLong(memberId, clientId, rackId, ...topics)
    ? `A name can have at most ${nameBytesMax} bytes.`
    : undefined;
}

function refused({ error, message }: ShareRefusal): shares.ShareGroupHeartbeatResponse {
  const nothing = { memberEpoch: 0, heartbeatIntervalMs: 0, deliveryCountLimit: 0, hasAssignment: false };
  return { ...wireError(error, message), ...nothing, assignment: [] };
}
