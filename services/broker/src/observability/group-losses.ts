import type { GroupProblem } from '@naru/observability';
import { groupBy } from '@naru/runtime';
import type { GroupCoordinator } from '../groups/coordinator/group-coordinator.ts';
import type { Loss } from '../groups/losses/shard-losses.ts';
import type { BrokerContext } from '../start/broker-context.ts';
import { shown } from './conditions/condition-text.ts';
import { groupSeriesMax } from './metrics/group-metrics.ts';
import { sharePositions } from './share-positions.ts';

/** A condition that nobody clears ends after this time without a further loss. */
const reportedMs = 24 * 60 * 60 * 1_000;

const kinds = [
  {
    field: 'lost',
    condition: 'records-lost',
    metric: 'naru_group_lost_records',
    help: 'Records that were deleted before a group had processed them, while records-lost reports them',
    text: (count: number, place: string): string =>
      `has lost ${count} unprocessed ${count === 1 ? 'record' : 'records'} of ${place} to retention or a deletion`,
  },
  {
    field: 'discarded',
    condition: 'jobs-discarded',
    metric: 'naru_group_discarded_jobs',
    help: 'Jobs that have died without a dead letter, while jobs-discarded reports them',
    text: (count: number, place: string): string =>
      `has discarded ${count} ${count === 1 ? 'job' : 'jobs'} of ${place} without a dead letter`,
  },
] as const;

interface TopicLoss extends GroupProblem {
  readonly count: number;
}

/** The conditions and the metrics of the alerts come from one list, so they begin and end together. */
export function reportLosses({ health, metrics, runtime }: BrokerContext, coordinator: GroupCoordinator): void {
  for (const kind of kinds) {
    const recent = (): TopicLoss[] => lossesSince(coordinator.losses.all, kind, runtime.clock.wallMs() - reportedMs);
    health.conditions.inspect(kind.condition, {
      groups: recent,
      trouble: () => {
        const [largest] = recent();
        return largest && `a group ${kind.text(largest.count, largest.topic)}`;
      },
    });
    metrics.table({
      labelNames: ['consumergroup', 'topic'],
      rows: () => withZeros(recent(), coordinator),
      labelsOf: ({ group, topic }) => [group, topic],
      rowsMax: groupSeriesMax,
      columns: [{ name: kind.metric, kind: 'gauge', help: kind.help, read: ({ count }) => count }],
    });
  }
}

/** A group without a loss has the value 0, which differs from a missing metric. At the limit, losses come first. */
function withZeros(losses: readonly TopicLoss[], coordinator: GroupCoordinator): Omit<TopicLoss, 'text'>[] {
  const reported = new Set(losses.map(({ group, topic }) => `${topic}/${group}`));
  const ofConsumers = coordinator.shards.flatMap(({ committed }) =>
    [...committed.groupsWithOffsets].flatMap((group) =>
      Array.from(committed.offsetsOf(group).keys(), (topic) => ({ group, topic })),
    ),
  );
  const zeros = [...ofConsumers, ...sharePositions(coordinator, coordinator.publisher.image)]
    .filter(({ group, topic }) => !reported.has(`${topic}/${group}`))
    .map(({ group, topic }) => ({ group, topic, count: 0 }));
  return [...losses, ...zeros].slice(0, groupSeriesMax);
}

/** The sums by group and topic, the largest first. */
function lossesSince(all: readonly Loss[], { field, text }: (typeof kinds)[number], sinceMs: number): TopicLoss[] {
  const own = all.filter((loss) => loss[field] > 0).sort((a, b) => a.partition - b.partition);
  return [...groupBy(own, ({ group, topic }) => `${topic}/${group}`).values()]
    .filter((losses) => losses.some((loss) => loss[`${field}Ms`] > sinceMs))
    .map((losses) => {
      const { group, topic } = losses[0] as Loss;
      const count = losses.reduce((sum, loss) => sum + loss[field], 0);
      const partitions = shown(losses.map(({ partition }) => `${topic}-${partition}`));
      return { group, topic, count, text: `group ${group} ${text(count, partitions)}` };
    })
    .sort((a, b) => b.count - a.count);
}
