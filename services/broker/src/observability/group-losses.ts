import type { GroupCoordinator } from '../groups/coordinator/group-coordinator.ts';
import type { RecentLoss } from '../groups/losses/loss-ranking.ts';
import type { BrokerContext } from '../start/broker-context.ts';
import { shown } from './conditions/condition-text.ts';
import { groupSeriesMax } from './metrics/group-metrics.ts';
import { sharePositions } from './share-positions.ts';

/** A report of conditions names no more groups than this. */
const namedMax = 200;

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

type Row = Omit<RecentLoss, 'losses'>;

/** The conditions and the metrics of the alerts come from one list, so they begin and end together. */
export function reportLosses({ health, metrics }: BrokerContext, coordinator: GroupCoordinator): void {
  const { ranking } = coordinator.losses;
  for (const kind of kinds) {
    const recent = (): RecentLoss[] => ranking.largest(kind.field);
    health.conditions.inspect(kind.condition, {
      groups: () =>
        recent()
          .slice(0, namedMax)
          .map(({ group, topic, count, losses }) => {
            const partitions = shown(losses.partitions(kind.field).map((partition) => `${topic}-${partition}`));
            return { group, topic, text: `group ${group} ${kind.text(count, partitions)}` };
          }),
      trouble: () => {
        const [largest, ...others] = recent();
        const count = others.length + ranking.omitted[kind.field];
        const rest = count < namedMax ? '' : `, and \`naru losses\` lists ${count} more such losses`;
        return largest && `a group ${kind.text(largest.count, largest.topic)}${rest}`;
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
function withZeros(losses: readonly Row[], coordinator: GroupCoordinator): Row[] {
  const rows = new Map(losses.map((row) => [`${row.topic}/${row.group}`, row]));
  for (const { group, topic } of positionsOf(coordinator)) {
    if (rows.size >= groupSeriesMax) break;
    if (!rows.has(`${topic}/${group}`)) rows.set(`${topic}/${group}`, { group, topic, count: 0 });
  }
  return [...rows.values()];
}

function* positionsOf(coordinator: GroupCoordinator): Iterable<Omit<Row, 'count'>> {
  for (const { committed } of coordinator.shards) {
    for (const group of committed.groupsWithOffsets) {
      for (const topic of committed.offsetsOf(group).keys()) yield { group, topic };
    }
  }
  yield* sharePositions(coordinator, coordinator.publisher.image);
}
