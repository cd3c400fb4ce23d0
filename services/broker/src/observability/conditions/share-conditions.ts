import { type Inspection, lasting } from '@naru/observability';
import { groupBy } from '@naru/runtime';
import type { ShareLeader } from '../../shares/share-leader.ts';
import type { SharePartition } from '../../shares/share-partition.ts';
import type { BrokerContext } from '../../start/broker-context.ts';
import { shown } from './condition-text.ts';

/** A burst may reach a limit briefly. */
const limitedMs = 30_000;
const limits = {
  locked: 'its members hold the maximum number of locks; raise share.partition.max.record.locks of the group',
  unfinished: 'too many records wait for a retry or a dead letter; correct the cause of the failures',
  'look-ahead':
    'the leader cannot look past the jobs that wait for their keys; correct the slow or failing jobs, which naru share-groups --describe --keys names, or raise a small heap',
};

export function inspectShares(
  { health: { conditions }, runtime: { clock } }: BrokerContext,
  shares: ShareLeader,
): void {
  const isLimited = lasting(() => [...shares.awake].some(({ limit }) => limit), limitedMs, clock, 'limited');
  const limited = inspection(shares, 'must wait for new records', ({ limit }) => limit && limits[limit]);
  conditions.inspect('share-limit-reached', {
    ...isLimited,
    ...limited,
    trouble: () => isLimited.trouble() && limited.trouble(),
  });
  conditions.inspect(
    'share-progress-blocked',
    inspection(shares, 'cannot load or store the progress', ({ problem }) => problem),
  );
  conditions.watch(
    'dead-letters-blocked',
    inspection(shares, 'cannot finish failed records', ({ deadLetterProblem }) => deadLetterProblem),
  );
}

function inspection(
  shares: ShareLeader,
  what: string,
  reasonOf: (one: SharePartition) => string | undefined,
): Inspection {
  const explain = (affected: readonly SharePartition[]): string => {
    const texts = Array.from(groupBy(affected, reasonOf), ([reason, alike]) => {
      const names = new Set(alike.map(({ partition: { topic, index } }) => `${topic}-${index}`));
      return `${shown([...names])} (${reason})`;
    });
    return `${what} of ${shown(texts)}`;
  };
  return {
    trouble: () => {
      const affected = [...shares.awake].filter(reasonOf);
      return affected.length === 0 ? undefined : `a share group ${explain(affected)}`;
    },
    groups: () => {
      const byTopic = groupBy([...shares.awake].filter(reasonOf), (one) => `${one.partition.topic}/${one.groupId}`);
      return Array.from(byTopic.values(), (affected) => {
        const { groupId: group, partition } = affected[0] as SharePartition;
        return { group, topic: partition.topic, text: `share group ${group} ${explain(affected)}` };
      });
    },
  };
}
