import type { VNode } from 'preact';
import type { BlockedKeysView, BlockedKeyView, GroupDetail } from '../../api-types.ts';
import { durationText, numberText, plural } from '../format.ts';
import { Card, type Column, Loaded, Name, Notice, Table, Text, Time } from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { nameOf, recordHref } from './dead-jobs.tsx';

const stateTexts: Readonly<Record<BlockedKeyView['state'], string>> = {
  ready: 'ready for a member',
  running: 'running',
  postponed: 'postponed',
  'awaiting-retry': 'waiting for a retry',
  'awaiting-letter': 'waiting for its dead letter',
  finishing: 'finishing',
};

const columns: readonly Column<BlockedKeyView>[] = [
  { title: 'Key', cell: keyCell },
  {
    title: 'Waiting',
    hint: 'The jobs behind the blocking one',
    isNumber: true,
    cell: ({ waiting, isLowerBound }) => `${isLowerBound ? '≥\u00a0' : ''}${numberText(waiting)}`,
  },
  {
    title: 'Blocking job',
    cell: (job) => (
      <a href={recordHref(job)}>
        <Name value={nameOf(job)} />
      </a>
    ),
  },
  { title: 'State', cell: stateCell },
  { title: 'Deliveries', isNumber: true, cell: ({ deliveryCount }) => numberText(deliveryCount) },
  {
    title: 'Age',
    hint: "The time since the record's timestamp",
    isNumber: true,
    cell: ({ timestampMs }) => (timestampMs === null ? '–' : durationText(Date.now() - timestampMs)),
  },
];

export function BlockedKeys({ id }: Pick<GroupDetail, 'id'>): VNode {
  const found = useApi<BlockedKeysView>('group/blocked-keys', { id });
  return (
    <Card title="Blocked keys">
      <Loaded from={found}>
        {({ keys, waiting, isOrdered, gaps }) => (
          <>
            {gaps.map(({ reason, message }) => (
              <Notice key={message} tone={reason === 'limit' || reason === 'error' ? 'warning' : 'info'}>
                {message}
              </Notice>
            ))}
            {waiting > 0 && (
              <p>{`${gaps.length > 0 ? 'At least ' : ''}${plural(waiting, 'job waits', 'jobs wait')} for an earlier job of the same key.`}</p>
            )}
            <Table
              label="Blocked keys"
              rows={keys}
              rowKey={nameOf}
              columns={columns}
              empty={
                isOrdered === false
                  ? 'The group does not order its jobs by key.'
                  : `No job ${gaps.length > 0 ? 'is known to wait' : 'waits'} for its key.`
              }
            />
          </>
        )}
      </Loaded>
    </Card>
  );
}

function keyCell({ key, keyProblem }: BlockedKeyView): VNode {
  if (key === undefined) return <small>{keyProblem}</small>;
  const showsSize = key.kind === 'binary' || key.isCut || key.bytes === 0;
  return (
    <>
      <bdi class="excerpt">
        <Text value={key.decoded?.json ?? key.text} />
      </bdi>
      {showsSize && <small>{`${key.kind === 'binary' ? 'binary, ' : ''}${plural(key.bytes, 'byte')}`}</small>}
    </>
  );
}

function stateCell({ state, memberId, nextAttemptMs }: BlockedKeyView): VNode {
  return (
    <>
      {stateTexts[state] ?? state}{' '}
      {memberId !== null && (
        <small>
          on <Name value={memberId} />
        </small>
      )}
      {nextAttemptMs !== null && (
        <small>
          until <Time ms={nextAttemptMs} />
        </small>
      )}
    </>
  );
}
