import { apis, errorCodes, type KafkaErrorName } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { commitOffsets, type OwnRetentionMs } from '../../groups/coordinator/group-offsets.ts';
import { eachItem, errorFields, inGroup } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import type { KafkaDependencies } from '../kafka/kafka-dependencies.ts';
import { admitOffsets } from '../limits/group-growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofGroup } from '../response-source.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

interface KafkaCommit {
  readonly version: number;
  readonly retentionMs: OwnRetentionMs;
}

export const offsetCommitApi = defineApi(groupMethods.offsetCommit, {
  cost: largeCost,
  source: ofGroup,
  rule: inGroup(
    need('read', 'group'),
    (refusal, { offsets }) => {
      const error = errorFields(refusal);
      return { ...error, offsets: offsets.map(({ topic, partition }) => ({ topic, partition, ...error })) };
    },
    eachItem([need('read', 'topic')], {
      of: ['offsets', 'offsets'],
      resources: ({ topic }) => ({ topic }),
      refused: ({ topic, partition }, { error }) => ({ topic, partition, errorCode: errorCodes[error] }),
      rest: noError,
    }),
  ),
  admit: admitOffsets,
  handle: ({ groups }, request, _, ofKafka?: KafkaCommit) => offsetCommit(groups, request, ofKafka),
  audit: 'none',
}).withKafka(apis.offsetCommit, [2, 10], async ({ topics, ...request }, { call, deps, version }) => {
  const { groupId, generationId, memberId } = request;
  const known = topics.map((topic) => ({ ...topic, name: topicNameOf(deps, topic, version) }));
  const offsets = known.flatMap(({ name: topic, topicId, partitions }) =>
    topic === undefined
      ? []
      : partitions.map((one) => ({
          topic,
          // The topic may be replaced while the permissions of a long list are checked.
          topicId: version >= topicIdVersion ? topicId : undefined,
          partition: one.partitionIndex,
          offset: one.committedOffset,
          leaderEpoch: one.committedLeaderEpoch,
          metadata: one.committedMetadata ?? '',
        })),
  );
  const commit = { groupId, generationId, memberId, groupInstanceId: request.groupInstanceId ?? '', offsets };
  const retentionMs = request.retentionTimeMs < 0 ? undefined : request.retentionTimeMs;
  const committed = await call(commit, { retentionMs, version });
  const isDenied = committed.errorCode === errorCodes.GROUP_AUTHORIZATION_FAILED;
  const ofUnknownId = isDenied ? committed.errorCode : errorCodes.UNKNOWN_TOPIC_ID;
  let next = 0;
  const codeOf = (name: string | undefined): number =>
    name === undefined ? ofUnknownId : (committed.offsets[next++]?.errorCode ?? committed.errorCode);
  return {
    topics: known.map(({ topicId, name, partitions }) => ({
      topicId,
      name: name ?? '',
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: codeOf(name) })),
    })),
  };
});

/** OffsetCommit: responds when the offsets are replicated to all in-sync replicas. */
async function offsetCommit(
  { coordinator }: GroupDependencies,
  request: groups.OffsetCommitRequest,
  ofKafka?: KafkaCommit,
): Promise<groups.OffsetCommitResponse> {
  const { memberId, groupInstanceId: instanceId, generationId: generation, offsets } = request;
  const claim = { memberId, instanceId, generation };
  const { topics } = coordinator.publisher.image;
  const refusal = ofKafka && errorInVersion(coordinator, request, ofKafka.version);
  const results = refusal
    ? offsets.map(() => refusal)
    : await commitOffsets(coordinator, request.groupId, claim, offsets, ofKafka?.retentionMs);
  // Kafka checks the partitions before the member. The SDK relies on one error for the whole request.
  const errors = offsets.map(({ topic, partition }, i) =>
    ofKafka && topics.get(topic)?.partitions[partition] === undefined ? 'UNKNOWN_TOPIC_OR_PARTITION' : results[i],
  );
  const [first] = errors;
  const isAlike = first !== undefined && first !== 'NONE' && errors.every((error) => error === first);
  return {
    ...(isAlike && !ofOnePartition.has(first) ? wireError(first) : noError),
    offsets: offsets.map(({ topic, partition }, i) => {
      return { topic, partition, errorCode: wireError(errors[i]).errorCode };
    }),
  };
}

/** Since this version, clients know the errors of member epochs and of unknown groups (KIP-848). */
const memberEpochVersion = 9;

function errorInVersion(
  coordinator: GroupDependencies['coordinator'],
  { groupId, memberId, generationId }: groups.OffsetCommitRequest,
  version: number,
): KafkaErrorName | undefined {
  const found = coordinator.shardFor(groupId);
  if (!found.ok) return undefined;
  const { shard } = found;
  if (generationId >= 0 && shard.find(groupId) === undefined && !shard.isShareGroup(groupId)) {
    if (shard.committed.has(groupId)) return 'UNKNOWN_MEMBER_ID';
    return version >= memberEpochVersion ? 'GROUP_ID_NOT_FOUND' : 'ILLEGAL_GENERATION';
  }
  const member = shard.serverAssignedGroups.get(groupId)?.state.members.get(memberId);
  return version < memberEpochVersion && member?.metadata.classic === null ? 'UNSUPPORTED_VERSION' : undefined;
}

/** Errors that concern a single partition, never the whole request. */
const ofOnePartition: ReadonlySet<string> = new Set([
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNKNOWN_TOPIC_ID',
  'OFFSET_METADATA_TOO_LARGE',
  'INVALID_REQUEST',
]);

/** Since this version, topics are identified by id. */
const topicIdVersion = 10;

/** Undefined when no topic has this id. */
export function topicNameOf(
  deps: KafkaDependencies,
  { name, topicId }: { readonly name: string; readonly topicId: string },
  version: number,
): string | undefined {
  return version >= topicIdVersion ? deps.admin.publisher.image.topicNames.get(topicId) : name;
}
