import type { VNode } from 'preact';
import type { Connector, ConnectorDetail, ConnectorState } from '../../api/applications.ts';
import { post, queryOf } from '../api.ts';
import { navigate, useQuery } from '../router.ts';
import {
  ActionForm,
  Badge,
  Card,
  DialogButton,
  Empty,
  Loaded,
  Name,
  Notice,
  Page,
  Search,
  Stat,
  Stats,
  Table,
  Text,
  type Tone,
  useMatch,
} from '../ui/index.ts';
import { useApi, useMay } from '../use-api.ts';
import { EditConnector, NewConnector, pluginTitle } from './connector-form.tsx';
import { CopyAgain, canRepair, Warnings } from './connector-repair.tsx';
import { connectorHref, Summary, TopicLinks } from './parts.tsx';

const listHref = '/console/connectors';
const typeTitles: Readonly<Record<string, string>> = { source: 'Source', sink: 'Sink' };
const tones: Readonly<Record<string, Tone>> = {
  RUNNING: 'good',
  FAILED: 'error',
  PAUSED: 'neutral',
  STOPPED: 'neutral',
};

export function Connectors(): VNode {
  const { name, edit } = useQuery();
  if (edit) return name === undefined ? <NewConnector /> : <EditConnector key={name} name={name} />;
  return name === undefined ? <ConnectorList /> : <ConnectorPage key={name} name={name} />;
}

const running = ({ tasks }: Connector): string =>
  `${tasks.filter(({ state }) => state === 'RUNNING').length} of ${tasks.length}`;

function ConnectorList(): VNode {
  const list = useApi<readonly Connector[] | null>('connectors');
  const matches = useMatch();
  const create = useMay()('alter') && (
    <button type="button" class="primary" onClick={() => navigate('?edit=true')}>
      Create connector
    </button>
  );
  const errorOf = (one: Connector): string =>
    [one, ...one.tasks].find(({ error }) => error)?.error ?? one.warnings[0]?.message ?? '';
  return (
    <Page title="Connectors" actions={list.data && create}>
      {list.data && (
        <div class="toolbar">
          <Search label="Search connectors" />
        </div>
      )}
      <Loaded from={list}>
        {(connectors) => (
          <Card>
            {connectors === null ? (
              <Empty>
                To see connectors, set <code>console.connect.url</code> on the brokers.
              </Empty>
            ) : (
              <Table
                label="Connectors"
                empty="No connectors."
                rows={connectors.filter(({ name, plugin }) => matches(name, plugin))}
                rowKey={({ name }) => name}
                columns={[
                  {
                    title: 'Name',
                    sort: ({ name }) => name,
                    cell: ({ name }) => (
                      <a href={connectorHref(name)}>
                        <Name value={name} />
                      </a>
                    ),
                  },
                  { title: 'State', sort: ({ summary }) => summary, cell: (one) => <Summary of={one} /> },
                  { title: 'Type', sort: ({ type }) => type, cell: ({ type }) => typeTitles[type] ?? '–' },
                  { title: 'Plugin', cell: ({ plugin }) => pluginTitle(plugin) },
                  { title: 'Running tasks', isNumber: true, cell: running },
                  connectors.some(errorOf) && {
                    title: 'Problem',
                    cell: (one) => (
                      <span class="excerpt">
                        <Text value={errorOf(one) || '–'} />
                      </span>
                    ),
                  },
                ]}
              />
            )}
          </Card>
        )}
      </Loaded>
    </Page>
  );
}

function ConnectorPage({ name }: { readonly name: string }): VNode {
  const detail = useApi<ConnectorDetail>('connector', { name }, 3_000);
  const mayChange = useMay()('alter');
  const { data } = detail;
  const actions = data && mayChange && (
    <>
      <Action name={name} action="restart" />
      <Action name={name} action={['PAUSED', 'STOPPED'].includes(data.state) ? 'resume' : 'pause'} />
      {canRepair(data) && <CopyAgain name={name} />}
      <button type="button" onClick={() => navigate(queryOf({ name, edit: true }))}>
        Edit
      </button>
      <Action name={name} action="delete" />
    </>
  );
  return (
    <Page title={name} parent={['Connectors', listHref]} status={data && <Summary of={data} />} actions={actions}>
      <Loaded from={detail}>{(connector) => <ConnectorFacts connector={connector} mayChange={mayChange} />}</Loaded>
    </Page>
  );
}

