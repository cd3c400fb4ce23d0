import { errorCodes } from '@naru/kafka-protocol';
import type { groups } from '@naru/rpc';
import { fetchOffsets, noOffset } from '../../groups/coordinator/group-offsets.ts';
import { eachItem, errorFields, inGroup, mapAwaitable, type Rule } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { type GroupDependencies, noError, wireError } from './group-dependencies.ts';

const ofPartitions: Rule<groups.OffsetFetchRequest, groups.OffsetFetchResponse> = eachItem(
  [need('describe', 'topic')],
  {
    of: ['partitions', 'offsets'],
    resources: ({ topic }) => ({ topic }),
    refused: ({ topic, partition }, { error }) => {
      return { topic, partition, errorCode: errorCodes[error], offset: -1, leaderEpoch: -1, metadata: '' };
    },
    rest: noError,
  },
);

/** A request for all partitions omits the topics that the client may not describe. */
export const offsetFetchRule: Rule<groups.OffsetFetchRequest, groups.OffsetFetchResponse> = inGroup(
  need('describe', 'group'),
  (refusal) => ({ ...errorFields(refusal), offsets: [] }),
  {
    needs: ofPartitions.needs,
    apply: (access, request, handle) => {
      if (!request.allPartitions) return ofPartitions.apply(access, request, handle);
      return mapAwaitable(handle(request), (found) => {
        return { ...found, offsets: found.offsets.filter(({ topic }) => access.allows('describe', 'topic', topic)) };
      });
    },
  },
);

/**
 * OffsetFetch: returns only replicated offsets. With `require_stable`, an offset that an open transaction may change is
 * reported as UNSTABLE_OFFSET_COMMIT, and the consumer retries (KIP-447). The coordinator first confirms that it has no
 * successor with later offsets (row 65).
 */
export async function offsetFetch(
  { coordinator, leaders }: GroupDependencies,
  request: groups.OffsetFetchRequest,
): Promise<groups.OffsetFetchResponse> {
  const { groupId, memberId, generationId: generation, allPartitions, partitions } = request;
  const found = coordinator.shardFor(groupId);
  if (found.ok && !(await leaders.confirm(found.shard.partition))) {
    return { ...wireError('NOT_COORDINATOR'), offsets: [] };
  }
  const claim = memberId === '' ? undefined : { memberId, instanceId: '', generation };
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
