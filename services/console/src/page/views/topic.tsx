import type { VNode } from 'preact';
import type { GroupPage, TopicDetail } from '../../api-types.ts';
import { Messages } from '../data/index.ts';
import { topicHref, usePath, useQuery } from '../router.ts';
import { Badge, Card, Field, Loaded, numbersIn, Page, Tabs } from '../ui/index.ts';
import { useApi, useMay } from '../use-api.ts';
import { Change } from './change.tsx';
import { GroupTable } from './groups.tsx';
import { HealthCounts } from './health.tsx';
import { Partitions } from './partitions.tsx';
import { PositionFields, positionIn } from './position.tsx';
import { ScheduledRecords } from './scheduled.tsx';
import { Settings } from './settings.tsx';

export function Topic({ name }: { readonly name: string }): VNode {
  const [, , tab] = usePath();
  const { from } = useQuery();
  const may = useMay('topic', name);
  const path = `topics/${encodeURIComponent(name)}`;
  const topic = useApi<TopicDetail>(path, tab ? {} : { from });
  const { data } = topic;
  const base = topicHref(name);
  const status =
    data && (data.isBeingDeleted ? <Badge tone="warning">being deleted</Badge> : <HealthCounts counts={data.counts} />);
  const actions = data && (
    <>
      {may('alter') && <AddPartitions {...data} />}
      {may('delete') && <Deletions topic={name} />}
    </>
  );
  return (
    <Page
      title={name}
      parent={['Topics', '/console/topics']}
      status={
        <>
          {data?.isInternal && <Badge>internal</Badge>} {status}
        </>
      }
      actions={actions}
    >
      <Tabs
        current={tab ? `${base}/${tab}` : base}
        tabs={[
          ['Partitions', base],
          may('read') && ['Messages', `${base}/messages`],
          may('read') && !data?.isInternal && ['Scheduled', `${base}/scheduled`],
          ['Groups', `${base}/groups`],
          may('describe-configs') && ['Settings', `${base}/settings`],
        ]}
      />
      <Loaded from={topic}>
        {(detail) => {
          if (tab === 'messages') return <Messages topic={name} />;
          if (tab === 'scheduled') return <ScheduledRecords key={name} topic={name} mayChange={may('write')} />;
          if (tab === 'groups') return <Readers path={`${path}/groups`} />;
          if (tab === 'settings') return <Settings path={`${path}/settings`} editable={may('alter-configs') && name} />;
          return <Partitions topic={detail} path={path} />;
        }}
      </Loaded>
    </Page>
  );
}

function Readers({ path }: { readonly path: string }): VNode {
  return (
    <Card>
      <Loaded from={useApi<GroupPage>(path)}>
        {({ groups, total }) => (
          <>
            <GroupTable groups={groups} empty="No group reads this topic." />
            {groups.length < total && (
              <p class="pager">
                The first {groups.length} of {total} groups
              </p>
            )}
          </>
        )}
      </Loaded>
    </Card>
  );
}

function AddPartitions({ name, total }: TopicDetail): VNode {
  return (
    <Change
      kind="add-partitions"
      title="Add partitions"
      input={(form) => ({ topic: name, partitions: Number(form.get('total')) })}
    >
      <Field label="New number of partitions" hint={`The topic has ${total} now.`}>
        <input name="total" type="number" min={total + 1} defaultValue={total + 1} required />
      </Field>
    </Change>
  );
}

function Deletions({ topic }: { readonly topic: string }): VNode {
  return (
    <>
      <Change
        kind="delete-records"
        title="Delete records"
        look="danger"
        input={(form) => ({ topic, ...numbersIn(form, 'partition'), before: positionIn(form) })}
      >
        <PositionFields label="Delete before" initial="latest" />
      </Change>
      <Change kind="delete-topic" title="Delete topic" look="danger" next="/console/topics" input={() => ({ topic })} />
    </>
  );
}
