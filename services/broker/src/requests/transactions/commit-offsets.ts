import { apis, errorCodes } from '@naru/kafka-protocol';
import { type groups, transactionMethods, type transactions } from '@naru/rpc';
import { commitOffsetsInTransaction } from '../../groups/coordinator/group-offsets.ts';
import type { Partition } from '../../replication/partition.ts';
import type { TransactionLinks } from '../../transactions/partitions/transaction-links.ts';
import { errorFields } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { type GroupDependencies, noError, wireError } from '../groups/group-dependencies.ts';
import { offsetCommitApi } from '../groups/offset-commit.ts';
import { admitOffsets } from '../limits/group-growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofGroup } from '../response-source.ts';

type Request = transactions.CommitTransactionOffsetsRequest;

const writeTransaction = need('write', 'transactional-id');

/** Since this version, the coordinator of the group registers its partition (KIP-890). */
const registeringVersion = 5;
/** Since this version, topics are identified by id, and clients know more errors of groups (KIP-1319). */
const topicIdVersion = 6;

export const commitTransactionOffsetsApi = defineApi(transactionMethods.commitTransactionOffsets, {
  cost: largeCost,
  source: ({ commit }) => (commit === undefined ? 'broker' : ofGroup(commit)),
  rule: {
    needs: [writeTransaction, ...offsetCommitApi.rule.needs],
    apply: (access, request, handle) => {
      const { transactionalId, commit } = request;
      if (commit === undefined) return { ...wireError('INVALID_REQUEST'), offsets: [] };
      const refusal = access.refusal([writeTransaction], { 'transactional-id': transactionalId });
      if (refusal === undefined) {
        return offsetCommitApi.rule.apply(access, commit, (allowed) => handle({ ...request, commit: allowed }));
      }
      const error = errorFields(refusal);
      return { ...error, offsets: commit.offsets.map(({ topic, partition }) => ({ topic, partition, ...error })) };
    },
  },
  admit: (deps, { commit }, caller) => commit && admitOffsets(deps, { ...commit, isOfTransaction: true }, caller),
  handle: ({ groups, transactions }, request, _, variant?: CommitVariant) =>
    commitTransactionOffsets({ groups, links: transactions.links }, request, variant),
  audit: 'none',
}).withKafka(apis.txnOffsetCommit, [0, 6], async ({ topics, ...request }, { call, deps, version }) => {
  const { transactionalId, groupId, generationId, memberId, producerId: id, producerEpoch: epoch } = request;
  const { topicNames } = deps.admin.publisher.image;
  const names = topics.map(({ name, topicId }) => (version >= topicIdVersion ? topicNames.get(topicId) : name));
  const offsets = topics.flatMap(({ topicId, partitions }, i) =>
    (names[i] === undefined ? [] : partitions).map(
      ({ partitionIndex, committedOffset, committedLeaderEpoch, committedMetadata }) => ({
        topic: names[i] ?? '',
        topicId: version >= topicIdVersion ? topicId : undefined,
        partition: partitionIndex,
        offset: committedOffset,
        leaderEpoch: committedLeaderEpoch,
        metadata: committedMetadata ?? '',
      }),
    ),
  );
  const commit = { groupId, generationId, memberId, groupInstanceId: request.groupInstanceId ?? '', offsets };
  const committed = await call(
    { transactionalId, producer: { id, epoch }, commit },
    { isRegistered: version < registeringVersion, knowsAbsentGroups: version >= topicIdVersion },
  );
  let next = 0;
  const errorCode = (name: string | undefined): number => {
    if (name === undefined) return errorCodes.UNKNOWN_TOPIC_ID;
    return committed.offsets[next++]?.errorCode ?? committed.errorCode;
  };
  return {
    topics: topics.map(({ name, topicId, partitions }, i) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: errorCode(names[i]) })),
    })),
  };
});

export interface TransactionOffsetDependencies {
  readonly groups: GroupDependencies;
  readonly links: TransactionLinks;
}

/** The differences between the versions of Kafka's request. */
export interface CommitVariant {
  /** The client has registered the group's partition itself. */
  readonly isRegistered?: boolean;
  /** The client knows GROUP_ID_NOT_FOUND. Other clients receive ILLEGAL_GENERATION. */
  readonly knowsAbsentGroups?: boolean;
}

/** TxnOffsetCommit: responds when the offsets are replicated. They take effect when the transaction is committed. */
async function commitTransactionOffsets(
  { groups: { coordinator }, links }: TransactionOffsetDependencies,
  { transactionalId, producer, commit }: Request,
  { isRegistered = false, knowsAbsentGroups = false }: CommitVariant = {},
): Promise<groups.OffsetCommitResponse> {
  if (producer === undefined || commit === undefined) return { ...wireError('INVALID_REQUEST'), offsets: [] };
  const { groupId, memberId, groupInstanceId: instanceId, generationId: generation, offsets } = commit;
  const join = async (partition: Partition) => {
    const topics = [{ topic: partition.topic, topicId: partition.topicId, partitions: [partition.index] }];
    const request = { transactionalId, producerId: producer.id, producerEpoch: producer.epoch, topics, isRegistered };
    const error = await links.join(request, partition);
    // Clients retry a produce request after NOT_ENOUGH_REPLICAS, but some fail the transaction if a commit receives it.
    return error === 'NOT_ENOUGH_REPLICAS' ? 'COORDINATOR_NOT_AVAILABLE' : error;
  };
  const member = { groupId, claim: { memberId, instanceId, generation } };
  const results = await commitOffsetsInTransaction(coordinator, member, offsets, { producer, join });
  const errors = results.map((error) =>
    error === 'GROUP_ID_NOT_FOUND' && !knowsAbsentGroups ? 'ILLEGAL_GENERATION' : error,
  );
  return {
    ...noError,
    offsets: offsets.map(({ topic, partition }, i) => ({ topic, partition, ...codeOf(errors[i]) })),
  };
}

function codeOf(error: Parameters<typeof wireError>[0]): { readonly errorCode: number } {
  return { errorCode: wireError(error).errorCode };
}
