import { isObjectStoreError, type ObjectStore } from '@naru/runtime';
import { BackupStore, listBackups } from '../../backup-core/backup-store.ts';
import { BackupObjectError } from '../../backup-core/document.ts';
import { type ListedPoint, parsePointName } from '../../backup-core/keys.ts';
import { partitionKey } from '../../backup-core/manifest.ts';
import type { Point, SavedPartition, SavedZnode, WholePoint } from '../../backup-core/point.ts';
import { applySnapshot } from '../../metadata/metadata-builder.ts';
import { emptyImage, type MetadataImage } from '../../metadata/metadata-image.ts';

const namedPartitionsMax = 10;

/** A backup cannot be used as requested. The message names the remedy. */
export class RestoreError extends Error {
  override readonly name = 'RestoreError';
}

/** The latest point that meets all criteria is selected. */
export interface PointCriteria {
  /** Required if the store has several backups. */
  readonly backupId?: string | undefined;
  readonly round?: number | undefined;
  /** The latest acceptable time. */
  readonly atMs?: number | undefined;
  readonly allowsPartial?: boolean | undefined;
  /** A topic of which the point must have records. */
  readonly topic?: string | undefined;
}

export interface SelectedPoint {
  readonly url: string;
  readonly backup: BackupStore;
  readonly name: string;
  readonly point: WholePoint;
  /** The metadata in the point. */
  readonly image: MetadataImage;
}

export interface ListedBackup {
  readonly id: string;
  /** Oldest first, and never empty. */
  readonly points: readonly ListedPoint[];
}

/** Returns the backups that have points. Throws `RestoreError` if there is none. */
export async function findBackups(store: ObjectStore, backupId?: string): Promise<ListedBackup[]> {
  const ids = backupId === undefined ? await listBackups(store) : [backupId];
  const backups: ListedBackup[] = [];
  for (const id of ids) {
    const points = await new BackupStore(store, id).listPoints();
    if (points.length > 0) backups.push({ id, points });
  }
  if (backups.length > 0) return backups;
  if (ids.length > 0) throw new RestoreError(`${store.url} has no point of the backup ${ids.join(' or ')}`);
  throw new RestoreError(`${store.url} has no backup; give the URL with which the backup was enabled`);
}

/**
 * Throws `RestoreError`, `BackupObjectError` and `ObjectStoreError`. A damaged point is never passed over. `warn` is
 * told about the records that the point lacks.
 */
export async function selectPoint(
  store: ObjectStore,
  criteria: PointCriteria = {},
  warn?: (text: string) => void,
): Promise<SelectedPoint> {
  const { round, atMs = Number.POSITIVE_INFINITY, allowsPartial, topic } = criteria;
  const backups = await findBackups(store, criteria.backupId);
  // The newest backup may be that of an empty cluster which was started after the loss.
  if (backups.length > 1) {
    const choices = backups.map(({ id, points }) => `${id} (${spanOf(points)})`).join(', ');
    throw new RestoreError(`${store.url} has several backups; choose one with --backup: ${choices}`);
  }
  const [{ id, points }] = backups as [ListedBackup];
  const matching = points.filter((point) => point.timeMs <= atMs && point.round === (round ?? point.round));
  if (matching.length === 0) {
    throw new RestoreError(`there is no such point; 'naru backup list' shows the points ${spanOf(points)}`);
  }
  const usable = matching.filter(({ kind }) => allowsPartial || kind !== 'partial');
  if (usable.length === 0) {
    throw new RestoreError('only partial points match, whose partitions may disagree; accept one with --partial');
  }
  const latestOf = async (candidates: readonly ListedPoint[]): Promise<SelectedPoint | undefined> => {
    for (const { name } of candidates.toReversed()) {
      const opened = await openPoint(store, id, name);
      const hasRecords = opened.point.partitions.some((saved) => saved.topic === topic && saved.manifest !== undefined);
      if (topic === undefined || hasRecords) return opened;
    }
    return undefined;
  };
  const selected = await latestOf(usable);
  if (selected?.point.kind === 'partial') warn?.(`in ${describePoint(selected.point)}, ${behindText(selected.point)}`);
  if (warn !== undefined && !allowsPartial) {
    const later = matching.slice(matching.findIndex(({ name }) => name === selected?.name) + 1);
    const text = await latestOf(later.filter(({ kind }) => kind === 'partial')).then(
      (partial) => partial && newerRecordsText(selected?.point, partial.point, topic),
      (error: Error) => `a later partial point may have newer records, but cannot be read: ${error.message}`,
    );
    if (text !== undefined) warn(text);
  }
  if (selected !== undefined) return selected;
  throw new RestoreError(`no point ${spanOf(usable)} has records of the topic '${topic}'`);
}

