import type { VNode } from 'preact';
import type { BrokerDisk, BrokerSummary, DataDirectory, Nodes, Overview } from '../../api-types.ts';
import { bytesText, durationText, numberText } from '../format.ts';
import { usePath } from '../router.ts';
import {
  Badge,
  Card,
  Empty,
  Loaded,
  Notice,
  numberColumn,
  Page,
  Progress,
  Stat,
  Stats,
  Table,
  Tabs,
  TopicLink,
} from '../ui/index.ts';
import { useApi, useMay } from '../use-api.ts';
import { HistoryCharts } from './charts.tsx';
import { Drain } from './rebalance.tsx';
import { Settings } from './settings.tsx';

type Space = Pick<BrokerDisk, 'freeBytes' | 'totalBytes'>;

const isNearlyFull = ({ freeBytes, totalBytes }: Space): boolean =>
  freeBytes !== null && freeBytes < 0.15 * (totalBytes ?? 0);

export function Brokers(): VNode {
  const [, id] = usePath();
  return id ? <Broker id={id} /> : <BrokerList />;
}

function BrokerList(): VNode {
  const overview = useApi<Overview>('overview');
  const nodes = useApi<Nodes>(overview.data ? 'nodes' : null);
  return (
    <Page title="Brokers">
      <Card>
        <Loaded from={overview}>{(data) => <BrokerTable overview={data} nodes={nodes.data} />}</Loaded>
      </Card>
    </Page>
  );
}

export function BrokerTable({
  overview,
  nodes,
}: {
  readonly overview: Overview;
  readonly nodes: Nodes | undefined;
}): VNode {
  const { brokers, controller } = overview;
  const rows = brokers.map((broker) => ({ ...broker, disk: nodes?.disks.find(({ id }) => id === broker.id) }));
  return (
    <Table<(typeof rows)[number]>
      label="Brokers"
      rows={rows}
      rowKey={({ id }) => id}
      columns={[
        {
          title: 'Broker',
          sort: ({ id }) => id,
          cell: ({ id }) => <a href={`/console/brokers/${id}`}>Broker&nbsp;{id}</a>,
        },
        { title: 'State', cell: (broker) => <State {...broker} controller={controller} /> },
        { title: 'Address', cell: ({ addresses }) => addresses[0]?.replace(/^\S+ /, '') ?? '–' },
        brokers.some(({ rack }) => rack) && { title: 'Rack', cell: ({ rack }) => rack ?? '–' },
        numberColumn('Leaders', ({ leads }) => leads),
        numberColumn('Replicas', ({ replicas }) => replicas),
        {
          title: 'Out of sync',
          isNumber: true,
          cell: ({ behind }) => (behind > 0 ? <Badge tone="warning">{numberText(behind)}</Badge> : 0),
        },
        numberColumn('Data', ({ disk }) => disk?.usedBytes, bytesText),
        { title: 'Disk', cell: ({ disk }) => (disk ? <FreeSpace {...disk} /> : '–') },
      ]}
    />
  );
}

function State({ id, state, awaySinceMs, controller }: BrokerSummary & Pick<Overview, 'controller'>): VNode {
  const since = awaySinceMs === null ? '' : ` for ${durationText(Date.now() - awaySinceMs)}`;
  if (state === 'away') return <Badge tone="error">offline{since}</Badge>;
  return (
    <>
      <Badge tone={state === 'running' ? 'good' : 'warning'}>{state}</Badge>{' '}
      {id === controller && <Badge tone="info">controller</Badge>}
    </>
  );
}

function FreeSpace(space: Space): VNode {
  const { freeBytes, totalBytes } = space;
  if (freeBytes === null || !totalBytes) return <span>–</span>;
  return (
    <span class="meter">
      <Progress
        label="Used space"
        value={totalBytes - freeBytes}
        max={totalBytes}
        tone={isNearlyFull(space) ? 'warning' : 'info'}
      />
      {bytesText(freeBytes)} free
    </span>
  );
}

