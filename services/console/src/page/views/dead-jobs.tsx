import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { DeadJobPage, DeadJobView, GroupDetail, JobPlace, LetterView } from '../../api-types.ts';
import { queryOf } from '../api.ts';
import { topicPath } from '../data/message-reader.ts';
import { numberText } from '../format.ts';
import { topicHref } from '../router.ts';
import {
  Card,
  type Column,
  CursorPager,
  Field,
  Loaded,
  Name,
  Notice,
  Options,
  Table,
  Text,
  Time,
} from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { Change } from './change.tsx';

export const nameOf = ({ topic, partition, offset }: JobPlace): string => `${topic}-${partition} at ${offset}`;
const keyOf = ({ topic, partition, offset }: DeadJobView): string => `${topic}:${partition}:${offset}`;
export const recordHref = ({ topic, partition, offset }: JobPlace): string =>
  `${topicHref(topic)}/messages${queryOf({ partition, from: 'offset', at: offset })}`;

const columns: readonly Column<DeadJobView>[] = [
  {
    title: 'Job',
    cell: (job) => (
      <a href={recordHref(job)}>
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
  { title: 'Died', cell: ({ diedMs }) => <Time ms={diedMs} /> },
];

interface DeadJobsProps {
  readonly group: GroupDetail;
  readonly count: number;
  readonly mayRetry: boolean;
}

export function DeadJobs({ group, count, mayRetry }: DeadJobsProps): VNode {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const [{ topic, time }, setFilter] = useState({ topic: '', time: '' });
  const selection = { ...(topic !== '' && { topic }), ...(Date.parse(time) > 0 && { since: Date.parse(time) }) };
  const page = useApi<DeadJobPage>('group/dead-jobs', { id: group.id, after: cursors.at(-1), ...selection });
  const filter = (changed: { topic?: string; time?: string }): void => {
    setFilter({ topic, time, ...changed });
    setCursors([]);
  };
  const title = Object.keys(selection).length > 0 ? 'Retry selection' : 'Retry all';
  const retryAll = <Change kind="retry-dead-jobs" title={title} input={() => ({ group: group.id, ...selection })} />;
  return (
    <Card title={`Dead jobs (${numberText(count)})`} actions={mayRetry && retryAll}>
      <div class="toolbar">
        <Field label="Jobs of">
          <select value={topic} onChange={(event) => filter({ topic: event.currentTarget.value })}>
            <option value="">All topics</option>
            <Options of={[...new Set(group.offsets.map((one) => one.topic))]} />
          </select>
        </Field>
        <Field label="Died since">
          <input type="datetime-local" value={time} onInput={(event) => filter({ time: event.currentTarget.value })} />
        </Field>
      </div>
      <Loaded from={page}>
        {({ jobs, next }) => (
          <>
            <JobTable group={group} jobs={jobs} mayRetry={mayRetry} />
            <CursorPager of="dead jobs" cursors={cursors} next={next} onChange={setCursors} />
          </>
        )}
      </Loaded>
    </Card>
  );
}

function JobTable({ group, jobs, mayRetry }: Omit<DeadJobsProps, 'count'> & Pick<DeadJobPage, 'jobs'>): VNode {
  const { deadLetterTopic, workersLetterTopic } = group.share ?? {};
  const topic = workersLetterTopic ?? (deadLetterTopic?.exists ? deadLetterTopic.name : undefined);
  const wanted = jobs.filter(({ hasLetter }) => hasLetter).map((job) => `${keyOf(job)}@${job.diedMs}`);
  const isWanted = topic !== undefined && wanted.length > 0;
  const allowed = useApi<readonly string[]>(isWanted ? 'permissions' : null, { type: 'topic', name: topic }, 0);
  const path = isWanted && allowed.data?.includes('read') ? `${topicPath(topic)}/letters` : null;
  const letters = useApi<readonly LetterView[]>(path, { group: group.id, jobs: wanted.join() }, 0);
  const error = (job: DeadJobView): VNode | string => {
    if (!job.hasLetter || topic === undefined) return job.hasLetter ? 'in its dead letter' : 'no dead letter';
    const letter = letters.data?.find((one) => one.job === keyOf(job));
    return (
      <a href={letter ? recordHref({ ...letter, topic }) : topicHref(topic)}>
        <Name value={letter?.error || `in ${topic}`} />
      </a>
    );
  };
  const retry = (job: DeadJobView): VNode => (
    <Change
      kind="retry-dead-job"
      title={`Retry ${nameOf(job)}`}
      label="Retry"
      input={() => ({ group: group.id, topic: job.topic, partition: job.partition, offset: job.offset })}
    />
  );
  return (
    <>
      {letters.error && (
        <Notice tone="warning">{`The dead letters could not be read: ${letters.error.message}`}</Notice>
      )}
      <Table
        label="Dead jobs"
        rows={jobs}
        rowKey={nameOf}
        columns={[...columns.toSpliced(2, 0, { title: 'Error', cell: error }), mayRetry && { title: '', cell: retry }]}
        empty="No further dead jobs."
      />
    </>
  );
}
