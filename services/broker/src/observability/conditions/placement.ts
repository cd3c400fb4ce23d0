import { groupBy } from '@naru/runtime';
import { isMoving, targetOf } from '../../controller/core/reassignment.ts';
import { obstacleOf, type TrackedMove, trackMoves } from '../../controller/core/rebalance-status.ts';
import type { MetadataImage, PartitionImage, TopicImage } from '../../metadata/metadata-image.ts';
import { noLeader } from '../../metadata/partition-state.ts';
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
  return shown(partitions.map(({ topic, partition }) => `${topic.name}-${partition}`));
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
  return found.length === 0 ? undefined : `replicas of ${namesOf(found)} are not in sync`;
}

/** Uses the rule of the SDK's planner, so that `naru rebalance` repairs exactly these partitions. */
export function crowdedRacks(metadata: MetadataImage): string | undefined {
  const { brokers, rebalance } = metadata;
  const places = new Map(
    [...brokers].flatMap(([id, { rack }]) => (rack ? [[id, { rack, zone: rack.split('/')[0] }] as const] : [])),
  );
  if (places.size === 0) return undefined;
  const targets = [...brokers.keys()].filter((id) => !rebalance?.drained.includes(id));
  // A shared rack weighs more than any number of replicas in the same zone.
  const crowding = (id: number, others: readonly number[]): number => {
    const own = places.get(id);
    const near = others.map((other) => places.get(other)).filter((place) => own && place?.zone === own.zone);
    return near.length + 1_000 * near.filter((place) => place?.rack === own?.rack).length;
  };
  const canSpread = (replicas: readonly number[]): boolean =>
    replicas.some((from) => {
      const others = replicas.filter((id) => id !== from);
      const now = crowding(from, others);
      return now > 0 && targets.some((to) => !replicas.includes(to) && crowding(to, others) < now);
    });
  const verdicts = new Map<string, boolean>();
  const found = partitionsWhere(metadata, ({ replicas, adding }) => {
    const current = replicas.filter((id) => !adding.includes(id)).sort();
    const key = current.join();
    if (!verdicts.has(key)) verdicts.set(key, canSpread(current));
    return verdicts.get(key) === true;
  });
  if (found.length === 0) return undefined;
  return `replicas of ${namesOf(found)} share a rack or zone, although another is available; naru rebalance spreads them`;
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
