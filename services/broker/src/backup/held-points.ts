import { decodeBackupState } from '../metadata/backup-state.ts';
import { paths } from '../metadata/znode-paths.ts';
import type { BackupStore } from './core/backup-store.ts';
import { unlessUnusable } from './core/document.ts';
import type { ListedPoint } from './core/keys.ts';
import { ancestryOf } from './core/lineage.ts';

/**
 * The names of the points that may have the only copy of another cluster's records when this one takes over the store.
 * For each other history, they are its last readable point, its last complete one, and those that it has held itself.
 */
export async function pointsToHold(
  store: BackupStore,
  points: readonly ListedPoint[],
  isOwn: (point: ListedPoint) => boolean,
): Promise<string[]> {
  const parents = new Set(points.map(({ parentHash }) => parentHash));
  const held: string[] = [];
  for (const last of points.filter((point) => !parents.has(point.hash) && !isOwn(point))) {
    const heldBefore = held.length;
    for (const { name, kind } of ancestryOf(points, last.name)) {
      if (kind === 'partial' && held.length > heldBefore) continue;
      const point = await store.loadPoint(name).catch(unlessUnusable);
      if (point === undefined) continue;
      const znode = point.tree.find(({ path }) => path === paths.backup);
      held.push(name, ...((znode && decodeBackupState(znode.path, znode.data).held) ?? []));
      if (kind !== 'partial') break;
    }
  }
  return held;
}
