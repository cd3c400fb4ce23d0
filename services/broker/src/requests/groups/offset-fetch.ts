import { apis, errorCodes, type ResponseOf, zeroUuid } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { fetchOffsets, noOffset } from '../../groups/coordinator/group-offsets.ts';
import { eachItem, errorFields, inGroup, mapAwaitable, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import type { KafkaCaller } from '../kafka/kafka-api.ts';
import type { KafkaDependencies } from '../kafka/kafka-dependencies.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofGroup } from '../response-source.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';
import { mapGroups } from './in-slices.ts';
import { topicNameOf } from './offset-commit.ts';

const ofPartitions: Rule<groups.OffsetFetchRequest, groups.OffsetFetchResponse> = eachItem(
  [need('describe', 'topic')],
  {
    of: ['partitions', 'offsets'],
    resources: ({ topic }) => ({ topic }),
    refused: ({ topic, partition }, { error }) => {
      return { topic, partition, errorCode: errorCodes[error], offset: -1, leaderEpoch: -1, metadata: '' };
    },
    handlesEmptyList: true,
  },
);

const fetchesManyVersion = 8;
/** Before this version, errors are returned only for partitions. */
const errorOfRequestVersion = 2;
const none = -1;
type FetchedTopics = ResponseOf<typeof apis.offsetFetch>['groups'];
type RequestedTopics = readonly { readonly name: string; readonly partitionIndexes: readonly number[] }[] | null;

export const offsetFetchApi = defineApi(groupMethods.offsetFetch, {
  cost: largeCost,
  source: ofGroup,
  limitsRepeats: true,
  // A request for all partitions omits the topics that the client may not describe.
  rule: inGroup(need('describe', 'group'), (refusal) => ({ ...errorFields(refusal), offsets: [] }), {
    needs: ofPartitions.needs,
    apply: (access, request, handle) => {
      if (!request.allPartitions) return ofPartitions.apply(access, request, handle);
      return mapAwaitable(handle(request), (found) => {
        return { ...found, offsets: found.offsets.filter(({ topic }) => access.allows('describe', 'topic', topic)) };
      });
    },
  }),
  handle: ({ groups }, request, _, isKafka?: boolean) => offsetFetch(groups, request, isKafka),
  audit: 'none',
}).withKafka(apis.offsetFetch, [1, 10], async (request, { deps, version, caller }) => {
  const { requireStable } = request;
  if (version >= fetchesManyVersion) {
    const found = await mapGroups(deps.groups, request.groups, async ({ groupId, memberId, memberEpoch, topics }) => {
      const claim = { memberId: memberId ?? '', generationId: memberEpoch };
      const requested = topics?.map((topic) => ({ ...topic, name: topicNameOf(deps, topic, version) })) ?? null;
      const known =
        requested?.flatMap(({ name, ...topic }) => (name === undefined ? [] : [{ ...topic, name }])) ?? null;
      const unknown = requested?.filter(({ name }) => name === undefined) ?? [];
      const { topics: fetched, errorCode } = await fetchOf(
        deps,
        { groupId, ...claim, topics: known, requireStable },
        caller,
      );
      return { groupId, topics: errorCode === 0 ? [...fetched, ...unknown.map(unknownTopic)] : [], errorCode };
    });
    return { groups: found };
  }
  const { groupId, topics } = request;
  const found = await fetchOf(deps, { groupId, memberId: '', generationId: none, topics, requireStable }, caller);
  if (version >= errorOfRequestVersion || found.errorCode === 0) return found;
  return { topics: refusedTopics(topics, found.errorCode) };
});

/**
 * OffsetFetch: returns only replicated offsets. With `require_stable`, an offset that an open transaction may change is
 * reported as UNSTABLE_OFFSET_COMMIT, and the consumer retries (KIP-447).
 */
async function offsetFetch(
  { coordinator }: GroupDependencies,
  request: groups.OffsetFetchRequest,
  isKafka = false,
): Promise<groups.OffsetFetchResponse> {
  const { groupId, memberId, generationId: generation, allPartitions, partitions } = request;
  const found = coordinator.shardFor(groupId);
  const removal = found.ok ? coordinator.removal.removeNow(found.shard, groupId) : undefined;
  if (removal !== undefined && (await removal) !== 'committed') {
    return { ...wireError('COORDINATOR_LOAD_IN_PROGRESS'), offsets: [] };
  }
  // Kafka's protocol identifies only the members that have a member epoch.
  const hasEpochs =
    found.ok && (found.shard.serverAssignedGroups.has(groupId) || found.shard.streamsGroups.has(groupId));
  const isMember = isKafka ? hasEpochs && generation >= 0 : memberId !== '';
  const claim = isMember ? { memberId, instanceId: '', generation } : undefined;
  const fetched = fetchOffsets(coordinator, groupId, claim, allPartitions ? undefined : partitions);
  if (!fetched.ok) return { ...wireError(fetched.error), offsets: [] };
  return {
    ...noError,
    offsets: fetched.offsets.map(({ topic, partition, ...committed }) => {
      const isUnstable = request.requireStable && fetched.isUndecided({ topic, partition });
      const errorCode = isUnstable ? errorCodes.UNSTABLE_OFFSET_COMMIT : errorCodes.NONE;
      const { offset, leaderEpoch, metadata } = isUnstable ? noOffset : committed;
      return { topic, partition, errorCode, offset, leaderEpoch, metadata };
    }),
  };
}

function unknownTopic({
  topicId,
  partitionIndexes,
}: {
  readonly topicId: string;
  readonly partitionIndexes: readonly number[];
}): FetchedTopic {
  return { ...refusedTopic('', partitionIndexes, errorCodes.UNKNOWN_TOPIC_ID), topicId };
}

async function fetchOf(
  deps: KafkaDependencies,
  {
    topics,
    ...requested
  }: Omit<groups.OffsetFetchRequest, 'partitions' | 'allPartitions'> & { readonly topics: RequestedTopics },
  caller: KafkaCaller,
): Promise<{ readonly topics: FetchedTopic[]; readonly errorCode: number }> {
  const partitions = (topics ?? []).flatMap(({ name, partitionIndexes }) =>
    partitionIndexes.map((partition) => ({ topic: name, partition })),
  );
  const { errorCode, offsets } = await offsetFetchApi.call(
    deps,
    { ...requested, partitions, allPartitions: topics === null },
    caller,
    true,
  );
  const byTopic = new Map<string, FetchedTopic>();
  for (const { topic, partition, offset, leaderEpoch, metadata, errorCode: code } of offsets) {
    const topicId = deps.admin.publisher.image.topics.get(topic)?.id ?? zeroUuid;
    const found = byTopic.get(topic) ?? { topicId, name: topic, partitions: [] };
    byTopic.set(topic, found);
    found.partitions.push({
      partitionIndex: partition,
      committedOffset: offset,
      committedLeaderEpoch: leaderEpoch,
      metadata,
      errorCode: code,
    });
  }
  return { topics: [...byTopic.values()], errorCode };
}

interface FetchedTopic {
  readonly topicId: string;
  readonly name: string;
  readonly partitions: NonNullable<FetchedTopics>[number]['topics'][number]['partitions'][number][];
}

function refusedTopics(topics: RequestedTopics, errorCode: number): FetchedTopic[] {
  return (topics ?? []).map(({ name, partitionIndexes }) => refusedTopic(name, partitionIndexes, errorCode));
}

function refusedTopic(name: string, partitionIndexes: readonly number[], errorCode: number): FetchedTopic {
  return {
    topicId: zeroUuid,
    name,
    partitions: partitionIndexes.map((partitionIndex) => {
      return { partitionIndex, committedOffset: none, committedLeaderEpoch: none, metadata: '', errorCode };
    }),
  };
}
