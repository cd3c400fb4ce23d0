import { errorCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups, shareMethods, type shares, type UnaryMethod } from '@naru/rpc';
import { abortable } from '../abortable.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { wireOffset } from '../committed-offset.ts';
import { type KafkaError, TopicAuthorizationError, UnsupportedVersionError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';
import { checkPartitions, isListOf, isText, mustBe } from '../usage.ts';
import type { AdminCallOptions } from './admin-options.ts';
import { checkGroup, checkMembers, checkNames } from './admin-usage.ts';
import { askAllCoordinators } from './all-coordinators.ts';
import { askCoordinatorsOrThrow, type Coordinated, type ErrorFields, keyTypes } from './at-coordinators.ts';
import type { TimeLimit } from './call-runner.ts';
import { describedByCoordinator, describedClassic, describedShareGroup } from './group-description.ts';
import type {
  GroupDescription,
  GroupListing,
  GroupOffset,
  GroupOffsetChange,
  GroupOffsetOutcome,
  GroupOutcome,
  MemberOutcome,
  MemberToRemove,
  ShareGroupDescription,
  StreamsGroupDescription,
} from './group-results.ts';
import { commonState, describedStreamsGroup, inputsOf, withPartitions } from './streams-group-description.ts';

interface GroupResponse extends ErrorFields {
  readonly groupId: string;
}

/** The response for a group, with the coordinator that sent it. */
interface Placed<Result> {
  readonly response: Result;
  readonly place: GroupDescription['coordinator'];
}

/** Marks a commit that does not come from a member of the group. */
const nonMember = { generationId: -1, memberId: '', groupInstanceId: '' };

/** Administration of groups. Each call finds the coordinator and is retried until the deadline. */
export class GroupAdmin {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async list(
    filter: { readonly states?: readonly string[] | undefined; readonly types?: readonly string[] | undefined },
    limit: TimeLimit,
  ): Promise<GroupListing[]> {
    const deadlineMs = limit.deadlineMs();
    const { states = [], types = [] } = filter;
    const request = { states: [...states], types: [...types] };
    const responses = await askAllCoordinators(
      this.#cluster,
      '__consumer_offsets',
      deadlineMs,
      async (broker, hasMoved) => {
        const response = await this.#cluster.calls.sendOnce(
          broker,
          groupMethods.listGroups,
          request,
          deadlineMs,
          hasMoved,
        );
        if (response.errorCode !== 0) throw errorFromCode(response.errorCode, response.errorMessage, { broker });
        return response;
      },
    );
    const listed = responses.flatMap((response) => response.groups);
    return listed
      .map((group) => ({ ...group, state: commonState(group.state) }))
      .sort((a, b) => (a.groupId < b.groupId ? -1 : 1));
  }

  /**
   * The classic API reports groups of other types as dead, so dead groups are also looked up with the APIs of those
   * types.
   */
  async describe(groupIds: readonly string[], limit: TimeLimit): Promise<GroupDescription[]> {
    checkNames("describeGroups(['billing'])", groupIds);
    const deadlineMs = limit.deadlineMs();
    const classic = await this.#atCoordinators(groupIds, groupMethods.describeGroups, deadlineMs);
    const described = new Map<string, GroupDescription>();
    for (const [groupId, { response, place }] of classic) described.set(groupId, describedClassic(response, place));
    const dead = [...described.values()].filter(({ state }) => state === 'Dead').map(({ groupId }) => groupId);
    const others = await this.#atCoordinators(dead, groupMethods.consumerGroupDescribe, deadlineMs);
    for (const [groupId, { response, place }] of others) {
      if (response.errorCode === 0) described.set(groupId, describedByCoordinator(response, place));
    }
    const unknown = dead.filter((groupId) => others.get(groupId)?.response.errorCode === errorCodes.GROUP_ID_NOT_FOUND);
    if (unknown.length > 0) {
      const [streams, share] = await Promise.all([
        this.#streamsGroupsAmong(unknown, deadlineMs),
        unlessUnsupported(this.describeShares(unknown, limit)),
      ]);
      // Only a group that exists has topics for which a permission can be missing.
      const existing = share.filter(({ error }) => error === undefined || error instanceof TopicAuthorizationError);
      for (const group of [...streams, ...existing]) described.set(group.groupId, group);
    }
    return groupIds.map((groupId) => described.get(groupId) as GroupDescription);
  }

  async describeShares(groupIds: readonly string[], limit: TimeLimit): Promise<ShareGroupDescription[]> {
    checkNames("describeShareGroups(['mailers'])", groupIds);
    const responses = await this.#atCoordinators(groupIds, shareMethods.shareGroupDescribe, limit.deadlineMs());
    return groupIds.map((groupId) => {
      const { response, place } = responses.get(groupId) as Placed<shares.DescribedShareGroup>;
      return describedShareGroup(response, place);
    });
  }

  async describeStreams(groupIds: readonly string[], limit: TimeLimit): Promise<StreamsGroupDescription[]> {
    mustBe(isListOf(isText, groupIds), "describeStreamsGroups takes ids: describeStreamsGroups(['word-count'])");
    return this.#describeStreams(groupIds, limit.deadlineMs());
  }

  async #describeStreams(groupIds: readonly string[], deadlineMs: number): Promise<StreamsGroupDescription[]> {
    const responses = await this.#atCoordinators(groupIds, groupMethods.streamsGroupDescribe, deadlineMs);
    return groupIds.map((groupId) => {
      const { response, place } = responses.get(groupId) as Placed<groups.DescribedStreamsGroup>;
      return describedStreamsGroup(response, place);
    });
  }

  async #streamsGroupsAmong(groupIds: readonly string[], deadlineMs: number): Promise<GroupDescription[]> {
    const described = await unlessUnsupported(this.#describeStreams(groupIds, deadlineMs));
    const found = described.filter(({ error }) => error === undefined);
    if (found.length === 0) return [];
    const inputs = new Set(found.flatMap(({ subtopologies }) => subtopologies.flatMap(inputsOf)));
    const { topics } = await this.#cluster.metadata.fetchWithRetries(
      { topics: [...inputs], allTopics: false },
      deadlineMs,
    );
    const counts = new Map(topics.map(({ name, partitions }) => [name, partitions.length]));
    return found.map((group) => withPartitions(group, counts));
  }

  /** Without `partitions`, returns all partitions that have a committed offset. */
  async listOffsets(
    groupId: string,
    options: { readonly partitions?: readonly TopicPartition[] | undefined },
    limit: TimeLimit,
  ): Promise<GroupOffset[]> {
    checkGroup("listGroupOffsets('billing')", groupId);
    const deadlineMs = limit.deadlineMs();
    const { partitions } = options;
    if (partitions !== undefined) checkPartitions("listGroupOffsets's option 'partitions'", partitions);
    const request = {
      groupId,
      memberId: '',
      generationId: -1,
      partitions: (partitions ?? []).map(({ topic, partition }) => ({ topic, partition })),
      allPartitions: partitions === undefined,
      requireStable: false,
    };
    const { response } = await this.atCoordinator(groupId, groupMethods.offsetFetch, request, deadlineMs);
    const error = toError(response);
    if (error !== undefined) throw error;
    return response.offsets.map(({ topic, partition, offset, leaderEpoch, metadata }) => {
      return { topic, partition, offset: offset < 0 ? undefined : BigInt(offset), leaderEpoch, metadata };
    });
  }

  async alterOffsets(
    groupId: string,
    offsets: readonly GroupOffsetChange[],
    limit: TimeLimit,
  ): Promise<GroupOffsetOutcome[]> {
    checkGroup("alterGroupOffsets('billing', offsets)", groupId);
    checkPartitions("alterGroupOffsets('billing', offsets)", offsets, ', offset: 5n');
    const deadlineMs = limit.deadlineMs();
    const request = { groupId, ...nonMember, offsets: offsets.map(wireOffset) };
    const { response } = await this.atCoordinator(groupId, groupMethods.offsetCommit, request, deadlineMs);
    return response.offsets.map(({ topic, partition, errorCode }) => {
      return { topic, partition, error: toError({ errorCode, errorMessage: '' }, { topic, partition }) };
    });
  }

  async deleteOffsets(
    groupId: string,
    partitions: readonly TopicPartition[],
    limit: TimeLimit,
  ): Promise<GroupOffsetOutcome[]> {
    checkGroup("deleteGroupOffsets('billing', partitions)", groupId);
    checkPartitions("deleteGroupOffsets('billing', partitions)", partitions);
    const deadlineMs = limit.deadlineMs();
    const request = { groupId, partitions: partitions.map(({ topic, partition }) => ({ topic, partition })) };
    const { response } = await this.atCoordinator(groupId, groupMethods.offsetDelete, request, deadlineMs);
    const error = toError(response);
    if (error !== undefined) throw error;
    return response.partitions.map(({ topic, partition, errorCode }) => {
      // Kafka's protocol reports this for an offset that was deleted together with its topic.
      if (errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return { topic, partition, error: undefined };
      return { topic, partition, error: toError({ errorCode, errorMessage: '' }, { topic, partition }) };
    });
  }

  async delete(groupIds: readonly string[], limit: TimeLimit): Promise<GroupOutcome[]> {
    checkNames("deleteGroups(['billing'])", groupIds);
    const deleted = await this.#atCoordinators(groupIds, groupMethods.deleteGroups, limit.deadlineMs());
    return groupIds.map((groupId) => ({ groupId, error: toError(deleted.get(groupId)?.response as ErrorFields) }));
  }

  async removeMembers(
    groupId: string,
    members: readonly MemberToRemove[] | undefined,
    options: AdminCallOptions,
    limit: TimeLimit,
  ): Promise<MemberOutcome[]> {
    checkGroup("removeMembersFromConsumerGroup('billing')", groupId);
    if (members !== undefined) checkMembers(members);
    // No member is removed if the call is aborted while the members are being looked up.
    const named = members ?? (await abortable(this.describe([groupId], limit), options?.signal))[0]?.members ?? [];
    const deadlineMs = limit.deadlineMs();
    if (named.length === 0) return [];
    const leaving = named.map(({ memberId = '', groupInstanceId = '' }) => {
      return { memberId, groupInstanceId, reason: 'removed by an administrator' };
    });
    const request = { groupId, members: leaving };
    const { response } = await this.atCoordinator(groupId, groupMethods.leaveGroup, request, deadlineMs);
    const error = toError(response);
    if (error !== undefined) throw error;
    return response.members.map(({ memberId, groupInstanceId, errorCode }) => {
      const instance = groupInstanceId === '' ? undefined : groupInstanceId;
      return { memberId, groupInstanceId: instance, error: toError({ errorCode, errorMessage: '' }) };
    });
  }

  /** The call is retried while the coordinator has moved or is unavailable. */
  async atCoordinator<Request, Response extends ErrorFields>(
    groupId: string,
    method: UnaryMethod<Request, Response>,
    request: Request,
    deadlineMs: number,
  ): Promise<Coordinated<Response>> {
    const responses = await askCoordinatorsOrThrow(this.#cluster, [groupId], {
      keyType: keyTypes.group,
      deadlineMs,
      ask: async (id, _, hasMoved) => [await this.#cluster.calls.sendOnce(id, method, request, deadlineMs, hasMoved)],
    });
    return responses.get(groupId) as Coordinated<Response>;
  }

  /** Returns the responses of the coordinators by group id. */
  async #atCoordinators<Result extends GroupResponse>(
    ids: readonly string[],
    method: UnaryMethod<{ groupIds: string[] }, { groups: Result[] }>,
    deadlineMs: number,
  ): Promise<Map<string, Placed<Result>>> {
    const responses = await askCoordinatorsOrThrow(this.#cluster, ids, {
      keyType: keyTypes.group,
      deadlineMs,
      ask: async (id, groupIds, hasMoved) =>
        (await this.#cluster.calls.sendOnce(id, method, { groupIds }, deadlineMs, hasMoved)).groups,
    });
    const placed = new Map<string, Placed<Result>>();
    for (const [groupId, { response, coordinator }] of responses) {
      const { nodeId: id, host, port } = coordinator;
      placed.set(groupId, { response, place: { id, host, port } });
    }
    return placed;
  }
}

/** Brokers that do not support a type of group have no such groups. */
async function unlessUnsupported<Group>(described: Promise<Group[]>): Promise<Group[]> {
  try {
    return await described;
  } catch (error) {
    if (error instanceof UnsupportedVersionError) return [];
    throw error;
  }
}

export function toError(
  { errorCode, errorMessage }: ErrorFields,
  where: Partial<TopicPartition> = {},
): KafkaError | undefined {
  return errorCode === 0 ? undefined : errorFromCode(errorCode, errorMessage, where);
}
