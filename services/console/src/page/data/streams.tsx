import type { VNode } from 'preact';
import type { StreamsApplication, StreamsTask } from '../../api/applications.ts';
import { numberText, plural, sum } from '../format.ts';
import { groupHref, useQuery } from '../router.ts';
import {
  Badge,
  Card,
  Loaded,
  Name,
  numberColumn,
  Page,
  Progress,
  Search,
  Stat,
  Stats,
  Table,
  type Tone,
  useMatch,
} from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { applicationHref, Summary, TopicLinks } from './parts.tsx';

const states: Readonly<Record<StreamsTask['state'], readonly [Tone, string]>> = {
  running: ['good', 'Running'],
  restoring: ['warning', 'Restoring'],
  standby: ['neutral', 'Standby'],
  assigned: ['info', 'Assigned'],
};

const activeCount = ({ tasks }: StreamsApplication): number => tasks.filter(({ state }) => state !== 'standby').length;
const restoring = ({ tasks }: StreamsApplication): StreamsTask[] => tasks.filter(({ state }) => state === 'restoring');

export function Streams(): VNode {
  const { id } = useQuery();
  return id === undefined ? <ApplicationList /> : <ApplicationPage key={id} id={id} />;
}

function ApplicationList(): VNode {
  const list = useApi<readonly StreamsApplication[]>('streams');
  const matches = useMatch();
  return (
    <Page title="Streams">
      <div class="toolbar">
        <Search label="Search applications" />
      </div>
      <Loaded from={list}>
        {(all) => (
          <Card>
            <Table<StreamsApplication>
              label="Applications"
              empty="No Streams applications."
              rows={all.filter(({ id }) => matches(id))}
              rowKey={({ id }) => id}
              columns={[
                {
                  title: 'Application',
                  sort: ({ id }) => id,
                  cell: ({ id }) => (
                    <a href={applicationHref(id)}>
                      <Name value={id} />
                    </a>
                  ),
                },
                { title: 'State', sort: ({ summary }) => summary, cell: (one) => <Summary of={one} /> },
                { title: 'Reads', cell: ({ inputs }) => <TopicLinks names={inputs} /> },
                { title: 'Writes', cell: ({ outputs }) => <TopicLinks names={outputs} /> },
                all.some((one) => restoring(one).length > 0) && {
                  title: 'Restored',
                  cell: (one) => restored(restoring(one)),
                },
                numberColumn('Instances', ({ instances }) => instances),
                numberColumn('Active tasks', activeCount),
              ]}
            />
          </Card>
        )}
      </Loaded>
    </Page>
  );
}

function restored(tasks: readonly StreamsTask[]): VNode | string {
  const [done, total] = [sum(tasks.map((task) => task.restored)), sum(tasks.map((task) => task.total))];
  if (done === total) return '–';
  return (
    <span class="progress-line">
      <Progress label="Restored" value={done} max={total} />
      {numberText(done)} of {numberText(total)}
    </span>
  );
}

function ApplicationPage({ id }: { readonly id: string }): VNode {
  const detail = useApi<StreamsApplication>('streams-application', { id }, 3_000);
  return (
    <Page
      title={id}
      parent={['Streams', '/console/streams']}
      status={detail.data && <Summary of={detail.data} />}
      actions={<a href={groupHref(id)}>Lag and offsets</a>}
    >
      <Loaded from={detail}>{(application) => <ApplicationFacts application={application} />}</Loaded>
    </Page>
  );
}

function ApplicationFacts({ application }: { readonly application: StreamsApplication }): VNode {
  const { instances, threads, tasks, inputs, outputs, subtopologies } = application;
  const active = activeCount(application);
  return (
    <>
      <Stats>
        <Stat label="Instances" note={plural(threads, 'thread')}>
          {instances}
        </Stat>
        <Stat
          label="Active tasks"
          note={`${restoring(application).length} restoring, ${tasks.length - active} on standby`}
        >
          {active}
        </Stat>
        <Stat label="Input topics" note={<TopicLinks names={inputs} />}>
          {inputs.length}
        </Stat>
        <Stat label="Output topics" note={<TopicLinks names={outputs} />}>
          {outputs.length || '–'}
        </Stat>
      </Stats>
      <Card title="Tasks">
        <Table
          label="Tasks"
          empty="No tasks are assigned."
          rows={tasks}
          columns={[
            { title: 'Task', hint: 'The sub-topology and the partition', sort: ({ id }) => id, cell: ({ id }) => id },
            {
              title: 'State',
              sort: ({ state }) => state,
              cell: ({ state }) => <Badge tone={states[state][0]}>{states[state][1]}</Badge>,
            },
            { title: 'Restored', hint: 'In offsets of the changelogs', cell: (task) => restored([task]) },
            { title: 'Thread', sort: ({ thread }) => thread, cell: ({ thread }) => thread },
            { title: 'Host', cell: ({ host }) => host },
          ]}
        />
      </Card>
      {subtopologies.length > 0 && (
        <Card title="Topology">
          <Table
            label="Topology"
            rows={subtopologies}
            columns={[
              { title: 'Part', cell: ({ id }) => `Sub-topology ${id}` },
              { title: 'Reads', cell: (part) => <TopicLinks names={part.inputs} /> },
              { title: 'Stores', cell: ({ stores }) => stores.join(', ') || '–' },
              { title: 'Writes', cell: (part) => <TopicLinks names={part.outputs} /> },
            ]}
          />
        </Card>
      )}
    </>
  );
}
