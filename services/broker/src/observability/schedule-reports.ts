import type { schedules } from '@naru/rpc';
import type { ScheduleCoordinator } from '../schedules/schedule-coordinator.ts';
import type { BrokerContext } from '../start/broker-context.ts';

type Row = schedules.TopicSchedules;

/** As for the losses of groups. */
const reportedMs = 86_400_000;
const topicSeriesMax = 1_000;

/** The conditions and metrics of scheduled records. */
export function reportSchedules({ health, metrics, runtime }: BrokerContext, coordinator: ScheduleCoordinator): void {
  const recentlyLost = ({ lost, lastLossMs = 0 }: Row): number =>
    runtime.clock.wallMs() - lastLossMs < reportedMs ? lost : 0;
  const worst = (countOf: (row: Row) => number, state: string, causeOf: (row: Row) => string): string | undefined => {
    const [row, ...others] = coordinator
      .describe()
      .filter(countOf)
      .sort((a, b) => countOf(b) - countOf(a));
    if (row === undefined) return undefined;
    const records = countOf(row) === 1 ? `record of ${row.topic} is` : `records of ${row.topic} are`;
    const rest = others.length === 0 ? '' : ', and `naru scheduled` lists further such topics';
    return `${countOf(row)} scheduled ${records} ${state}${causeOf(row) && ` (${causeOf(row)})`}${rest}`;
  };
  health.conditions.inspect('scheduled-overdue', {
    trouble: () =>
      worst(
        ({ overdue }) => overdue,
        'overdue',
        ({ obstacle }) => obstacle,
      ),
  });
  health.conditions.inspect('scheduled-lost', {
    trouble: () => worst(recentlyLost, 'lost', ({ lossCause }) => lossCause),
  });
  metrics.table<Row>({
    labelNames: ['topic'],
    rows: () => coordinator.describe(),
    labelsOf: ({ topic }) => [topic],
    rowsMax: topicSeriesMax,
    columns: [
      {
        name: 'naru_scheduled_records',
        kind: 'gauge',
        help: 'Scheduled records that are waiting',
        read: (row) => row.waiting,
      },
      {
        name: 'naru_scheduled_overdue_records',
        kind: 'gauge',
        help: 'Scheduled records that have been due for 30 seconds',
        read: (row) => row.overdue,
      },
      {
        name: 'naru_scheduled_lost_records',
        kind: 'gauge',
        help: 'Scheduled records that could not be delivered, until 24 hours after the last one',
        read: recentlyLost,
      },
    ],
  });
  const { counts } = coordinator.context;
  metrics.total('naru_scheduled_deliveries_total', 'Scheduled records that were delivered', () => counts.delivered);
}
