import { apis, type Decoded, type Encodable, errorCodes, zeroUuid } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { flattened, namesById, nested, partitionNumbers } from '../by-topic.ts';
import { memberToKafka, versionsOf } from './classic-groups.ts';
import { inPartitionOrderOf, type Translation, translate } from './translation.ts';

/** Later versions identify topics by id. */
const byName = { max: 9 };

/**
 * The errors that apply to a single partition. Any other error applies to the whole commit, and Kafka repeats it in
 * every partition.
 */
const ofOnePartition: ReadonlySet<number> = new Set([
  errorCodes.NONE,
  errorCodes.UNKNOWN_TOPIC_OR_PARTITION,
  errorCodes.UNKNOWN_TOPIC_ID,
  errorCodes.TOPIC_AUTHORIZATION_FAILED,
  errorCodes.OFFSET_METADATA_TOO_LARGE,
]);

type Commit = Omit<
  Encodable<typeof apis.txnOffsetCommit.request.fields>,
  'transactionalId' | 'producerId' | 'producerEpoch'
>;

export function commitToKafka(request: groups.OffsetCommitRequest): Commit {
  const topics = nested(request.offsets, ({ partition, offset, leaderEpoch, metadata }) => ({
    partitionIndex: partition,
    committedOffset: offset,
    committedLeaderEpoch: leaderEpoch,
    committedMetadata: metadata,
  }));
  return { ...memberToKafka(request), topics };
}

export function commitFromKafka(
  request: groups.OffsetCommitRequest,
  response: Decoded<typeof apis.txnOffsetCommit.response.fields>,
): groups.OffsetCommitResponse {
  const offsets = inPartitionOrderOf(request.offsets, flattened(response.topics));
  const code = offsets.find(({ errorCode }) => !ofOnePartition.has(errorCode))?.errorCode ?? errorCodes.NONE;
  // The group was deleted, so the member must rejoin.
  const errorCode = code === errorCodes.GROUP_ID_NOT_FOUND ? errorCodes.UNKNOWN_MEMBER_ID : code;
  return { errorCode, errorMessage: '', offsets };
}

const offsetCommit = translate(groupMethods.offsetCommit, async (request, { connection }) => {
  const hasIds = request.offsets.every(({ topicId }) => topicId && topicId !== zeroUuid);
  const response = await connection.call(apis.offsetCommit, commitToKafka(request), {
    ...versionsOf(request, 7),
    ...(hasIds ? {} : byName),
  });
  const names = namesById(nested(request.offsets, () => undefined));
  const topics = response.topics.map((one) => ({ ...one, name: one.name || (names.get(one.topicId) ?? '') }));
  return commitFromKafka(request, { ...response, topics });
});

const offsetFetch = translate(groupMethods.offsetFetch, async (request, { connection }) => {
  const { groupId, memberId, generationId, partitions, allPartitions, requireStable } = request;
  const topics = partitionNumbers(partitions);
  const asked = {
    groupId,
    memberId: memberId || null,
    memberEpoch: generationId,
    topics: allPartitions ? null : topics,
  };
  // Before version 8, the request and the response have the fields of a single group. As in Java, `requireStable` is
  // omitted before version 7.
  const versions = { min: 2, ...byName };
  const response = await connection.call(apis.offsetFetch, { ...asked, groups: [asked], requireStable }, versions);
  const group = connection.requiredVersion(apis.offsetFetch, versions) < 8 ? response : response.groups[0];
  const errorCode = group?.errorCode ?? errorCodes.UNKNOWN_SERVER_ERROR;
  if (group === undefined || errorCode !== errorCodes.NONE) return { errorCode, errorMessage: '', offsets: [] };
  const offsets = flattened(group.topics)
    .map((one) => ({
      ...one,
      offset: one.committedOffset,
      leaderEpoch: one.committedLeaderEpoch,
      metadata: one.metadata ?? '',
    }))
    .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
  return { errorCode, errorMessage: '', offsets: allPartitions ? offsets : inPartitionOrderOf(partitions, offsets) };
});

const offsetDelete = translate(groupMethods.offsetDelete, async ({ groupId, partitions }, { connection }) => {
  const request = { groupId, topics: nested(partitions, ({ partition }) => ({ partitionIndex: partition })) };
  const { errorCode, topics } = await connection.call(apis.offsetDelete, request);
  const results = errorCode === errorCodes.NONE ? flattened(topics) : partitions.map((one) => ({ ...one, errorCode }));
  return { errorCode, errorMessage: '', partitions: inPartitionOrderOf(partitions, results) };
});

export const groupOffsetCalls: readonly Translation[] = [offsetCommit, offsetFetch, offsetDelete];
