import { forEachConcurrently } from '../log/concurrently.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import type { BackupStore } from './core/backup-store.ts';
import { BackupObjectError } from './core/document.ts';
import { type ListedPoint, objectKey, parseObjectKey, partitionsFolder, pointsFolder } from './core/keys.ts';
import { foreignPointOf, horizonOf } from './core/lineage.ts';
import { partitionKey } from './core/manifest.ts';
import type { Point, SavedPartition } from './core/point.ts';

/** Expiry lists every object, so it waits until this share of the retained points has expired. */
const expiredShare = 1 / 32;
const deletionsPerStep = 256;

/**
 * Deletes the points before the horizon, and the objects that only they name. It can run beside later rounds and on
 * two brokers at once, because no later point can name what it deletes. `checkOwner` throws if the backup is no longer
 * this cluster's to change. Returns the number of deleted objects.
 */
export async function expire(
  store: BackupStore,
  state: BackupState,
  points: readonly ListedPoint[],
  checkOwner: () => Promise<unknown>,
): Promise<number> {
  const horizon = horizonOf(points, state);
  if (horizon === undefined || foreignPointOf(points, state) !== undefined) return 0;
  const expired = points.filter(({ round }) => round < horizon.round);
  if (expired.length < state.retainedPoints * expiredShare) return 0;
  const kept = await store.loadPoint(horizon.name);
  let deleted = 0;
  const remove = async (keys: readonly string[]): Promise<void> => {
    await checkOwner();
    await forEachConcurrently(keys, (key) => store.delete(key));
    deleted += keys.length;
  };
  // The points go first, so that every listed point can be restored.
  await remove(expired.map(({ name }) => pointsFolder + name));
  const keys: string[] = [];
  for await (const key of unnamedObjects(store, kept)) {
    if (keys.push(key) === deletionsPerStep) await remove(keys.splice(0));
  }
  await remove(keys);
  return deleted;
}

/** The listing is ordered by partition, so only one manifest is in memory at a time. */
async function* unnamedObjects(store: BackupStore, horizon: Point): AsyncGenerator<string> {
  const partitions = new Map(horizon.partitions.map((saved) => [partitionKey(saved), saved]));
  let current: { readonly partition: string; readonly isNamed: (key: string) => boolean } | undefined;
  for await (const key of store.list(partitionsFolder)) {
    const object = parseObjectKey(key);
    if (object === undefined || object.round >= horizon.round) continue;
    const { partition } = object;
    if (current?.partition !== partition)
      current = { partition, isNamed: await namesOf(store, partitions.get(partition)) };
    if (!current.isNamed(key)) yield key;
  }
}

async function namesOf(store: BackupStore, saved: SavedPartition | undefined): Promise<(key: string) => boolean> {
  if (saved?.manifest === undefined) return () => false;
  try {
    const { objects } = await store.loadManifest(saved, saved.manifest);
    const keys = new Set(objects.map((object) => objectKey(saved, object, 'data')));
    keys.add(objectKey(saved, saved.manifest, 'manifest'));
    return (key) => keys.has(key);
  } catch (error) {
    // An unreadable manifest may name any object of its partition.
    if (error instanceof BackupObjectError) return () => true;
    throw error;
  }
}
