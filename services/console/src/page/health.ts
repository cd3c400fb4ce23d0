import type { Health, PartitionCounts } from '../api-types.ts';
import { h } from './dom.ts';
import { plural } from './format.ts';

const words: Readonly<Record<Health, string>> = {
  offline: 'no leader',
  'under-min-isr': 'under min ISR',
  'under-replicated': 'under-replicated',
  healthy: 'in sync',
};

/** The singular and plural forms. */
const clauses = {
  offline: ['has no leader', 'have no leader'],
  'under-min-isr': ['rejects writes with acks=all', 'reject writes with acks=all'],
  'under-replicated': ['has a replica that is not in sync', 'have a replica that is not in sync'],
} as const;

/** Shows a state as text. The colour carries no additional information. */
export function healthBadge(health: Health, text: string = words[health]): HTMLElement {
  return h('span', { class: `badge ${health}` }, text);
}

/** Shows the most severe state of a topic's partitions, and the number of unhealthy partitions. */
export function topicHealth(health: Health, unhealthy: number, partitions: number): HTMLElement {
  return healthBadge(health, health === 'healthy' ? undefined : `${unhealthy} of ${partitions} ${words[health]}`);
}

export function healthSentence(counts: PartitionCounts): string {
  const total = Object.values(counts).reduce((sum, count) => sum + count, 0);
  if (counts.healthy === total)
    return total === 1 ? 'Its partition is in sync.' : `All ${plural(total, 'partition')} are in sync.`;
  const parts = (['offline', 'under-min-isr', 'under-replicated'] as const)
    .filter((health) => counts[health] > 0)
    .map((health) => `${counts[health]} ${clauses[health][counts[health] === 1 ? 0 : 1]}`);
  return `Of ${plural(total, 'partition')}, ${parts.join(', ')}.`;
}
