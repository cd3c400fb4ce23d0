import type { CoordinatorSession, Zxid } from '@naru/coordinator-client';
import { isCoordinatorError } from '../metadata/coordinator-errors.ts';

/**
 * Detects metadata that lacks changes on which this broker has acted (row 80). A comparison of zxids is not enough,
 * because outdated coordinators pass any zxid as they accept new writes.
 *
 * The broker therefore writes a znode that no other node writes, and saves the zxid of that write, its *anchor*. A
 * history that contains this write also contains all earlier changes. A history that lacks it never gains it, because
 * the broker does not register there.
 */
function pathOf(brokerId: number): string {
  return `/cluster/anchor-${brokerId}`;
}

/** Returns the new anchor, or undefined if the write failed. */
export async function writeAnchor(session: CoordinatorSession, brokerId: number): Promise<Zxid | undefined> {
  const path = pathOf(brokerId);
  try {
    const kind = (await session.exists(path)) === undefined ? 'create' : 'set-data';
    return (await session.write([{ kind, path, data: new Uint8Array() }])).zxid;
  } catch (error) {
    if (!isCoordinatorError(error)) throw error;
    return undefined;
  }
}

/** Throws `CoordinatorError`. */
export async function hasAnchor(session: CoordinatorSession, brokerId: number, anchor: Zxid): Promise<boolean> {
  return ((await session.exists(pathOf(brokerId)))?.mzxid ?? 0) >= anchor;
}
