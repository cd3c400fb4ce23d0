// The texts name only partitions, because the permission to see a condition does not depend on groups.
import { lasting } from '@naru/observability';
import { groupBy } from '@naru/runtime';
import type { ShareLeader } from '../../shares/share-leader.ts';
import type { BrokerContext } from '../../start/broker-context.ts';
import { shown } from './condition-text.ts';

/** A burst may reach a limit briefly. */
const limitedMs = 30_000;
const limits = {
  locked: 'its members hold the maximum number of locks; raise share.partition.max.record.locks of the group',
  unfinished: 'too many records wait for a retry or a dead letter; correct the cause of the failures',
};

export function inspectShares(
  { health: { conditions }, runtime: { clock } }: BrokerContext,
  shares: ShareLeader,
): void {
  const explain = (
    what: string,
    reasonOf: (one: ShareLeader['partitions'][number]) => string | undefined,
  ): string | undefined => {
    const texts = Array.from(groupBy(shares.partitions.filter(reasonOf), reasonOf), ([reason, affected]) => {
      const names = new Set(affected.map(({ partition: { topic, index } }) => `${topic}-${index}`));
      return `${shown([...names])} (${reason})`;
    });
    return texts.length === 0 ? undefined : `a share group ${what} of ${shown(texts)}`;
  };
  const limited = lasting(() => shares.partitions.some(({ limit }) => limit), limitedMs, clock, 'limited');
  conditions.inspect('share-limit-reached', {
    ...limited,
    trouble: () => limited.trouble() && explain('must wait for new records', ({ limit }) => limit && limits[limit]),
  });
  conditions.inspect('share-progress-blocked', {
    trouble: () => explain('cannot load or store the progress', ({ store }) => store.problem),
  });
  conditions.watch('dead-letters-blocked', {
    trouble: () => explain('cannot finish failed records', ({ deadLetterProblem }) => deadLetterProblem),
  });
}
