import type { Health, PartitionCounts } from '../api-types.ts';
import type { BrokerView, PartitionImage, TopicImage } from '../broker-view.ts';

/** From the worst to the best. */
const order: readonly Health[] = ['offline', 'under-min-isr', 'under-replicated', 'healthy'];

export function healthOf({ replicas, adding, state }: PartitionImage, minInsyncReplicas: number): Health {
  if (state === undefined || state.leader < 0) return 'offline';
  // As in the metrics, a replica that a reassignment is still adding is not missing.
  const expected = replicas.length - adding.length;
  if (state.isr.length < Math.min(minInsyncReplicas, expected)) return 'under-min-isr';
  return state.isr.length < expected ? 'under-replicated' : 'healthy';
}

export function countHealth(view: BrokerView, topic: TopicImage): PartitionCounts {
  const counts = { offline: 0, 'under-min-isr': 0, 'under-replicated': 0, healthy: 0 };
  const minInsync = view.minInsyncReplicas(topic);
  for (const partition of topic.partitions) counts[healthOf(partition, minInsync)]++;
  return counts;
}

export function worstOf(counts: PartitionCounts): Health {
  return order.find((health) => counts[health] > 0) ?? 'healthy';
}

/** A lower rank is more severe. */
export function rankOf(health: Health): number {
  return order.indexOf(health);
}
