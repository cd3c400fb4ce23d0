import type { VNode } from 'preact';
import type { GroupDetail, GroupHistory, GroupMember, GroupPosition, GroupSummary } from '../../api-types.ts';
import { session } from '../api.ts';
import { compactText, durationText, numberText, sum } from '../format.ts';
import { useStore } from '../store.ts';
import {
  Badge,
  Card,
  Chart,
  type Column,
  Field,
  Loaded,
  numberColumn,
  numbersIn,
  Options,
  Page,
  Stat,
  Stats,
  Table,
  TopicLink,
  textIn,
} from '../ui/index.ts';
import { useApi, useMay } from '../use-api.ts';
import { BlockedKeys } from './blocked-keys.tsx';
import { Change } from './change.tsx';
import { DeadJobs } from './dead-jobs.tsx';
import { Losses, LossNotices } from './group-losses.tsx';
import { PositionFields, positionIn } from './position.tsx';
import { QueuePartitions, QueueSummary } from './share-group.tsx';

export function Group({ id }: { readonly id: string }): VNode {
  const group = useApi<GroupDetail>('group', { id });
  const history = useApi<GroupHistory>('group/history', { id });
  const may = useMay('group', id);
  const mayChange = useStore(session)?.isWritable === true && may('read');
  const retryable = sum(group.data?.offsets.map(({ deadJobs }) => deadJobs?.retryable) ?? []);
  const actions = group.data && (
    <>
      {mayChange && group.data.offsets.length > 0 && <ResetOffsets {...group.data} />}
      {may('delete') && (
        <Change
          kind="delete-group"
          title="Delete group"
          look="danger"
          next="/console/groups"
          input={() => ({ group: id })}
        />
      )}
    </>
  );
  return (
    <Page
      title={id}
      parent={['Groups', '/console/groups']}
      status={
        group.data && (
          <>
            {group.data.share && <Badge>Share</Badge>} <GroupState state={group.data.state} />
          </>
        )
      }
      actions={actions}
    >
      <Loaded from={group}>
        {(data) => (
          <>
            <LossNotices {...data} />
            {data.share && <QueueSummary {...data} />}
            <Summary {...data} />
            {data.losses.length > 0 && <Losses {...data} mayClear={mayChange} />}
            {data.share && data.lag !== 0 && <BlockedKeys key={`keys of ${id}`} id={id} />}
            {retryable > 0 && <DeadJobs key={id} group={data} count={retryable} mayRetry={mayChange} />}
            <Loaded from={history}>
              {({ timesMs, series }) => (
                <Chart title="Lag" timesMs={timesMs} lines={{ Records: series.lag }} format={compactText} />
              )}
            </Loaded>
            <Card title={data.share ? 'Partitions' : 'Offsets'}>
              {data.share ? <QueuePartitions {...data} /> : <Offsets {...data} />}
            </Card>
            <Card title="Members">
              <Table
                label="Members"
                columns={memberColumns}
                rows={data.members}
                empty="No consumer is running in this group."
              />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}

export function GroupState({ state }: { readonly state: string }): VNode {
  if (state === 'Stable') return <Badge tone="good">stable</Badge>;
  if (state === 'Empty' || state === 'Dead') return <Badge>{state === 'Empty' ? 'no members' : 'deleted'}</Badge>;
  return <Badge tone="warning">{/Rebalance|Assigning|Reconciling/.test(state) ? 'rebalancing' : state}</Badge>;
}

export function Trend({
  trend,
  lag,
  isLagPartial,
  losses,
}: Pick<GroupSummary, 'trend' | 'lag' | 'isLagPartial' | 'losses'>): VNode | null {
  if (lag === null) return <Badge>no committed offsets</Badge>;
  if (isLagPartial) return <Badge tone="warning">partly unknown</Badge>;
  if (lag === 0 && losses?.length) return <small>nothing left to read</small>;
  if (trend === undefined) return null;
  const { direction, perSecond, catchUpMs } = trend;
  if (lag === 0 || direction === 'steady') return <small>{lag === 0 ? 'caught up' : 'steady'}</small>;
  if (direction === 'rising') return <Badge tone="warning">rising by {compactText(perSecond)}/s</Badge>;
  return <Badge tone="good">falling{catchUpMs !== null && `, ${durationText(catchUpMs)} left`}</Badge>;
}

function Summary(group: GroupDetail): VNode {
  const { lag, isLagPartial, trend, members, assignor, coordinator } = group;
  const catchUpMs = isLagPartial ? undefined : lag === 0 ? 0 : trend?.catchUpMs;
  return (
    <Stats>
      <Stat label="Lag" note={<Trend {...group} />}>
        {numberText(lag)}
      </Stat>
      <Stat label="Time to catch up" note={catchUpMs === null && 'The lag is not falling'}>
        {typeof catchUpMs === 'number' ? durationText(catchUpMs) : '–'}
      </Stat>
      <Stat label="Members" note={assignor && `assigned by ${assignor}`}>
        {members.length}
      </Stat>
      <Stat label="Coordinator">Broker {coordinator}</Stat>
    </Stats>
  );
}

const memberColumns: readonly Column<GroupMember>[] = [
  { title: 'Member', cell: ({ id, instanceId }) => instanceId ?? id },
  { title: 'Client', cell: ({ clientId }) => clientId },
  { title: 'Address', cell: ({ host }) => host },
  numberColumn('Partitions', ({ partitions }) => partitions),
];

function Offsets({ offsets, members }: GroupDetail): VNode {
  // The client id does not identify a member, because all instances of an application usually share it.
  const names = new Map(members.map(({ id, instanceId }) => [id, instanceId ?? id]));
  return (
    <Table<GroupPosition>
      label="Offsets"
      rows={offsets}
      empty="The group has no committed offsets."
      columns={[
        { title: 'Topic', sort: ({ topic }) => topic, cell: ({ topic }) => <TopicLink name={topic} /> },
        numberColumn('Partition', ({ partition }) => partition),
        numberColumn('Committed', ({ committed }) => committed),
        numberColumn('End', ({ endOffset }) => endOffset),
        numberColumn('Lag', ({ lag }) => lag),
        {
          title: 'Member',
          cell: ({ memberId }) => (memberId === null ? <small>unassigned</small> : (names.get(memberId) ?? memberId)),
        },
      ]}
    />
  );
}

function ResetOffsets({ id, offsets }: GroupDetail): VNode {
  return (
    <Change
      kind="reset-offsets"
      title="Reset offsets"
      input={(form) => ({
        group: id,
        topic: textIn(form, 'topic'),
        ...numbersIn(form, 'partition'),
        to: positionIn(form),
      })}
    >
      <Field label="Topic" hint="The consumers of the group must be stopped.">
        <select name="topic">
          <Options of={[...new Set(offsets.map(({ topic }) => topic))]} />
        </select>
      </Field>
      <PositionFields label="Reset to" initial="earliest" />
    </Change>
  );
}
