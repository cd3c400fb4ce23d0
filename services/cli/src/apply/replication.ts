import { type Bootstrap, commandText } from '../bootstrap.ts';
import { counted, listed } from '../doctor/finding.ts';
import type { TopicState } from './cluster-state.ts';

/** Names the partitions that do not have `factor` replicas. Returns undefined if there are none. */
export function replicationDifference({ name, replicaCounts }: TopicState, factor: number): string | undefined {
  const counts = new Set(replicaCounts);
  if (counts.size === 1 && !counts.has(factor)) return `topic ${name} has the replication factor ${replicaCounts[0]}`;
  counts.delete(factor);
  const groups = Array.from(counts, (count) => {
    const partitions = replicaCounts.flatMap((one, partition) => (one === count ? String(partition) : []));
    return `${counted(count, 'replica')} of partition${partitions.length === 1 ? '' : 's'} ${listed(partitions)}`;
  });
  return groups.length === 0
    ? undefined
    : `topic ${name} has ${groups.join(' and ')}, but the replication factor is ${factor}`;
}

export function replicationRemedy({ name, isMoving }: TopicState, factor: number, connection: Bootstrap): string {
  // `--topic` is a regular expression, which must match no other topic and must not look like a flag.
  const topic = name.replace(/\.|^-/g, '[$&]');
  const words = ['topics', '--alter', '--topic', topic, '--replication-factor', String(factor)];
  const when = isMoving ? 'if this remains after the running reassignment' : 'to change this';
  return `${when}, run: ${commandText(words, connection)}`;
}
