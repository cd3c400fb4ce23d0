// What a listing of the points shows: which of them have expired, and whether another cluster writes to the store.
import { groupBy } from '@naru/runtime';
import type { BackupState } from '../metadata/backup-state.ts';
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

export interface ExpiryPlan {
  /**
   * The oldest retained point. Points are counted, so neither a wrong clock nor a stalled backup expires anything. Only
   * its descendants and the held points stay, so an object of an earlier round is needed only if it or they name it.
   */
  readonly horizon: ListedPoint | undefined;
  readonly held: readonly ListedPoint[];
  /** The points of branches that begin before the horizon. They go first, because they share its ancestors' objects. */
  readonly strays: readonly ListedPoint[];
  /** In this order. An object of such a point is still needed only if a neighbour or a held point names it. */
  readonly expired: readonly { readonly point: ListedPoint; readonly neighbours: readonly ListedPoint[] }[];
}

/** `state.round` must have ended. */
export function planExpiry(listed: readonly ListedPoint[], state: BackupState): ExpiryPlan {
  const points = listed.filter(({ round }) => round <= state.round);
  const ancestry = ancestryOf(points, state.point).reverse();
  const horizon = ancestry.filter(({ kind }) => kind === 'scheduled').at(-state.retainedPoints);
  const held = listed.filter(({ name }) => state.held?.includes(name));
  const children = groupBy(points, ({ parentHash }) => parentHash);
  const retained = new Set(horizon === undefined ? points : [horizon]);
  for (const { hash } of retained) for (const child of children.get(hash) ?? []) retained.add(child);
  const lasting = new Set([...ancestry, ...held]);
  const others = points.filter((point) => !lasting.has(point));
  const expired = ancestry.flatMap((point, index) =>
    retained.has(point) || held.includes(point) ? [] : { point, neighbours: ancestry.slice(index + 1, index + 2) },
  );
  const strays = others.filter((point) => !retained.has(point));
  // A partial point of this cluster also goes when a later attempt has taken its place.
  for (const point of ancestry.length > 0 || state.point === undefined ? others : []) {
    if (point.kind !== 'partial' || !state.written.includes(point.hash) || children.has(point.hash)) continue;
    const parent = ancestry.filter(({ hash }) => hash === point.parentHash);
    const siblings = children.get(point.parentHash)?.filter((each) => each !== point && retained.has(each)) ?? [];
    const isReplaced = siblings.some(({ round }) => round > point.round);
    if (isReplaced && (parent.length > 0 || point.parentHash === undefined) && retained.delete(point))
      expired.push({ point, neighbours: [...parent, ...siblings] });
  }
  return { horizon, held, strays, expired };
}

/** The retained point whose parent is lost. Expiry is not the cause while an earlier point of this term is listed. */
export function orphanOf(points: readonly ListedPoint[], state: BackupState): ListedPoint | undefined {
  const { held = [], checkRound = state.round } = state;
  const first = ancestryOf(points, state.point).at(-1);
  if (first?.parentHash === undefined) return undefined;
  const isEarlier = ({ round, name }: ListedPoint): boolean =>
    checkRound < round && round < first.round && !held.includes(name);
  return points.some(isEarlier) ? first : undefined;
}

/** The latest new point that this cluster has not written. */
export function foreignPointOf(points: readonly ListedPoint[], state: BackupState): ListedPoint | undefined {
  return points.findLast(({ round, hash }) => round > state.listedRound && !state.written.includes(hash));
}
