// What a listing of the points shows: which of them have expired, and whether another cluster writes to the store.
import type { BackupState } from '../../metadata/backup-state.ts';
import type { ListedPoint } from './keys.ts';

/** The named point and its ancestors, newest first, as far as the listing has them. */
export function ancestryOf(points: readonly ListedPoint[], name: string | undefined): ListedPoint[] {
  const byHash = new Map<string | undefined, ListedPoint>(points.map((point) => [point.hash, point]));
  const ancestry: ListedPoint[] = [];
  let next = points.find((point) => point.name === name);
  while (next !== undefined && byHash.delete(next.hash)) {
    ancestry.push(next);
    next = byHash.get(next.parentHash);
  }
  return ancestry;
}

/**
 * The oldest point that must be kept. Every later point descends from it, so an object of an earlier round is needed
 * only if the horizon names it. Points are counted, so neither a wrong clock nor a stalled backup expires anything.
 */
export function horizonOf(points: readonly ListedPoint[], state: BackupState): ListedPoint | undefined {
  return ancestryOf(points, state.point).filter(({ kind }) => kind === 'scheduled')[state.retainedPoints - 1];
}

/** The latest new point that this cluster has not written. */
export function foreignPointOf(points: readonly ListedPoint[], state: BackupState): ListedPoint | undefined {
  return points.findLast(({ round, hash }) => round > state.listedRound && !state.written.includes(hash));
}
