import type { VNode } from 'preact';
import type { GroupDetail, PartitionLoss } from '../../api-types.ts';
import { numberText, plural, sum } from '../format.ts';
import { Badge, Card, Notice, numberColumn, Table, Time, TopicLink } from '../ui/index.ts';
import { Change } from './change.tsx';

const fields = ['lost', 'discarded'] as const;

const totalOf = (losses: readonly PartitionLoss[], field: (typeof fields)[number]): number =>
  sum(losses.map((loss) => loss[field]));

export function LossBadges({ losses = [] }: { readonly losses?: readonly PartitionLoss[] }): VNode {
  return (
    <>
      {fields
        .filter((field) => totalOf(losses, field) > 0)
        .map((field) => (
          <span key={field}>
            {' '}
            <Badge tone="warning">
              {numberText(totalOf(losses, field))} {field}
            </Badge>
          </span>
        ))}
    </>
  );
}

export function LossNotices({ losses, offsets }: GroupDetail): VNode {
  const [lost, discarded] = [totalOf(losses, 'lost'), totalOf(losses, 'discarded')];
  const evicted = sum(offsets.map(({ deadJobs }) => deadJobs?.evicted));
  return (
    <>
      {lost > 0 && (
        <Notice tone="warning">
          Retention or a deletion has removed <strong>{plural(lost, 'record')}</strong> that this group had not
          processed. Lost records are not part of the lag.
        </Notice>
      )}
      {discarded > 0 && (
        <Notice tone={evicted > 0 ? 'warning' : 'info'}>
          This group has discarded <strong>{plural(discarded, 'job')}</strong> without a dead letter. A job can be
          retried while its record is retained.
          {evicted > 0 && ` The limit of dead jobs has removed ${numberText(evicted)} for good.`}
        </Notice>
      )}
    </>
  );
}

export function Losses({ id, losses, share, mayClear }: GroupDetail & { readonly mayClear: boolean }): VNode {
  const clear = <Change kind="clear-losses" title="Clear losses" label="Clear" input={() => ({ group: id })} />;
  return (
    <Card title="Losses" actions={mayClear && clear}>
      <Table<PartitionLoss>
        label="Losses"
        rows={losses}
        columns={[
          { title: 'Topic', cell: ({ topic }) => <TopicLink name={topic} /> },
          numberColumn('Partition', ({ partition }) => partition),
          numberColumn('Lost', ({ lost }) => lost),
          share !== undefined && numberColumn('Discarded', ({ discarded }) => discarded),
          { title: 'Last loss', cell: ({ timeMs }) => <Time ms={timeMs} /> },
        ]}
      />
    </Card>
  );
}
