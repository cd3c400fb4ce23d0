import type { ObjectStore } from '@naru/runtime';
import { BackupStore, listBackups } from '../../backup/core/backup-store.ts';
import type { ListedPoint } from '../../backup/core/keys.ts';
import type { Point } from '../../backup/core/point.ts';
import { applySnapshot } from '../../metadata/metadata-builder.ts';
import { emptyImage, type MetadataImage } from '../../metadata/metadata-image.ts';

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
  readonly point: Point;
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

/** Throws `RestoreError`, `BackupObjectError` and `ObjectStoreError`. A damaged point is never passed over. */
export async function selectPoint(store: ObjectStore, criteria: PointCriteria = {}): Promise<SelectedPoint> {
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
  for (const { name } of usable.toReversed()) {
    const selected = await openPoint(store, id, name);
    const hasRecords = selected.point.partitions.some((saved) => saved.topic === topic && saved.manifest !== undefined);
    if (topic === undefined || hasRecords) return selected;
  }
  throw new RestoreError(`no point ${spanOf(usable)} has records of the topic '${topic}'`);
}

export async function openPoint(store: ObjectStore, backupId: string, name: string): Promise<SelectedPoint> {
  const backup = new BackupStore(store, backupId);
  const point = await backup.loadPoint(name);
  const nodes = point.tree.map((node) => ({ ...node, stat: unknownStat }));
  // The cluster has also run without the znodes that it could not decode, and the adoption logs them.
  return { url: store.url, backup, name, point, image: applySnapshot(emptyImage, nodes, 1, () => {}) };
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
