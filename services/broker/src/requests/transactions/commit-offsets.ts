import type { groups, transactions } from '@naru/rpc';
import { commitOffsetsInTransaction } from '../../groups/coordinator/group-offsets.ts';
import { offsetsTopic } from '../../groups/coordinator/offsets-topic.ts';
import { partitionOf } from '../../state-topics/key-partition.ts';
import type { TransactionLinks } from '../../transactions/partitions/transaction-links.ts';
import { errorFields, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { type GroupDependencies, noError, wireError } from '../groups/group-dependencies.ts';
import { offsetCommitRule } from '../groups/offset-commit.ts';

type Request = transactions.CommitTransactionOffsetsRequest;

const writeTransaction = need('write', 'transactional-id');

export const commitTransactionOffsetsRule: Rule<Request, groups.OffsetCommitResponse> = {
  needs: [writeTransaction, ...offsetCommitRule.needs],
  apply: (access, request, handle) => {
    const { transactionalId, commit } = request;
    if (commit === undefined) return { ...wireError('INVALID_REQUEST'), offsets: [] };
    const refusal = access.refusal([writeTransaction], { 'transactional-id': transactionalId });
    if (refusal === undefined) {
      return offsetCommitRule.apply(access, commit, (allowed) => handle({ ...request, commit: allowed }));
    }
    const error = errorFields(refusal);
    return { ...error, offsets: commit.offsets.map(({ topic, partition }) => ({ topic, partition, ...error })) };
  },
};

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
export async function commitTransactionOffsets(
  { groups: { coordinator }, links }: TransactionOffsetDependencies,
  { transactionalId, producer, commit }: Request,
  { isRegistered = false, knowsAbsentGroups = false }: CommitVariant = {},
): Promise<groups.OffsetCommitResponse> {
  if (producer === undefined || commit === undefined) return { ...wireError('INVALID_REQUEST'), offsets: [] };
  const { groupId, memberId, groupInstanceId: instanceId, generationId: generation, offsets } = commit;
  const join = async (coordinatorEpochMin: number) => {
    const topic = coordinator.publisher.image.topics.get(offsetsTopic);
    const partitions = [partitionOf(groupId, topic?.partitions.length ?? 1)];
    const topics = [{ topic: offsetsTopic, topicId: topic?.id ?? '', partitions }];
    const request = { transactionalId, producerId: producer.id, producerEpoch: producer.epoch, topics, isRegistered };
    const error = await links.join(request, coordinatorEpochMin);
    // Clients retry a produce request after NOT_ENOUGH_REPLICAS, but some fail the transaction if a commit receives it.
    return error === 'NOT_ENOUGH_REPLICAS' ? 'COORDINATOR_NOT_AVAILABLE' : error;
  };
  const member = { groupId, claim: { memberId, instanceId, generation } };
  const errors = (await commitOffsetsInTransaction(coordinator, member, offsets, { producer, join })).map((error) =>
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
