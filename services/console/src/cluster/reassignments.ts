import { isRebalancing, type RebalanceProgress, UnsupportedVersionError } from '@naru/client';
import type { ApiRequest } from '../api-route.ts';
import type { Reassignments } from '../api-types.ts';
import type { BrokerView, PartitionImage } from '../broker-view.ts';
import { describeDirectories, replicaSizes } from './extents.ts';

const movesMax = 200;

export function movingPartitions({ cluster }: BrokerView): (PartitionImage & { topic: string; partition: number })[] {
  return [...cluster.topics.values()].flatMap(({ name: topic, partitions }) =>
    partitions.flatMap((image, partition) =>
      image.adding.length + image.removing.length === 0 ? [] : [{ ...image, topic, partition }],
    ),
  );
}

export async function reassignmentsOf(request: ApiRequest): Promise<Reassignments> {
  const moving = movingPartitions(request.view);
  const described = moving.length === 0 ? new Map() : await describeDirectories(request);
  const sizeOf = replicaSizes(described, new Set(moving.map(({ topic }) => topic)));
  const moves = moving.map(({ topic, partition, adding, removing, state }) => {
    const sizeBytes = sizeOf(state?.leader ?? -1, topic, partition) ?? 0;
    const copiedBytes = adding.reduce((sum, id) => sum + Math.min(sizeBytes, sizeOf(id, topic, partition) ?? 0), 0);
    return { topic, partition, adding, removing, copiedBytes, totalBytes: sizeBytes * adding.length };
  });
  const current = {
    total: moves.length,
    copiedBytes: moves.reduce((sum, { copiedBytes }) => sum + copiedBytes, 0),
    totalBytes: moves.reduce((sum, { totalBytes }) => sum + totalBytes, 0),
    moves: moves.slice(0, movesMax),
  };
  const progress = await progressOf(request);
  if (progress === undefined) return current;
  const { description, state, movesDone, movesTotal, remainingMs = null, obstacles, drainedBrokers } = progress;
  const job = { description, state, movesDone, movesTotal, remainingMs, obstacles, drainedBrokers };
  if (!isRebalancing(progress)) return { ...current, job };
  const total = movesTotal - movesDone - progress.movesSkipped;
  return { ...current, job, total, copiedBytes: progress.bytesDone, totalBytes: progress.bytesTotal };
}

/** A controller of an earlier release has no rebalances. */
export function progressOf({ access }: ApiRequest): Promise<RebalanceProgress | undefined> {
  return access.admin.rebalancer.progress().catch((error: unknown) => {
    if (error instanceof UnsupportedVersionError) return undefined;
    throw error;
  });
}
