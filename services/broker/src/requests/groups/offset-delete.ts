import { apis, errorCodes } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { deleteOffsets } from '../../groups/coordinator/group-offsets.ts';
import { eachItem, errorFields, inGroup } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { smallCost } from '../limits/request-costs.ts';
import { ofGroup } from '../response-source.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

export const offsetDeleteApi = defineApi(groupMethods.offsetDelete, {
  cost: smallCost,
  source: ofGroup,
  rule: inGroup(
    need('delete', 'group'),
    (refusal) => ({ ...errorFields(refusal), partitions: [] }),
    eachItem([need('read', 'topic')], {
      of: ['partitions', 'partitions'],
      resources: ({ topic }) => ({ topic }),
      refused: ({ topic, partition }, { error }) => ({ topic, partition, errorCode: errorCodes[error] }),
      handlesEmptyList: true,
    }),
  ),
  handle: ({ groups }, request, _, isKafka?: boolean) => offsetDelete(groups, request, isKafka),
  audit: ({ groupId: group }, { partitions, errorCode }) =>
    errorCode === errorCodes.NONE
      ? partitions.map(({ errorCode, ...offset }) => ({ group, ...offset, errorCode }))
      : [],
}).withKafka(apis.offsetDelete, [0, 0], async ({ groupId, topics }, { call }) => {
  const partitions = topics.flatMap(({ name, partitions: requested }) =>
    requested.map(({ partitionIndex }) => ({ topic: name, partition: partitionIndex })),
  );
  const deleted = await call({ groupId, partitions }, true);
  if (groupId === '' && deleted.errorCode === errorCodes.GROUP_ID_NOT_FOUND)
    return { errorCode: errorCodes.INVALID_GROUP_ID, topics: [] };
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

/** OffsetDelete: deletes offsets of topics that no member subscribes to. */
async function offsetDelete(
  { coordinator }: GroupDependencies,
  { groupId, partitions }: groups.OffsetDeleteRequest,
  isKafka = false,
): Promise<groups.OffsetDeleteResponse> {
  const deleted = await deleteOffsets(coordinator, groupId, partitions);
  if (!deleted.ok) return { ...wireError(deleted.error), partitions: [] };
  return {
    ...noError,
    partitions: partitions.map(({ topic, partition }, i) => {
      // The offsets of a deleted topic disappear in the background, and the result must not depend on that race.
      const isGone = !isKafka && deleted.errors[i] === 'UNKNOWN_TOPIC_OR_PARTITION';
      return { topic, partition, errorCode: isGone ? errorCodes.NONE : wireError(deleted.errors[i]).errorCode };
    }),
  };
}
