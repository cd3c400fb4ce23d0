import { apis, errorCodes, type ResponseOf, zeroUuid } from '@naru/kafka-protocol';
import type { groups } from '@naru/rpc';
import { offsetCommitRule } from '../../groups/offset-commit.ts';
import { offsetDeleteRule } from '../../groups/offset-delete.ts';
import { offsetFetchRule } from '../../groups/offset-fetch.ts';
import { type KafkaApi, type KafkaCaller, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';

const costBytes = 65_536;
const fetchesManyVersion = 8;
/** Since this version, topics are identified by id. */
const topicIdVersion = 10;
/** Before this version, errors are returned only for partitions. */
const errorOfRequestVersion = 2;
const none = -1;

type FetchedTopics = ResponseOf<typeof apis.offsetFetch>['groups'];
type RequestedTopics = readonly { readonly name: string; readonly partitionIndexes: readonly number[] }[] | null;

/** OffsetCommit 2–10, OffsetFetch 1–10, OffsetDelete 0. */
export function groupOffsetApis(deps: KafkaDependencies): readonly KafkaApi[] {
  return [offsetCommitApi(deps), offsetFetchApi(deps), offsetDeleteApi(deps)];
}

function offsetCommitApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [2, 10],
    costBytes,
    needs: offsetCommitRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.offsetCommit, options, async ({ topics, ...request }, version, caller) => {
    const { groupId, generationId, memberId } = request;
    const known = topics.map((topic) => ({ ...topic, name: nameOf(deps, topic, version) }));
    const offsets = known.flatMap(({ name, partitions }) =>
      partitions.flatMap(({ partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata }) => {
        const offset = { partition: partitionIndex, offset: committedOffset, leaderEpoch: committedLeaderEpoch };
        return name === undefined ? [] : [{ topic: name, ...offset, metadata: committedMetadata ?? '' }];
      }),
    );
    const commit = { groupId, generationId, memberId, groupInstanceId: request.groupInstanceId ?? '', offsets };
    const retentionMs = request.retentionTimeMs < 0 ? undefined : request.retentionTimeMs;
    const committed = await deps.calls.offsetCommit(commit, caller, retentionMs);
    let next = 0;
    const codeOf = (name: string | undefined): number =>
      name === undefined ? errorCodes.UNKNOWN_TOPIC_ID : (committed.offsets[next++]?.errorCode ?? committed.errorCode);
    return {
      topics: known.map(({ topicId, name, partitions }) => ({
        topicId,
        name: name ?? '',
        partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: codeOf(name) })),
      })),
    };
  });
}

/** Undefined when no topic has this id. */
function nameOf(
  deps: KafkaDependencies,
  { name, topicId }: { readonly name: string; readonly topicId: string },
  version: number,
): string | undefined {
  return version >= topicIdVersion ? deps.admin.publisher.image.topicNames.get(topicId) : name;
}

function offsetFetchApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [1, 10],
    costBytes,
    needs: offsetFetchRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.offsetFetch, options, async (request, version, caller) => {
    const { requireStable } = request;
    if (version >= fetchesManyVersion) {
      const found = request.groups.map(async ({ groupId, memberId, memberEpoch, topics }) => {
        // Only members of server-assigned groups have a member epoch; classic members are not identified here.
        const claim = { memberId: memberEpoch >= 0 ? (memberId ?? '') : '', generationId: memberEpoch };
        const requested = topics?.map((topic) => ({ ...topic, name: nameOf(deps, topic, version) })) ?? null;
        const known =
          requested?.flatMap(({ name, ...topic }) => (name === undefined ? [] : [{ ...topic, name }])) ?? null;
        const unknown = requested?.filter(({ name }) => name === undefined) ?? [];
        const { topics: fetched, errorCode } = await fetchOf(
          deps,
          { groupId, ...claim, topics: known, requireStable },
          caller,
        );
        return { groupId, topics: [...fetched, ...unknown.map(unknownTopic)], errorCode };
      });
      return { groups: await Promise.all(found) };
    }
    const { groupId, topics } = request;
    const found = await fetchOf(deps, { groupId, memberId: '', generationId: none, topics, requireStable }, caller);
    if (version >= errorOfRequestVersion || found.errorCode === 0) return found;
    return { topics: refusedTopics(topics, found.errorCode) };
  });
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
  const { errorCode, offsets } = await deps.calls.offsetFetch(
    { ...requested, partitions, allPartitions: topics === null },
    caller,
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

function offsetDeleteApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 0],
    needs: offsetDeleteRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.offsetDelete, options, async ({ groupId, topics }, _, caller) => {
    const partitions = topics.flatMap(({ name, partitions: requested }) =>
      requested.map(({ partitionIndex }) => ({ topic: name, partition: partitionIndex })),
    );
    const deleted = await deps.calls.offsetDelete({ groupId, partitions }, caller);
    if (deleted.errorCode !== 0) return { errorCode: deleted.errorCode, topics: [] };
    let next = 0;
    return {
      topics: topics.map(({ name, partitions: requested }) => ({
        name,
        partitions: requested.map(({ partitionIndex }) => {
          return { partitionIndex, errorCode: deleted.partitions[next++]?.errorCode ?? 0 };
        }),
      })),
    };
  });
}
