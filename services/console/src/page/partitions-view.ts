import type { PartitionDetail, PartitionExtent, TopicDetail } from '../api-types.ts';
import { get } from './api.ts';
import { h, render } from './dom.ts';
import { bytesText, numberText } from './format.ts';
import { healthSentence } from './health.ts';
import { type Column, table } from './table.ts';
import { keepFresh, type View } from './view.ts';

/** With more brokers, the labels do not fit side by side. */
const spelledBrokersMax = 7;

/** Shows the leader and followers of each partition as a grid. */
export function partitionsView(view: View, name: string): void {
  const path = `topics/${encodeURIComponent(name)}`;
  let detail: TopicDetail | undefined;
  let extents: ReadonlyMap<number, PartitionExtent> = new Map();
  const show = (): void => {
    if (detail !== undefined) render(view.place, ...partitionPage(detail, extents));
  };
  keepFresh(
    view,
    (signal) => get<TopicDetail>(path, {}, signal),
    (response) => {
      detail = response;
      show();
      void get<readonly PartitionExtent[]>(`${path}/extents`, {}, view.signal).then(
        (found) => {
          extents = new Map(found.map((extent) => [extent.partition, extent]));
          show();
        },
        () => {},
      );
    },
  );
}

function partitionPage(topic: TopicDetail, extents: ReadonlyMap<number, PartitionExtent>): HTMLElement[] {
  const { brokers, counts, minInsyncReplicas, partitions, total, isBeingDeleted } = topic;
  const columns: Column[] = [
    { title: 'Partition', isNumber: true },
    ...brokers.map(({ id, isRunning }) => ({ title: `Broker ${id}${isRunning ? '' : ' (offline)'}` })),
    { title: 'First offset', isNumber: true },
    { title: 'End offset', isNumber: true },
    { title: 'Size', isNumber: true, hint: 'Size on the disk of the leader' },
  ];
  const rows = partitions.map((partition) => {
    const extent = extents.get(partition.partition);
    return {
      key: String(partition.partition),
      cells: [
        String(partition.partition),
        ...brokers.map((broker) => replicaOn(broker, partition)),
        numberText(extent?.firstOffset),
        numberText(extent?.endOffset),
        bytesText(extent?.sizeBytes),
      ],
    };
  });
  const width = brokers.length > spelledBrokersMax ? 'picture narrow' : 'picture';
  return [
    h(
      'p',
      {},
      isBeingDeleted ? 'This topic is being deleted. ' : '',
      healthSentence(counts),
      ' ',
      neededText(minInsyncReplicas),
    ),
    h('div', { class: width }, table('Partitions and their replicas', columns, rows)),
    h('p', {}, partitions.length < total && `The first ${partitions.length} of ${total} partitions.`),
  ];
}

function neededText(minInsyncReplicas: number): string {
  return minInsyncReplicas === 1
    ? 'Writes require one in-sync replica.'
    : `Writes with acks=all require ${minInsyncReplicas} in-sync replicas.`;
}

function replicaOn(broker: TopicDetail['brokers'][number], partition: PartitionDetail): HTMLElement | null {
  const { leader, replicas, isr, adding, removing } = partition;
  const { id, isRunning } = broker;
  if (!replicas.includes(id)) return null;
  const replica = (state: string, text: string): HTMLElement =>
    h('span', { class: `replica ${state}`, title: text }, text);
  if (leader === id) return replica('leads', 'leader');
  if (isr.includes(id)) return replica('follows', removing.includes(id) ? 'leaving' : 'in sync');
  if (!isRunning) return replica('away', 'offline');
  return replica('behind', adding.includes(id) ? 'joining' : 'lagging');
}
