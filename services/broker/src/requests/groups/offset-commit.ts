import { errorCodes } from '@naru/kafka-protocol';
import type { groups } from '@naru/rpc';
import { commitOffsets, type OwnRetentionMs } from '../../groups/coordinator/group-offsets.ts';
import { eachItem, errorFields, inGroup, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

export const offsetCommitRule: Rule<groups.OffsetCommitRequest, groups.OffsetCommitResponse> = inGroup(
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
);

/** OffsetCommit: responds when the offsets are replicated to all in-sync replicas. */
export async function offsetCommit(
  { coordinator }: GroupDependencies,
  request: groups.OffsetCommitRequest,
  retentionMs?: OwnRetentionMs,
): Promise<groups.OffsetCommitResponse> {
  const { memberId, groupInstanceId: instanceId, generationId: generation, offsets } = request;
  const claim = { memberId, instanceId, generation };
  const errors = await commitOffsets(coordinator, request.groupId, claim, offsets, retentionMs);
  const [first] = errors;
  const isAlike = first !== undefined && first !== 'NONE' && errors.every((error) => error === first);
  return {
    ...(isAlike && !ofOnePartition.has(first) ? wireError(first) : noError),
    offsets: offsets.map(({ topic, partition }, i) => {
      return { topic, partition, errorCode: wireError(errors[i]).errorCode };
    }),
  };
}

/** Errors that concern a single partition, never the whole request. */
const ofOnePartition: ReadonlySet<string> = new Set([
  'UNKNOWN_TOPIC_OR_PARTITION',
  'UNKNOWN_TOPIC_ID',
  'OFFSET_METADATA_TOO_LARGE',
  'INVALID_REQUEST',
]);
