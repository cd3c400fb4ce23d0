import { heapShares } from '@naru/runtime';
import type { Owner, Owners } from './owners.ts';
import { isMetadata, type StateKind, sumOf } from './sizes.ts';

/** A node that would have to hold the state that a client asks for. */
interface Pressure {
  /** The share of its budget that is in use or reserved. */
  readonly share: number;
  readonly limitBytes: number;
  /** What would remain below `heapShares.full` after a failover. */
  readonly roomBytes: number;
}

/** The state that a request would create. */
export interface Growth {
  /** The topic, group or transactional id. */
  readonly resource: string;
  /** A negative size is state of the client that the request frees. */
  readonly bytes: Partial<Record<StateKind, number>>;
  /** Only the replicas of this partition can come to hold the state. Without it, any broker can. */
  readonly partition?: { readonly topic: string; readonly index: number };
  /** Another broker had this state until it failed, so the state may use the reserve. */
  readonly isTakenOver?: boolean;
}

export interface Neighbour extends Pressure {
  readonly name: string;
  mayHold(growth: Growth): boolean;
}

/** What the other nodes of the cluster mean for this budget. */
export interface Neighbours {
  /** The most state that this broker would take over if one other broker failed. */
  readonly failoverBytes: number;
  /** The other brokers that are filling. What clients create here may be replicated to them, or move to them. */
  readonly brokers: readonly Neighbour[];
  /** The name of a coordinator that has no room for more metadata. */
  readonly fullCoordinator?: string | undefined;
}

/** What the broker that is asked knows of itself and of the cluster. */
export interface Situation extends Pressure {
  /** What remains below `heapShares.full`, without any reserve. */
  readonly freeBytes: number;
  /** What the existing partitions will add when all have records and a round runs. */
  readonly latentBytes: number;
  readonly owners: Pick<Owners, 'largestBytes' | 'largestMetadataBytes'>;
  readonly neighbours: Neighbours;
  readonly coordinators: { readonly fullest: { readonly name?: string; readonly share: number } };
}

export const thisBroker = 'this broker';
/**
 * A client may hold this part of the room that it leaves. A broker forgets its clients when it restarts, so a larger
 * part would let one client take the whole room within a few restarts.
 */
const roomPart = 1 / 5;
/** Metadata leaves this share of the budget to the producers and groups that use it. */
export const usageShare = 0.05;
/**
 * A dozen clients with their parts would take nearly the whole room. They leave this share, by which the measured heap
 * varies, so that the broker can still load its groups after a restart.
 */
const marginShare = 0.03;
/** Within this share above `tight`, refusals spread from the largest client to all large ones. */
const spreadShare = 0.05;
/** What a client may always hold of each kind, so that one full node does not stop the whole cluster. */
const minimum = { roomPart: 1 / 64, bytesMax: 2 * 1_048_576 };

/** Names the node that has no room for one of the `kinds` of a growth. The first case that applies decides. */
export function shortageOf(
  { limitBytes, share, freeBytes, latentBytes, roomBytes, owners, neighbours, coordinators }: Situation,
  owner: Pick<Owner, 'held' | 'bytes' | 'metadataBytes'>,
  growth: Growth,
  kinds: readonly StateKind[],
): { readonly kind: StateKind; readonly node: string } | undefined {
  const sizeOf = (kind: StateKind): number => growth.bytes[kind] ?? 0;
  const addedBytes = sumOf(Object.keys(growth.bytes) as StateKind[], sizeOf);
  const leaves = (part: number): boolean => freeBytes - addedBytes >= part * limitBytes;
  const growing = kinds.filter((each) => sizeOf(each) > 0);
  const [metadata, coordinator] = [growing.find(isMetadata), coordinators.fullest];

  // Refused to every client.
  if (sizeOf('partitions') !== 0 && !leaves(usageShare)) return { kind: 'partitions', node: thisBroker };
  if (metadata && coordinator.share >= heapShares.full) return { kind: metadata, node: coordinator.name as string };

  // Admitted for every client.
  const bytesMin = Math.min(minimum.roomPart * freeBytes, minimum.bytesMax);
  const kind = growing.find((each) => (owner.held[each] ?? 0) + sizeOf(each) > bytesMin);
  if (kind === undefined || (growth.isTakenOver && leaves(marginShare))) return undefined;

  // Refused to large clients. An application that has created its own topics must still be able to use them.
  const heldBytes = addedBytes + (isMetadata(kind) ? owner.metadataBytes : owner.bytes - owner.metadataBytes);
  const exceedsBroker = (node: Pressure): boolean =>
    heldBytes > largeBytes(node, isMetadata(kind)) &&
    owner.bytes + addedBytes >= refusedBytes(node.share, owners.largestBytes);
  const exceedsCoordinator = (usedShare: number): boolean =>
    isMetadata(kind) && heldBytes >= refusedBytes(usedShare, owners.largestMetadataBytes);
  const afterwards = { limitBytes, share: share + addedBytes / limitBytes, roomBytes: roomBytes - addedBytes };
  // Records cannot be refused later, and must not take the room of the backup.
  const keptShare = heldBytes > largeBytes(afterwards, true) ? usageShare : 0;
  if (kind === 'partitions' && latentBytes > 0 && !leaves(keptShare + latentBytes / limitBytes))
    return { kind, node: thisBroker };
  const node =
    (exceedsBroker(afterwards) && thisBroker) ||
    neighbours.brokers.find((each) => exceedsBroker(each) && each.mayHold(growth))?.name ||
    (exceedsCoordinator(coordinator.share) && coordinator.name) ||
    (exceedsCoordinator(heapShares.tight) && neighbours.fullCoordinator);
  return node ? { kind, node } : undefined;
}

/** The size from which a client is large. It depends only on the node's budget, and so is the same after a restart. */
function largeBytes({ roomBytes, limitBytes }: Pressure, addsMetadata: boolean): number {
  if (addsMetadata) return roomPart * (roomBytes - usageShare * limitBytes);
  return Math.min(roomPart * roomBytes, roomBytes - marginShare * limitBytes);
}

/** The size from which a large client is refused. The largest comes first, because its refusal may be enough. */
function refusedBytes(share: number, largestBytes: number): number {
  if (share < heapShares.tight) return Number.POSITIVE_INFINITY;
  return (largestBytes / 2) * (1 - (share - heapShares.tight) / spreadShare);
}
