/**
 * The keys of a backup, below its id. Every key contains the hash of its object, so a request that the store applies
 * late or twice cannot change anything.
 */
import type { BackupState } from '../metadata/backup-state.ts';
import type { ObjectId } from './document.ts';
import { type Entry, isPage, type PartitionId, partitionKey } from './manifest.ts';
import { type PointHeader, pointKinds } from './point.ts';

export const pointsFolder = 'points/';
export const partitionsFolder = 'partitions/';
/** Has one marker for each backup, so that the backups of a store are found without listing their objects. */
export const markersFolder = 'backups/';

/** Every kind of object that a broker may write. Only the marker is not below the id of the backup. */
export const keyLayouts = {
  marker: `${markersFolder}ID`,
  point: `${pointsFolder}ROUND-TIME-KIND-PARENT-HASH`,
  manifest: `${partitionsFolder}TOPICID-PARTITION/ROUND-HASH.manifest`,
  page: `${partitionsFolder}TOPICID-PARTITION/ROUND-HASH.page`,
  data: `${partitionsFolder}TOPICID-PARTITION/ROUND-HASH.data`,
  quarantine: 'quarantine/TOPICID-PARTITION/OFFSET-HASH.log',
  probe: 'probe-ID',
} as const;
export type ObjectKind = keyof typeof keyLayouts;

const keyPatterns = Object.entries(keyLayouts).map(([kind, layout]) => ({
  kind: kind as ObjectKind,
  pattern: new RegExp(`(^|/)${layout.replace('.', '\\.').replaceAll(/[A-Z][A-Z-]+/g, '[\\w-]+')}$`),
}));

/** The key may begin with the id of the backup. */
export function kindOf(key: string): ObjectKind | undefined {
  return keyPatterns.find(({ pattern }) => pattern.test(key))?.kind;
}

/** Whether `/backup` lists its own committed point as unusable. */
export function isPointLost(state: BackupState | undefined): boolean {
  return state?.damage?.some(({ key }) => key === pointsFolder + state.point) ?? false;
}

/** What the name of a point says about it, so that a listing needs no downloads. */
export interface ListedPoint extends PointHeader, ObjectId {
  readonly name: string;
}

export function pointName({ round, timeMs, kind, parentHash }: PointHeader, hash: string): string {
  return `${padded(round)}-${timeMs}-${kind}-${parentHash ?? 'first'}-${hash}`;
}

export function parsePointName(name: string): ListedPoint | undefined {
  const [, round, time, label, parent, hash] =
    /^(\d{10,15})-(\d{1,15})-(\w+)-(first|[\da-f]{32})-([\da-f]{32})$/.exec(name) ?? [];
  const kind = pointKinds.find((known) => known === label);
  if (kind === undefined || hash === undefined) return undefined;
  const parentHash = parent === 'first' ? undefined : parent;
  return { name, round: Number(round), timeMs: Number(time), kind, parentHash, hash };
}

export function objectKey(
  partition: PartitionId,
  { round, hash }: ObjectId,
  kind: 'manifest' | 'page' | 'data',
): string {
  return `${roundPrefix(partition, round)}${hash}.${kind}`;
}

export function entryKey(partition: PartitionId, entry: Entry): string {
  if (!isPage(entry)) return objectKey(partition, entry, 'data');
  return objectKey(partition, entry, entry.slice === undefined ? 'page' : 'manifest');
}

export function quarantineKey(partition: PartitionId, offset: number, hash: string): string {
  return `quarantine/${partitionKey(partition)}/${offset}-${hash}.log`;
}

export function partitionFolder(partition: PartitionId): string {
  return `${partitionsFolder}${partitionKey(partition)}/`;
}

export function roundPrefix(partition: PartitionId, round: number): string {
  return `${partitionFolder(partition)}${padded(round)}-`;
}

/** Returns the `partitionKey` and the id of a manifest, page or data object, or undefined for any other key. */
export function parseObjectKey(key: string): (ObjectId & { readonly partition: string }) | undefined {
  const [, partition, round, hash = ''] =
    /^partitions\/([\w-]+)\/(\d{10,15})-([\da-f]{32})\.(?:manifest|page|data)$/.exec(key) ?? [];
  return partition === undefined ? undefined : { partition, round: Number(round), hash };
}

/** Removes the id of the backup from the key of a partition's object, as errors name it. */
export function relativeKey(key: string): string {
  return key.slice(Math.max(0, key.indexOf(partitionsFolder)));
}

export function padded(round: number): string {
  return String(round).padStart(10, '0');
}