function newerRecordsText(selected: Point | undefined, partial: Point, topic: string | undefined): string | undefined {
  const ends = new Map(selected?.partitions.map((saved) => [partitionKey(saved), saved.endOffset]));
  const gainOf = (saved: SavedPartition): number =>
    saved.endOffset - Math.max(saved.startOffset, ends.get(partitionKey(saved)) ?? 0);
  const newer = partial.partitions.filter((saved) => saved.topic === (topic ?? saved.topic) && gainOf(saved) > 0);
  if (newer.length === 0) return undefined;
  const count = newer.reduce((sum, saved) => sum + gainOf(saved), 0);
  const found = `${describePoint(partial)} has newer records, up to ${count} in ${namesOf(newer)}`;
  return `${found}; --partial selects that point, in which ${behindText(partial)}`;
}

function behindText({ partitions }: Point): string {
  const behind = partitions.filter(({ isBehind }) => isBehind);
  if (behind.length === 0) return 'the partitions may not be from the same instant';
  return `${namesOf(behind)} ${behind.length === 1 ? 'is' : 'are'} behind`;
}

function namesOf(partitions: readonly SavedPartition[]): string {
  const names = partitions.slice(0, namedPartitionsMax).map(({ topic, partition }) => `${topic}-${partition}`);
  return names.join(', ') + (partitions.length > names.length ? ` and ${partitions.length - names.length} more` : '');
}

/**
 * This call and later reads of the point throw `RestoreError` if it has expired. The tree and the image have only the
 * wanted znodes.
 */
export async function openPoint(
  store: ObjectStore,
  backupId: string,
  name: string,
  isWanted: (path: string) => boolean = () => true,
): Promise<SelectedPoint> {
  const backup = new BackupStore(noticingExpiry(store, backupId, name), backupId);
  const tree: SavedZnode[] = [];
  const point = { ...(await backup.loadPoint(name, (node) => isWanted(node.path) && tree.push(node))), tree };
  const nodes = point.tree.map((node) => ({ ...node, stat: unknownStat }));
  // The cluster has also run without the znodes that it could not decode, and the adoption logs them.
  return { url: store.url, backup, name, point, image: applySnapshot(emptyImage, nodes, 1, () => {}) };
}

/** Expiry deletes a point before its objects, so a missing object is damage only while the point exists. */
function noticingExpiry(store: ObjectStore, backupId: string, name: string): ObjectStore {
  const backup = new BackupStore(store, backupId);
  const exists = (reading: Promise<unknown>): Promise<boolean> =>
    reading.then(
      () => true,
      (error) => (error instanceof BackupObjectError ? false : Promise.reject(error)),
    );
  const get: ObjectStore['get'] = (key, range) =>
    store.get(key, range).catch(async (error) => {
      const point = parsePointName(name);
      if (point === undefined || !isObjectStoreError(error, 'not-found')) throw error;
      // A store without the marker is the wrong one.
      if ((await exists(backup.checkIsCurrent(name))) || !(await exists(backup.readMarker()))) throw error;
      const cause = `${describePoint(point)} has expired or was deleted, so the backup object ${key} is gone`;
      throw new RestoreError(
        `${cause}; start again with a later one, and keep it with 'naru backup hold' on the cluster that saves the points`,
      );
    });
  return {
    url: store.url,
    get,
    prepare: () => store.prepare(),
    put: (key, bytes) => store.put(key, bytes),
    list: (prefix, afterKey) => store.list(prefix, afterKey),
    delete: (key) => store.delete(key),
    close: () => store.close(),
  };
}

/**
 * Returns the last point of each point's history, by hash. Histories fork when a cluster continues from an earlier
 * point, and their common points count as part of the latest one.
 */
export function historyEndsOf(points: readonly ListedPoint[]): ReadonlyMap<string, ListedPoint> {
  const ends = new Map<string, ListedPoint>();
  for (const point of points.toReversed()) {
    const end = ends.get(point.hash) ?? point;
    ends.set(point.hash, end);
    const { parentHash } = point;
    if (parentHash !== undefined && end.round > (ends.get(parentHash)?.round ?? -1)) ends.set(parentHash, end);
  }
  return ends;
}

/** A point has only the paths and contents of znodes. */
const unknownStat = {
  czxid: 1,
  mzxid: 1,
  pzxid: 1,
  version: 0,
  cversion: 0,
  ephemeralOwner: '',
  numChildren: 0,
  dataLength: 0,
  ctimeMs: 0,
  mtimeMs: 0,
} as const;

export function describePoint({ round, timeMs, kind }: Pick<Point, 'round' | 'timeMs'> & { kind: string }): string {
  return `${kind === 'partial' ? 'partial point' : 'point'} ${round} of ${new Date(timeMs).toISOString()}`;
}

function spanOf(points: readonly ListedPoint[]): string {
  const [first, last] = [points[0], points.at(-1)].map((point) => new Date(point?.timeMs ?? 0).toISOString());
  return `from ${first} to ${last}`;
}
