import type { VNode } from 'preact';
import type { Health, PartitionCounts } from '../../api-types.ts';
import { numberText } from '../format.ts';
import { Badge, type Tone } from '../ui/index.ts';

/** From the worst to the best. */
export const healths: readonly Health[] = ['offline', 'under-min-isr', 'under-replicated', 'healthy'];

const looks: Readonly<Record<Health, readonly [tone: Tone, text: string]>> = {
  offline: ['error', 'no leader'],
  'under-min-isr': ['error', 'under min ISR'],
  'under-replicated': ['warning', 'under-replicated'],
  healthy: ['good', 'in sync'],
};

export function HealthBadge({ health }: { readonly health: Health }): VNode {
  return <Badge tone={looks[health][0]}>{looks[health][1]}</Badge>;
}

/** As in the metrics and the list of problems, a partition below its minimum ISR also counts as under-replicated. */
export function HealthCounts({ counts }: { readonly counts: PartitionCounts }): VNode {
  const all = { ...counts, 'under-replicated': counts['under-replicated'] + counts['under-min-isr'], healthy: 0 };
  const found = healths.filter((health) => all[health] > 0);
  if (found.length === 0) return <Badge tone="good">all in sync</Badge>;
  return (
    <>
      {found.map((health) => (
        <Badge key={health} tone={looks[health][0]}>
          {numberText(all[health])} {health === 'offline' ? 'without a leader' : looks[health][1]}
        </Badge>
      ))}
    </>
  );
}
