import { errorCodes } from '@naru/kafka-protocol';
import type { groups } from '@naru/rpc';
import { deleteOffsets } from '../../groups/coordinator/group-offsets.ts';
import { eachItem, errorFields, inGroup, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

export const offsetDeleteRule: Rule<groups.OffsetDeleteRequest, groups.OffsetDeleteResponse> = inGroup(
  need('delete', 'group'),
  (refusal) => ({ ...errorFields(refusal), partitions: [] }),
  eachItem([need('read', 'topic')], {
    of: ['partitions', 'partitions'],
    resources: ({ topic }) => ({ topic }),
    refused: ({ topic, partition }, { error }) => ({ topic, partition, errorCode: errorCodes[error] }),
    rest: noError,
  }),
);

/** OffsetDelete: deletes offsets of topics that no member subscribes to. */
export async function offsetDelete(
  { coordinator }: GroupDependencies,
  { groupId, partitions }: groups.OffsetDeleteRequest,
): Promise<groups.OffsetDeleteResponse> {
  const deleted = await deleteOffsets(coordinator, groupId, partitions);
  if (!deleted.ok) return { ...wireError(deleted.error), partitions: [] };
  return {
    ...noError,
    partitions: partitions.map(({ topic, partition }, i) => {
      return { topic, partition, errorCode: wireError(deleted.errors[i]).errorCode };
    }),
  };
}