function ConnectorFacts({
  connector,
  mayChange,
}: {
  readonly connector: ConnectorDetail;
  readonly mayChange: boolean;
}): VNode {
  const { name, type, plugin, tasks, topics, settings } = connector;
  const stateOf = ({ state, error }: ConnectorState): VNode =>
    error && state === 'RUNNING' ? (
      <Badge tone="warning">Retrying</Badge>
    ) : (
      <Badge tone={error ? 'error' : (tones[state] ?? 'warning')}>
        {state.charAt(0) + state.slice(1).toLowerCase()}
      </Badge>
    );
  return (
    <>
      <Failure title="The connector" of={connector} />
      {tasks.map((task) => (
        <Failure key={task.id} title={`Task ${task.id}`} of={task} />
      ))}
      <Warnings of={connector} mayChange={mayChange} />
      <Stats>
        <Stat label="Type" note={<Name value={pluginTitle(plugin)} />}>
          {typeTitles[type] ?? '–'}
        </Stat>
        <Stat label="Running tasks">{running(connector)}</Stat>
        <Stat label="Topics" note={<TopicLinks names={topics} />}>
          {topics.length}
        </Stat>
      </Stats>
      <Card title="Tasks">
        <Table
          label="Tasks"
          rows={tasks}
          columns={[
            { title: 'Task', cell: ({ id }) => `Task ${id}` },
            { title: 'State', cell: stateOf },
            { title: 'Worker', cell: ({ worker }) => worker },
            mayChange && { title: '', cell: ({ id }) => <Action name={name} action="restart" task={id} /> },
          ]}
        />
      </Card>
      <Card title="Settings">
        <Table
          label="Settings"
          rows={Object.entries(settings).sort()}
          columns={[
            { title: 'Setting', cell: ([key]) => key },
            { title: 'Value', cell: ([, value]) => value },
          ]}
        />
      </Card>
    </>
  );
}

function Failure({
  title,
  of: { state, error },
}: {
  readonly title: string;
  readonly of: ConnectorState;
}): VNode | null {
  if (error === null) return null;
  const [first = '', ...trace] = error.split('\n');
  return (
    <Notice tone={state === 'RUNNING' ? 'warning' : 'error'}>
      <strong>
        {title} {{ RUNNING: 'is retrying', RESTARTING: 'has failed and will restart' }[state] ?? 'has failed'}.
      </strong>{' '}
      <Text value={first} />
      {trace.length > 0 && (
        <details class="trace">
          <summary>Stack trace</summary>
          <pre class="source">
            <Text value={trace.join('\n')} />
          </pre>
        </details>
      )}
    </Notice>
  );
}

const actionTexts = {
  restart: ['Restart', 'restarted', 'Processing stops briefly, and continues from the committed offsets.'],
  pause: ['Pause', 'paused', 'The tasks process no records until the connector is resumed.'],
  resume: ['Resume', 'resumed', 'The tasks continue from their positions.'],
  delete: ['Delete', 'deleted', 'The tasks stop, and the settings are lost. The topics remain.'],
} as const;

function Action({
  name,
  action,
  task,
}: {
  readonly name: string;
  readonly action: keyof typeof actionTexts;
  readonly task?: number;
}): VNode {
  const [label, done, effect] = actionTexts[action];
  const isFinal = action === 'delete';
  const run = async (): Promise<string> => {
    await post(`connector-action${queryOf({ name, action, task, confirmation: isFinal && name })}`, {});
    if (isFinal) navigate(listHref);
    return `${task === undefined ? 'The connector' : `Task ${task}`} was ${done}.`;
  };
  return (
    <DialogButton
      title={`${label} ${task === undefined ? 'connector' : `task ${task}`}`}
      label={label}
      {...(isFinal && { look: 'danger' })}
    >
      <ActionForm submit={label} confirmation={isFinal ? name : null} run={run}>
        <p>{effect}</p>
      </ActionForm>
    </DialogButton>
  );
}
