import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { DeadJobPage, DeadJobView } from '../../api-types.ts';
import { queryOf } from '../api.ts';
import { numberText } from '../format.ts';
import { topicHref } from '../router.ts';
import { Card, type Column, CursorPager, Loaded, Name, Table, Text, Time } from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { Change } from './change.tsx';

const nameOf = ({ topic, partition, offset }: DeadJobView): string => `${topic}-${partition} at ${offset}`;

const columns: readonly Column<DeadJobView>[] = [
  {
    title: 'Job',
    cell: (job) => (
      <a
        href={`${topicHref(job.topic)}/messages${queryOf({ partition: job.partition, from: 'offset', at: job.offset })}`}
      >
        <Name value={nameOf(job)} />
      </a>
    ),
  },
  {
    title: 'Value',
    cell: ({ value }) => (
      <span class="excerpt">
        <Text value={value?.decoded?.json ?? value?.text ?? '–'} />
      </span>
    ),
  },
  { title: 'Cause', cell: ({ cause }) => (cause === 'rejected' ? 'rejected' : 'delivery limit') },
  { title: 'Deliveries', isNumber: true, cell: ({ deliveryCount }) => numberText(deliveryCount) },
  { title: 'Letter', cell: ({ hasLetter }) => (hasLetter ? 'yes' : 'no') },
  { title: 'Died', cell: ({ diedMs }) => <Time ms={diedMs} /> },
];

interface DeadJobsProps {
  readonly group: string;
  readonly count: number;
  readonly mayRetry: boolean;
}

export function DeadJobs({ group, count, mayRetry }: DeadJobsProps): VNode {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const page = useApi<DeadJobPage>('group/dead-jobs', { id: group, after: cursors.at(-1) });
  const retryAll = <Change kind="retry-dead-jobs" title="Retry all" input={() => ({ group })} />;
  const retry = (job: DeadJobView): VNode => (
    <Change
      kind="retry-dead-job"
      title={`Retry ${nameOf(job)}`}
      label="Retry"
      input={() => ({ group, topic: job.topic, partition: job.partition, offset: job.offset })}
    />
  );
  return (
    <Card title={`Dead jobs (${numberText(count)})`} actions={mayRetry && retryAll}>
      <Loaded from={page}>
        {({ jobs, next }) => (
          <>
            <Table
              label="Dead jobs"
              rows={jobs}
              rowKey={nameOf}
              columns={[...columns, mayRetry && { title: '', cell: retry }]}
              empty="No further dead jobs."
            />
            <CursorPager of="dead jobs" cursors={cursors} next={next} onChange={setCursors} />
          </>
        )}
      </Loaded>
    </Card>
  );
}
