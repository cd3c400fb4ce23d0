import { apis, errorCodes, type RequestOf, type ResponseOf } from '@naru/kafka-protocol';
import { codeOf } from '../../../replication/error-codes.ts';
import { unlessUnreachable } from '../../../replication/tiering/saved-logs.ts';
import { Access, theCluster } from '../../authorization/access.ts';
import { eachItem, type Rule } from '../../authorization/acl-rule.ts';
import { need } from '../../authorization/required-acls.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';

interface Requested {
  readonly partition: number;
  readonly currentLeaderEpoch: number;
  readonly leaderEpoch: number;
}

const rule: Rule<RequestOf<typeof apis.offsetForLeaderEpoch>, ResponseOf<typeof apis.offsetForLeaderEpoch>> = eachItem(
  [{ oneOf: [...need('describe', 'topic').oneOf, ...need('cluster-action', 'cluster').oneOf] }],
  {
    of: ['topics', 'topics'],
    resources: ({ topic }) => ({ topic, ...theCluster }),
    refused: ({ topic, partitions }, { error }) => ({
      topic,
      partitions: partitions.map(({ partition }) => refused(partition, errorCodes[error])),
    }),
    rest: {},
  },
);

/**
 * OffsetForLeaderEpoch 2–4: returns the end of the largest epoch that is not above the requested one (KIP-320). With
 * it, consumers detect that the log was truncated.
 */
export function offsetForLeaderEpochApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [2, 4], needs: rule.needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.offsetForLeaderEpoch, options, (request, _, caller) =>
    rule.apply(new Access(deps.authorizer, caller, deps.scheduler), request, async ({ topics }) => {
      const requested = topics.flatMap(({ topic, partitions }) => partitions.map((one) => ({ topic, one })));
      const ends = await deps.scheduler.map(requested, ({ topic, one }) => endOf(deps, topic, one));
      let next = 0;
      return {
        topics: topics.map(({ topic, partitions }) => ({
          topic,
          partitions: partitions.map(() => ends[next++] as (typeof ends)[number]),
        })),
      };
    }),
  );
}

function refused(partition: number, errorCode: number) {
  return { errorCode, partition, leaderEpoch: -1, endOffset: -1 };
}

async function endOf(
  deps: KafkaDependencies,
  topic: string,
  { partition, currentLeaderEpoch, leaderEpoch }: Requested,
) {
  await deps.replicas.leadership.settled(topic, partition);
  const found = deps.replicas.find(topic, '', partition);
  const outcome = found.kind === 'partition' ? found.partition.checkLeader(currentLeaderEpoch) : found.kind;
  if (found.kind !== 'partition' || outcome !== 'leader') {
    return refused(partition, codeOf[outcome as Exclude<typeof outcome, 'leader' | 'partition'>]);
  }
  // A replaced leader would report the records of its successor as truncated (row 65).
  if (!(await deps.leaders.confirm(found.partition))) return refused(partition, codeOf['not-leader']);
  const end = await found.partition.retained.endOfEpoch(leaderEpoch).catch(unlessUnreachable);
  if (end === undefined) return refused(partition, codeOf['storage-failed']);
  const { epoch, endOffset } = end;
  return { errorCode: errorCodes.NONE, partition, leaderEpoch: epoch, endOffset };
}
