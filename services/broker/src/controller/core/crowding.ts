import { hostsOf } from '../../metadata/hosts.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';

/** A broker that can be assigned replicas. It shares an unknown host or rack with no other broker. */
export interface PlacedBroker {
  readonly id: number;
  readonly hostId?: string | undefined;
  readonly rack: string | undefined;
}

export function placedBrokers({ brokers }: MetadataImage): readonly PlacedBroker[] {
  const hosts = hostsOf(brokers);
  return [...brokers.values()].map(({ id, rack }) => ({ id, hostId: hosts.get(id), rack: rack || undefined }));
}

/**
 * How many of `others` would fail together with `broker`. A shared host weighs more than any number of replicas in the
 * same rack, and a shared rack more than any number in the same zone. The SDK's planner has the same rule.
 */
export function crowding({ hostId, rack }: PlacedBroker, others: readonly PlacedBroker[]): number {
  let sum = 0;
  for (const other of others) {
    if (hostId !== undefined && hostId === other.hostId) sum += 1_000_000;
    if (rack === undefined || other.rack === undefined) continue;
    if (rack === other.rack) sum += 1_000;
    if (zoneOf(rack) === zoneOf(other.rack)) sum += 1;
  }
  return sum;
}

/** In a rack such as `zone-a/rack-7`, the text before the first slash is the zone. Any other rack is its own zone. */
export function zoneOf(rack: string): string {
  const end = rack.indexOf('/');
  return end < 0 ? rack : rack.slice(0, end);
}
