import type { MetadataImage, PartitionImage } from '../metadata/metadata-image.ts';
import { brokersText, type PartitionNote, waitsFor } from './partition-notes.ts';

/** A partition that a broker in maintenance mode still leads. */
export interface Leadership extends PartitionNote {
  /**
   * - `moving`: another broker can take over soon.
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
      found.push({ name: `${topic.name}-${index}`, ...outlook(image, brokerId, partition) });
    }
  }
  return found;
}

function outlook(
  image: MetadataImage,
  brokerId: number,
  { replicas, state }: PartitionImage,
): Pick<Leadership, 'kind' | 'text'> {
  const others = replicas.filter((id) => id !== brokerId);
  if (others.length === 0) return { kind: 'alone', text: 'there is no other replica' };
  const running = others.filter((id) => image.brokers.get(id)?.stopping === false);
  if (running.length === 0) return { kind: 'waiting', text: waitsFor(image, others) };
  const willing = running.filter((id) => !image.brokers.get(id)?.inMaintenance);
  if (willing.length === 0) return { kind: 'waiting', text: `${brokersText(running)} cannot lead in maintenance mode` };
  const isInSync = (id: number): boolean => {
    const epoch = image.brokers.get(id)?.epoch;
    return state?.isr.some((member) => member.brokerId === id && member.brokerEpoch === epoch) ?? false;
  };
  if (!willing.some(isInSync)) return { kind: 'moving', text: waitsFor(image, willing) };
  // Controllers of release 0.1.0 do not support maintenance mode.
  return { kind: 'moving', text: `waiting for the controller, broker ${image.controllerId}` };
}