function Broker({ id }: { readonly id: string }): VNode {
  const [, , tab] = usePath();
  const may = useMay();
  const overview = useApi<Overview>('overview');
  const broker = overview.data?.brokers.find((each) => String(each.id) === id);
  const base = `/console/brokers/${encodeURIComponent(id)}`;
  return (
    <Page
      title={`Broker ${id}`}
      parent={['Brokers', '/console/brokers']}
      status={broker && <State {...broker} controller={overview.data?.controller ?? null} />}
      actions={broker && may('alter') && <Drain broker={broker.id} />}
    >
      <Tabs
        current={tab ? `${base}/${tab}` : base}
        tabs={[['Overview', base], may('describe-configs') && ['Settings', `${base}/settings`]]}
      />
      <Loaded from={overview}>
        {() => {
          if (broker === undefined) return <Notice tone="error">{`There is no broker ${id}.`}</Notice>;
          return tab === 'settings' ? <Settings path={`broker-settings?id=${id}`} /> : <BrokerOverview {...broker} />;
        }}
      </Loaded>
    </Page>
  );
}

function BrokerOverview({ id, state, leads, replicas, behind, rack, addresses }: BrokerSummary): VNode {
  const directories = useApi<readonly DataDirectory[]>(state === 'away' ? null : `brokers/${id}/directories`);
  return (
    <>
      <Stats>
        <Stat label="Leaders">{numberText(leads)}</Stat>
        <Stat label="Replicas" note={behind > 0 && <Badge tone="warning">{numberText(behind)} out of sync</Badge>}>
          {numberText(replicas)}
        </Stat>
        <Stat label="Rack">{rack ?? '–'}</Stat>
        <Stat label="Listeners" note={addresses.map((address) => <span key={address}>{address}</span>)}>
          {addresses.length}
        </Stat>
      </Stats>
      {directories.data?.map(
        ({ path, error }) =>
          error !== null && <Notice key={path} tone="error">{`${path} is offline: ${error}`}</Notice>,
      )}
      <HistoryCharts path={`history?broker=${id}`} />
      {state === 'away' ? (
        <Empty>The directories of an offline broker are unknown.</Empty>
      ) : (
        <Loaded from={directories}>{(rows) => <Directories rows={rows} />}</Loaded>
      )}
    </>
  );
}

function Directories({ rows }: { readonly rows: readonly DataDirectory[] }): VNode {
  const replicas = rows.flatMap(({ path, largest }) => largest.map((replica) => ({ ...replica, path })));
  return (
    <>
      <Card title="Data directories">
        <Table<DataDirectory>
          label="Data directories"
          rows={rows}
          columns={[
            { title: 'Directory', cell: ({ path }) => path },
            {
              title: 'State',
              cell: ({ error }) =>
                error === null ? <Badge tone="good">online</Badge> : <Badge tone="error">offline</Badge>,
            },
            numberColumn('Replicas', (row) => (row.error === null ? row.replicas : null)),
            numberColumn('Data', (row) => (row.error === null ? row.usedBytes : null), bytesText),
            { title: 'Disk', cell: (row) => <FreeSpace {...row} /> },
          ]}
        />
      </Card>
      <Card title="Largest replicas">
        <Table
          label="Largest replicas"
          rows={replicas.sort((a, b) => b.sizeBytes - a.sizeBytes).slice(0, 10)}
          empty="The broker has no replicas."
          columns={[
            { title: 'Topic', cell: ({ topic }) => <TopicLink name={topic} /> },
            rows.length > 1 && { title: 'Directory', cell: ({ path }) => path },
            { title: 'Partition', isNumber: true, cell: ({ partition }) => partition },
            { title: 'Size', isNumber: true, cell: ({ sizeBytes }) => bytesText(sizeBytes) },
          ]}
        />
      </Card>
    </>
  );
}
