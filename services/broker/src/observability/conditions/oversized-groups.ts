import type { GroupProblem, Inspection } from '@naru/observability';
import type { GroupCoordinator } from '../../groups/coordinator/group-coordinator.ts';
import { offsetsTopic } from '../../groups/coordinator/offsets-topic.ts';

/** The members keep trying, and by default a rebalance takes at most five minutes. */
const reportedMs = 6 * 60_000;

/** The members of such a group only learn that they must join again. */
export function oversizedGroups(coordinator: GroupCoordinator): Inspection {
  const problem = `cannot rebalance, because its metadata exceeds max.message.bytes of ${offsetsTopic}`;
  const groups = (): GroupProblem[] =>
    coordinator.shards.flatMap(({ oversized, partition }) => {
      if (oversized === undefined || coordinator.clock.monotonicMs() - oversized.atMs > reportedMs) return [];
      const { group, bytesMax } = oversized;
      if (partition.log.config['max.message.bytes'] > bytesMax) return [];
      return { group, topic: offsetsTopic, text: `group ${group} ${problem} (${bytesMax})` };
    });
  return { groups, trouble: () => (groups().length > 0 ? `a group ${problem}` : undefined) };
}
