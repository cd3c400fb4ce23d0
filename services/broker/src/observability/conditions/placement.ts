import { groupBy } from '@naru/runtime';
import { crowding, type PlacedBroker, placedBrokers } from '../../controller/core/crowding.ts';
import { isMoving, targetOf } from '../../controller/core/reassignment.ts';
import { obstacleOf, type TrackedMove, trackMoves } from '../../controller/core/rebalance-status.ts';
import type { MetadataImage, PartitionImage, TopicImage } from '../../metadata/metadata-image.ts';
import { noLeader } from '../../metadata/partition-state.ts';
import { replicaSetOf } from '../../metadata/set-aside.ts';
import { faultsOf } from '../../metadata/standing.ts';
import { isUnderReplicated } from '../metrics/partition-metrics.ts';
import { list, shown } from './condition-text.ts';

// These conditions follow from the metadata alone. The controller reports them for the whole cluster.

interface Located {
  readonly topic: TopicImage;
  readonly partition: number;
  readonly image: PartitionImage;
}

function partitionsWhere({ topics }: MetadataImage, holds: (image: PartitionImage) => boolean): Located[] {
  const found: Located[] = [];
  for (const topic of topics.values()) {
    if (topic.markedForDeletion) continue;
    for (const [partition, image] of topic.partitions.entries())
      if (holds(image)) found.push({ topic, partition, image });
  }
  return found;
}

function namesOf(partitions: readonly Located[]): string {
  return shown(partitions, ({ topic, partition }) => `${topic.name}-${partition}`);
}

export function offlineBrokers({ absences, brokers }: MetadataImage): string | undefined {
  const ids = [...absences].flatMap(([id, { unregistered }]) => (unregistered || brokers.has(id) ? [] : id));
  ids.sort((a, b) => a - b);
  return ids.length === 0 ? undefined : `${list('broker', ids)} ${ids.length === 1 ? 'is' : 'are'} offline`;
}

export function underReplicated(metadata: MetadataImage): string | undefined {
  const found = partitionsWhere(
    metadata,
    (image) => (image.state?.leader ?? noLeader) !== noLeader && isUnderReplicated(image),
  );
  if (found.length === 0) return undefined;
  // A fault concerns a whole broker or directory, so a sample finds it.
  const faults = found.slice(0, 1_000).flatMap(({ topic, partition, image }) => {
    const set = replicaSetOf(topic.id, partition, image);
    return faultsOf(
      metadata,
      set,
      set.replicas.filter((id) => !set.isr.some(({ brokerId }) => brokerId === id)),
    );
  });
  return [`replicas of ${namesOf(found)} are not in sync`, ...new Set(faults)].join('; ');
}

/** Uses the rule of the SDK's planner, so that `naru rebalance` repairs exactly these partitions. */
export function crowdedRacks(metadata: MetadataImage): string | undefined {
  const brokers = placedBrokers(metadata);
  const onHosts = crowded(
    metadata,
    brokers.map((broker) => ({ ...broker, rack: undefined })),
  );
  const [found, place] = onHosts.length > 0 ? [onHosts, 'host'] : [crowded(metadata, brokers), 'rack or zone'];
  if (found.length === 0) return undefined;
  return `replicas of ${namesOf(found)} share a ${place}, although another is available; naru rebalance spreads them`;
}

function crowded(metadata: MetadataImage, brokers: readonly PlacedBroker[]): readonly Located[] {
  const targets = brokers.filter(({ id }) => !metadata.rebalance?.drained.includes(id));
  const canSpread = (ids: readonly number[]): boolean =>
    brokers
      .filter(({ id }) => ids.includes(id))
      .some((from, _, replicas) => {
        const others = replicas.filter((other) => other !== from);
        const now = crowding(from, others);
        return now > 0 && targets.some((to) => !ids.includes(to.id) && crowding(to, others) < now);
      });
  if (
    !brokers.some(
      (one) =>
        crowding(
          one,
          brokers.filter((other) => other !== one),
        ) > 0,
    )
  )
    return [];
  const verdicts = new Map<string, boolean>();
  return partitionsWhere(metadata, ({ replicas, adding }) => {
    const current = adding.length === 0 ? replicas : replicas.filter((id) => !adding.includes(id));
    const key = current.join();
    if (!verdicts.has(key)) verdicts.set(key, canSpread(current));
    return verdicts.get(key) === true;
  });
}

/** Covers the reassignments of all tools, and the moves that a rebalance cannot start. */
export function blockedMoves(metadata: MetadataImage): string | undefined {
  const active = partitionsWhere(metadata, isMoving).map((located): TrackedMove => {
    const { replicas, adding } = located.image;
    const from = replicas.filter((id) => !adding.includes(id));
    return { ...located, from, to: targetOf(located.image), sizeBytes: 0, phase: 'active' };
  });
  const { rebalance } = metadata;
  const planned = rebalance?.state === 'running' ? trackMoves(metadata, rebalance).moves : [];
  const moves = [...active, ...planned.filter(({ phase }) => phase === 'queued')];
  const texts = [...groupBy(moves, (move) => obstacleOf(metadata, move))].flatMap(([obstacle, own]) =>
    obstacle === undefined ? [] : `${namesOf(own)} (${obstacle.replace(/\.$/, '')})`,
  );
  return texts.length === 0 ? undefined : `the reassignment of ${shown(texts)} cannot proceed`;
}
