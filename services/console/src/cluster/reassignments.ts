import { type CurrentMoves, isRebalancing } from '@naru/client';
import { groupBy } from '@naru/runtime';
import type { ApiRequest } from '../api-route.ts';
import type { PartitionMove, Reassignments } from '../api-types.ts';
import type { BrokerView, PartitionImage } from '../broker-view.ts';

const movesMax = 200;

export function movingPartitions({ cluster }: BrokerView): (PartitionImage & { topic: string; partition: number })[] {
  return [...cluster.topics.values()].flatMap(({ name: topic, partitions }) =>
    partitions.flatMap((image, partition) =>
      image.adding.length + image.removing.length === 0 ? [] : [{ ...image, topic, partition }],
    ),
  );
}

export async function reassignmentsOf(request: ApiRequest): Promise<Reassignments> {
  const { rebalancer } = request.access.admin;
  const [all, progress] = await Promise.all([rebalancer.currentMoves(), rebalancer.progress()]);
  const moves = rowsOf(all).filter(({ topic }) => request.view.cluster.topics.has(topic));
  const obstacles = all.obstacles.filter((text) => !progress?.obstacles.includes(text));
  const current = { total: moves.length, ...bytesOf(moves), moves: moves.slice(0, movesMax), obstacles };
  if (progress === undefined) return current;
  const { description, state, movesDone, movesTotal, remainingMs = null, drainedBrokers } = progress;
  const job = { description, state, movesDone, movesTotal, remainingMs, obstacles: progress.obstacles, drainedBrokers };
  if (!isRebalancing(progress)) return { ...current, job };
  const local = moves.filter(({ directories }) => directories !== undefined);
  const total = movesTotal - movesDone - progress.movesSkipped + local.length;
  return {
    ...current,
    job,
    total,
    ...bytesOf([...local, { copiedBytes: progress.bytesDone, totalBytes: progress.bytesTotal }]),
  };
}

function rowsOf({ moves, copies }: CurrentMoves): PartitionMove[] {
  const byPartition = groupBy(copies, ({ topic, partition, directories }) =>
    directories ? undefined : `${topic}-${partition}`,
  );
  return [
    ...moves.map(({ topic, partition, from, to }) => {
      const [adding, removing] = [to.filter((id) => !from.includes(id)), from.filter((id) => !to.includes(id))];
      return { topic, partition, adding, removing, ...bytesOf(byPartition.get(`${topic}-${partition}`) ?? []) };
    }),
    ...(byPartition.get(undefined) ?? []).map(({ brokerId, ...copy }) => ({
      ...copy,
      adding: [brokerId],
      removing: [brokerId],
    })),
  ];
}

type Bytes = Pick<PartitionMove, 'copiedBytes' | 'totalBytes'>;

function bytesOf(parts: readonly Bytes[]): Bytes {
  const sum = (field: keyof Bytes): number => parts.reduce((total, part) => total + part[field], 0);
  return { copiedBytes: sum('copiedBytes'), totalBytes: sum('totalBytes') };
}
