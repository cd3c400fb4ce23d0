import { isAlive, type MetadataImage } from '../metadata/metadata-image.ts';
import { type ReplicaSet, replicaSetOf } from '../metadata/set-aside.ts';
import { faultsOf, standingOf } from '../metadata/standing.ts';
import { brokersText, type PartitionNote, waitsFor } from './partition-notes.ts';

/** A partition that a broker in maintenance mode still leads. */
export interface Leadership extends PartitionNote {
  /**
   * - `moving`: another broker can take over soon, or when its fault has ended.
   * - `waiting`: another replica exists, but its broker is offline or also in maintenance mode.
   * - `alone`: there is no other replica.
   */
  readonly kind: 'moving' | 'waiting' | 'alone';
}

export function leadershipsOf(image: MetadataImage, brokerId: number): readonly Leadership[] {
  const found: Leadership[] = [];
  for (const topic of image.topics.values()) {
    for (const [index, partition] of topic.partitions.entries()) {
      if (partition.state?.leader !== brokerId) continue;
      found.push({ name: `${topic.name}-${index}`, ...outlook(image, replicaSetOf(topic.id, index, partition)) });
    }
  }
  return found;
}

function outlook(image: MetadataImage, set: ReplicaSet): Pick<Leadership, 'kind' | 'text'> {
  const others = set.replicas.filter((id) => id !== set.leader);
  if (others.length === 0) return { kind: 'alone', text: 'there is no other replica' };
  const running = others.filter((id) => image.brokers.get(id)?.stopping === false);
  if (running.length === 0) return { kind: 'waiting', text: waitsFor(image, set, others) };
  const willing = running.filter((id) => !image.brokers.get(id)?.inMaintenance);
  if (willing.length === 0) return { kind: 'waiting', text: `${brokersText(running)} cannot lead in maintenance mode` };
  const { rank } = standingOf(image, set, set.leader);
  const better = willing.filter((id) => standingOf(image, set, id).rank < rank);
  const faults = better.length === 0 ? faultsOf(image, set, willing) : [];
  if (faults.length > 0) return { kind: 'moving', text: `no other broker can lead: ${faults.join('; ')}` };
  const isReady = set.isr.some((member) => better.includes(member.brokerId) && isAlive(image, member));
  if (better.length > 0 && !isReady) return { kind: 'moving', text: waitsFor(image, set, better) };
  return { kind: 'moving', text: `waiting for the controller, broker ${image.controllerId}` };
}
