import type { VNode } from 'preact';
import type { BackupSummary, Nodes, Overview, Problem } from '../../api-types.ts';
import { bytesText, durationText, numberText, sum } from '../format.ts';
import { Badge, Card, Loaded, Notice, Page, Stat, Stats, Table, Text } from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { BrokerTable } from './brokers.tsx';
import { HistoryCharts } from './charts.tsx';
import { HealthCounts } from './health.tsx';
import { Stories } from './timeline.tsx';

/** The overview, with problems first. */
export function Cluster(): VNode {
  const overview = useApi<Overview>('overview');
  // This request queries every node, so it must not delay the overview.
  const nodes = useApi<Nodes>(overview.data ? 'nodes' : null);
  const problems = [...(overview.data?.problems ?? []), ...(nodes.data?.problems ?? [])];
  const isHealthy = problems.length === 0 && [overview, nodes].every(({ data, error }) => data && !error);
  const identity = overview.data && (
    <small>
      <span class="mono">{overview.data.clusterId}</span> via broker {overview.data.servedBy}
    </small>
  );
  return (
    <Page title="Cluster" status={isHealthy && <Badge tone="good">no problems</Badge>} actions={identity}>
      <Loaded from={overview}>
        {(data) => (
          <>
            {problems.length > 0 && <Problems problems={problems} />}
            {data.notes?.map(({ text, link }) => (
              <Notice key={text} tone="info">
                <Linked text={text} link={link} />
              </Notice>
            ))}
            <Summary overview={data} nodes={nodes.data} />
            <HistoryCharts path="history" />
            <Card title="Brokers">
              <BrokerTable overview={data} nodes={nodes.data} />
            </Card>
            <div class="columns">
              <Card title="Recent events" actions={<a href="/console/timeline">Full timeline</a>}>
                <Stories max={5} />
              </Card>
              <Card title="Coordinators">
                <Loaded from={nodes}>{(found) => <Coordinators {...found} />}</Loaded>
              </Card>
            </div>
          </>
        )}
      </Loaded>
    </Page>
  );
}

/** The text can contain the id of a group, which a client has chosen. */
function Linked({ text, link }: { readonly text: string; readonly link: string | undefined }): VNode {
  return link === undefined ? (
    <Text value={text} />
  ) : (
    <a href={link}>
      <Text value={text} />
    </a>
  );
}

function Problems({ problems }: { readonly problems: readonly Problem[] }): VNode {
  return (
    <section class="problems" aria-label="Problems">
      {problems.map(({ severity, text, link }) => (
        <Notice key={text} tone={severity}>
          <strong>{severity === 'error' ? 'Error' : 'Warning'}</strong> <Linked text={text} link={link} />
        </Notice>
      ))}
    </section>
  );
}

function Summary({ overview, nodes }: { readonly overview: Overview; readonly nodes: Nodes | undefined }): VNode {
  const { brokers, controller, topics, internalTopics, partitions } = overview;
  const measured = nodes?.disks.filter(({ usedBytes }) => usedBytes !== null);
  return (
    <Stats>
      <Stat
        label="Brokers online"
        note={
          controller === null ? <Badge tone="error">no controller</Badge> : `Broker ${controller} is the controller`
        }
      >
        {brokers.filter(({ state }) => state !== 'away').length} <small>of {brokers.length}</small>
      </Stat>
      <Stat label="Topics" note={`and ${internalTopics} internal`}>
        <a href="/console/topics">{numberText(topics - internalTopics)}</a>
      </Stat>
      <Stat label="Partitions" note={<HealthCounts counts={partitions} />}>
        {numberText(sum(Object.values(partitions)))}
      </Stat>
      <Stat
        label="Data"
        note={
          measured && measured.length < brokers.length
            ? `on ${measured.length} of ${brokers.length} brokers`
            : 'in all replicas'
        }
      >
        {bytesText(measured && sum(measured.map(({ usedBytes }) => usedBytes)))}
      </Stat>
      {overview.backup && <Backup {...overview.backup} />}
    </Stats>
  );
}

function Backup({ state, intervalMs, ageMs }: BackupSummary): VNode {
  const tone = state === 'disabled' ? 'neutral' : 'warning';
  return (
    <Stat
      label="Last complete backup"
      note={state === 'active' ? `every ${durationText(intervalMs)}` : <Badge tone={tone}>{state}</Badge>}
    >
      {ageMs === null ? 'none' : durationText(ageMs)} {ageMs !== null && <small>ago</small>}
    </Stat>
  );
}

function Coordinators({ coordinators }: Nodes): VNode {
  return (
    <Table
      label="Coordinators"
      rows={coordinators}
      columns={[
        { title: 'Address', cell: ({ address }) => address },
        {
          title: 'Role',
          cell: ({ role }) => (
            <Badge tone={role === null ? 'warning' : role === 'leader' ? 'info' : 'neutral'}>
              {role ?? 'not responding'}
            </Badge>
          ),
        },
      ]}
    />
  );
}
