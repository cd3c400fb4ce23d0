import { impairmentsOfReplica, isFailed } from '../../metadata/impairments.ts';
import { logStatusOf } from '../../metadata/log-status.ts';
import { type MetadataImage, type PartitionImage, type TopicImage, topicById } from '../../metadata/metadata-image.ts';
import { noLeader } from '../../metadata/partition-state.ts';
import type { Move, MoveCounts, Rebalance } from '../../metadata/rebalance.ts';
import { replicaKey } from '../../metadata/znode-codecs.ts';
import { isMoving, targetOf } from './reassignment.ts';

/** A move of a rebalance, with its progress according to the assignment of its partition. */
export interface TrackedMove extends Move {
  readonly topic: TopicImage;
  readonly partition: number;
  readonly image: PartitionImage;
  readonly phase: 'queued' | 'active' | 'done';
}

/** Moves whose topic was deleted, or whose partition has other replicas than planned, are counted as skipped. */
export function trackMoves(
  metadata: MetadataImage,
  rebalance: Rebalance,
): { readonly moves: readonly TrackedMove[]; readonly counts: MoveCounts } {
  const moves: TrackedMove[] = [];
  const counts = { ...rebalance.settled };
  for (const [topicId, own] of rebalance.moves) {
    const topic = topicById(metadata, topicId);
    for (const [partition, move] of own) {
      const image = topic?.markedForDeletion ? undefined : topic?.partitions[partition];
      const phase = image && phaseOf(move, image);
      counts.movesTotal++;
      if (topic === undefined || image === undefined || phase === undefined) {
        counts.movesSkipped++;
        continue;
      }
      const { from, to, sizeBytes } = move;
      moves.push({ from, to, sizeBytes, topic, partition, image, phase });
      const bytes = sizeBytes * receiversOf(move).length;
      counts.bytesTotal += bytes;
      if (phase !== 'done') continue;
      counts.movesDone++;
      counts.bytesDone += bytes;
    }
  }
  return { moves, counts };
}

function phaseOf({ from, to }: Move, image: PartitionImage): TrackedMove['phase'] | undefined {
  if (isMoving(image)) return sameReplicas(targetOf(image), to) ? 'active' : undefined;
  if (sameReplicas(image.replicas, to)) return 'done';
  return sameReplicas(image.replicas, from) ? 'queued' : undefined;
}

export function sameReplicas(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((id, index) => id === b[index]);
}

/** The brokers that copy the partition. */
export function receiversOf({ from, to }: Move): readonly number[] {
  return to.filter((id) => !from.includes(id));
}

/** Explains why an unfinished move cannot proceed, or returns undefined if it can. */
export function obstacleOf({ brokers }: MetadataImage, move: TrackedMove): string | undefined {
  const { topic, partition, image, phase, to } = move;
  const receivers = receiversOf(move);
  const key = replicaKey(topic.id, partition);
  for (const id of receivers) {
    const broker = brokers.get(id);
    if (broker === undefined) return `Broker ${id} is offline and cannot receive replicas.`;
    if (
      logStatusOf(broker.damaged.get(key)) === 'offline' ||
      isFailed(impairmentsOfReplica(broker.impairments, key)?.disk)
    ) {
      return `A log directory of broker ${id} is full or has failed.`;
    }
  }
  if (image.state === undefined || image.state.leader === noLeader) return `${topic.name}-${partition} has no leader.`;
  if (phase !== 'active') return undefined;
  const { isr } = image.state;
  const lagging = to.filter((id) => !isr.some(({ brokerId }) => brokerId === id));
  if (lagging.length === 0 || lagging.some((id) => receivers.includes(id))) return undefined;
  return `Broker ${lagging[0]} is not in sync, so old replicas cannot be removed yet.`;
}
