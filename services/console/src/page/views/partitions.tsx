import type { VNode } from 'preact';
import type { PartitionDetail, PartitionExtent, TopicDetail } from '../../api-types.ts';
import { bytesText, numberText, plural, sum } from '../format.ts';
import { Card, numberColumn, Pager, Stat, Stats, Table } from '../ui/index.ts';
import { useApi } from '../use-api.ts';
import { HistoryCharts } from './charts.tsx';
import { HealthBadge, healths } from './health.tsx';

/** The number of partitions in one response. */
const pageSize = 1_000;

/** With more brokers, a column for each does not fit. */
const brokerColumnsMax = 6;

export function Partitions({ topic, path }: { readonly topic: TopicDetail; readonly path: string }): VNode {
  const { brokers, partitions, total } = topic;
  const extents = useApi<readonly PartitionExtent[]>(`${path}/extents`).data;
  const byPartition = new Map(extents?.map((extent) => [extent.partition, extent]));
  const replicaColumns =
    brokers.length > brokerColumnsMax
      ? [
          {
            title: 'Replicas',
            cell: (row: PartitionDetail) => brokers.map((broker) => replicaOn(broker, row, `${broker.id}: `)),
          },
        ]
      : brokers.map((broker) => ({
          title: `Broker ${broker.id}`,
          cell: (row: PartitionDetail) => replicaOn(broker, row),
        }));
  return (
    <>
      <Summary topic={topic} extents={extents} />
      <HistoryCharts path={`${path}/history`} />
      <Card>
        <Table<PartitionDetail>
          label="Partitions and their replicas"
          rows={partitions}
          rowKey={({ partition }) => partition}
          columns={[
            {
              title: 'Partition',
              sort: ({ partition }) => partition,
              cell: ({ partition }) => (
                <>
                  <span class="narrow">Partition </span>
                  {partition}
                </>
              ),
            },
            {
              title: 'State',
              sort: ({ health }) => healths.indexOf(health),
              cell: ({ health }) => <HealthBadge health={health} />,
            },
            ...replicaColumns,
            numberColumn('First offset', ({ partition }) => byPartition.get(partition)?.firstOffset),
            numberColumn('End offset', ({ partition }) => byPartition.get(partition)?.endOffset),
            numberColumn('Size', ({ partition }) => byPartition.get(partition)?.sizeBytes, bytesText),
          ]}
        />
        <Pager total={total} size={pageSize} />
      </Card>
    </>
  );
}

function Summary({
  topic,
  extents,
}: {
  readonly topic: TopicDetail;
  readonly extents: readonly PartitionExtent[] | undefined;
}): VNode {
  const { brokers, partitions, total, minInsyncReplicas } = topic;
  // A sum over some of the partitions would look like a loss of data.
  const totalOf = (field: keyof PartitionExtent): number | undefined =>
    extents?.length === total && extents.every((extent) => extent[field] !== null)
      ? sum(extents.map((extent) => extent[field]))
      : undefined;
  const [start, end] = [totalOf('firstOffset'), totalOf('endOffset')];
  const [first] = partitions;
  return (
    <Stats>
      <Stat label="Partitions" note={`on ${plural(brokers.length, 'broker')}`}>
        {numberText(total)}
      </Stat>
      <Stat label="Replication factor" note={`acks=all requires ${minInsyncReplicas} in sync`}>
        {numberText(first && first.replicas.length - first.adding.length)}
      </Stat>
      <Stat label="Records" note="estimated from offsets">
        {numberText(start === undefined || end === undefined ? null : end - start)}
      </Stat>
      <Stat label="Size of the leaders" note="without followers">
        {bytesText(totalOf('sizeBytes'))}
      </Stat>
    </Stats>
  );
}

function replicaOn(
  { id, isRunning }: TopicDetail['brokers'][number],
  partition: PartitionDetail,
  prefix = '',
): VNode | null {
  const { leader, replicas, isr, adding, removing } = partition;
  if (!replicas.includes(id)) return null;
  const replica = (look: string, text: string): VNode => <span class={`replica ${look}`}>{prefix + text}</span>;
  if (!isRunning) return replica('error', 'offline');
  if (leader === null) return replica('error', 'unavailable');
  if (leader === id) return replica('leads', 'leader');
  if (isr.includes(id)) return replica('info', removing.includes(id) ? 'leaving' : 'in sync');
  return adding.includes(id) ? replica('neutral', 'joining') : replica('warning', 'lagging');
}
