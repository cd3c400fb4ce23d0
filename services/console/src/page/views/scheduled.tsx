import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { ScheduledPage, ScheduledTopicView, ScheduledView } from '../../api-types.ts';
import { topicHref } from '../router.ts';
import { Card, type Column, CursorPager, Loaded, Name, numberColumn, Page, Table, Text, Time } from '../ui/index.ts';
import { useApi, useMay } from '../use-api.ts';
import { Change } from './change.tsx';

const topicColumns: readonly Column<ScheduledTopicView>[] = [
  {
    title: 'Topic',
    cell: ({ topic, isDeleted }) =>
      isDeleted ? (
        topic
      ) : (
        <a href={`${topicHref(topic)}/scheduled`}>
          <Name value={topic} />
        </a>
      ),
  },
  numberColumn('Waiting', ({ waiting }) => waiting),
  numberColumn('Overdue', ({ overdue }) => overdue),
  numberColumn('Lost', ({ lost }) => lost),
  { title: 'Next due', cell: ({ nextDueMs }) => (nextDueMs === null ? '–' : <Time ms={nextDueMs} />) },
  { title: 'Cause', cell: ({ cause }) => cause || '–' },
  { title: '', cell: ({ topic, lost }) => lost > 0 && <ClearLosses topic={topic} /> },
];

const recordColumns: readonly Column<ScheduledView>[] = [
  { title: 'Id', cell: ({ id }) => id },
  {
    title: 'Value',
    cell: ({ value }) => (
      <span class="excerpt">
        <Text value={value?.decoded?.json ?? value?.text ?? '–'} />
      </span>
    ),
  },
  { title: 'Partition', isNumber: true, cell: ({ partition }) => partition },
  { title: 'Due', cell: ({ dueMs }) => <Time ms={dueMs} /> },
  { title: 'Repeats', cell: ({ repeats }) => repeats ?? '–' },
  {
    title: 'Failure',
    cell: ({ failure }) => (
      <span class="excerpt" title={failure ?? undefined}>
        <Text value={failure ?? '–'} />
      </span>
    ),
  },
];

export function ScheduledTopics(): VNode {
  const empty = 'There are no scheduled records.';
  return (
    <Page title="Scheduled">
      <Card>
        <Loaded from={useApi<readonly ScheduledTopicView[]>('scheduled')}>
          {(rows) => (
            <Table label="Topics" rows={rows} rowKey={({ topic }) => topic} columns={topicColumns} empty={empty} />
          )}
        </Loaded>
      </Card>
    </Page>
  );
}

function ClearLosses({ topic }: { readonly topic: string }): VNode | null {
  if (!useMay('topic', topic)('write')) return null;
  return (
    <Change
      kind="clear-scheduled-losses"
      title={`Clear losses of ${topic}`}
      label="Clear losses"
      input={() => ({ topic })}
    />
  );
}

export function ScheduledRecords({ topic, mayChange }: { readonly topic: string; readonly mayChange: boolean }): VNode {
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const [sought, setSought] = useState('');
  const page = useApi<ScheduledPage>(`topics/${encodeURIComponent(topic)}/scheduled`, {
    id: sought,
    after: cursors.at(-1),
  });
  const actions = (
    <>
      <input
        type="search"
        aria-label="Exact id"
        placeholder="Exact id"
        onInput={(event) => setSought(event.currentTarget.value)}
      />
      {mayChange && page.data?.records.some(({ failure, repeats }) => failure && !repeats) && (
        <Change kind="send-failed-scheduled" title="Send all failed" input={() => ({ topic })} />
      )}
    </>
  );
  const buttons = ({ id }: ScheduledView): VNode => (
    <>
      <Change kind="send-scheduled" title={`Send ${id}`} label="Send now" input={() => ({ topic, id })} />{' '}
      <Change
        kind="cancel-scheduled"
        title={`Cancel ${id}`}
        label="Cancel"
        look="danger"
        input={() => ({ topic, id })}
      />
    </>
  );
  return (
    <Card title="Scheduled records" actions={actions}>
      <Loaded from={page}>
        {({ records, next }) => (
          <>
            <Table
              label="Scheduled records"
              rows={records}
              rowKey={({ id }) => id}
              columns={[...recordColumns, mayChange && { title: '', cell: buttons }]}
              empty="No scheduled records were found."
            />
            {sought === '' && (
              <CursorPager of="scheduled records" cursors={cursors} next={next} onChange={setCursors} />
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}
