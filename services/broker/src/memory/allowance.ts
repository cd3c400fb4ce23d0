import { heapShares } from '@naru/runtime';

/** A node that would have to hold the state that a client asks for. */
export interface Pressure {
  /** The share of its budget that is in use or reserved. */
  readonly share: number;
  readonly limitBytes: number;
  /** What would remain below `heapShares.full` after a failover. */
  readonly roomBytes: number;
}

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
export const marginShare = 0.03;
/** Within this share above `tight`, refusals spread from the largest client to all large ones. */
const spreadShare = 0.05;
const minimum = { roomPart: 1 / 64, bytesMax: 2 * 1_048_576 };

/** The size from which a client is large. It depends only on the node's budget, and so is the same after a restart. */
export function largeBytes({ roomBytes, limitBytes }: Pressure, isMetadata: boolean): number {
  if (isMetadata) return roomPart * (roomBytes - usageShare * limitBytes);
  return Math.min(roomPart * roomBytes, roomBytes - marginShare * limitBytes);
}

/** The size from which a large client is refused. The largest comes first, because its refusal may be enough. */
export function refusedBytes(share: number, largestBytes: number): number {
  if (share < heapShares.tight) return Number.POSITIVE_INFINITY;
  return (largestBytes / 2) * (1 - (share - heapShares.tight) / spreadShare);
}

/** What a client may always hold of each kind, so that one full node does not stop the whole cluster. */
export function minimumBytes(ownFreeBytes: number): number {
  return Math.min(minimum.roomPart * ownFreeBytes, minimum.bytesMax);
}
