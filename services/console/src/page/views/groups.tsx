import type { VNode } from 'preact';
import type { GroupPage, GroupSummary } from '../../api-types.ts';
import { numberText, plural } from '../format.ts';
import { useQuery } from '../router.ts';
import { Badge, Card, type Column, GroupLink, Loaded, Page, Pager, Search, Sparkline, Table } from '../ui/index.ts';
import { useList } from '../use-api.ts';
import { Group, GroupState, Trend } from './group.tsx';
import { LossBadges } from './group-losses.tsx';

const limit = 50;

export function Groups(): VNode {
  const { id } = useQuery();
  return id === undefined ? <GroupList /> : <Group id={id} />;
}

function GroupList(): VNode {
  const { search, from } = useQuery();
  const page = useList<GroupPage>('groups', { search, from, limit }, 'lag');
  const empty = search
    ? `No group has “${search}” in its name.`
    : 'There are no groups to show. A group appears when a consumer joins it.';
  return (
    <Page title="Groups">
      <div class="toolbar">
        <Search label="Search groups" />
        <output>{page.data && plural(page.data.total, 'group')}</output>
      </div>
      <Card>
        <Loaded from={page}>
          {({ groups, total }) => (
            <>
              <GroupTable groups={groups} empty={empty} isPart={groups.length < total} />
              <Pager total={total} size={limit} />
            </>
          )}
        </Loaded>
      </Card>
    </Page>
  );
}

const columns: readonly Column<GroupSummary>[] = [
  {
    title: 'Group',
    sort: ({ id }) => id,
    cell: ({ id, type }) => (
      <>
        <GroupLink id={id} /> {/streams|connect|share/i.test(type) && <Badge>{type}</Badge>}
      </>
    ),
  },
  {
    title: 'State',
    sort: ({ state }) => state,
    cell: (group) => (
      <>
        <GroupState state={group.state} />
        {group.deadJobs !== undefined && (
          <>
            {' '}
            <Badge tone="warning">{plural(group.deadJobs, 'dead job')}</Badge>
          </>
        )}
        <LossBadges {...group} />
      </>
    ),
  },
  { title: 'Members', isNumber: true, cell: ({ members }) => numberText(members) },
  {
    title: 'Lag',
    isNumber: true,
    hint: 'Records that the group has not finished',
    sort: ({ lag }) => lag ?? -1,
    cell: ({ lag }) => numberText(lag),
  },
  {
    title: 'Trend',
    cell: (group) =>
      group.members !== null && (
        <span class="meter">
          {group.trend && <Sparkline values={group.trend.sparkline} />}
          <Trend {...group} />
        </span>
      ),
  },
];

interface GroupTableProps {
  readonly groups: readonly GroupSummary[];
  readonly empty: string;
  /** A part of a list is not sortable, because the largest lag might be in another part. */
  readonly isPart?: boolean;
}

export function GroupTable({ groups, empty, isPart }: GroupTableProps): VNode {
  const shown = isPart ? columns.map(({ sort: _, ...column }) => column) : columns;
  return <Table label="Groups" columns={shown} rows={groups} rowKey={({ id }) => id} empty={empty} />;
}
